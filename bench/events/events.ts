/** Ordinary events. Each leaves the devices as it found them. */

import { rename } from "node:fs/promises"
import { setTimeout as sleep } from "node:timers/promises"

import { nullIfRetryable, type Setup, until } from "./setup.ts"

/**
 * @param token - the current access token.
 * @returns the time from the event's end to a working token, in ms.
 */
export type OrdinaryEvent = (setup: Setup, token: string) => Promise<number>

const OUTAGE_MS = 3_000
const SHORT_TOKEN_SECONDS = 10

export const AMONG_THREE: Readonly<Record<string, OrdinaryEvent>> = {
  "A refresh": (setup, token) => timeOf(setup.untilToken(setup.laptop, token)),
  "A killed leader": killedLeader,
}

export const WITH_STORAGE: Readonly<Record<string, OrdinaryEvent>> = {
  "A start": (setup) => restart(setup),
  "A wake with an expired token": wake,
  "An outage of the server": (setup, token) =>
    outage(setup, token, (isDown) => setup.server.setOffline(isDown)),
  "An outage of the storage": (setup, token) => {
    const [here, away] = [setup.repository, `${setup.repository}.away`]
    return outage(setup, token, (isDown) => (isDown ? rename(here, away) : rename(away, here)))
  },
  "A restart after a 502": restartAfter502,
}

async function timeOf(work: Promise<void>): Promise<number> {
  const startedAt = performance.now()
  await work
  return performance.now() - startedAt
}

async function killedLeader(setup: Setup, token: string): Promise<number> {
  const statuses = await Promise.all(setup.devices.map((one) => one.call("status")))
  const at = statuses.findIndex(({ leader, members }) =>
    members.some(({ id, self }) => self && id === leader),
  )
  const [leader, survivor] = [setup.devices[at], setup.devices.at(at - 1)]
  if (leader === undefined || survivor === undefined) throw new Error("there is no leader")
  await leader.kill()
  const ms = await timeOf(setup.untilToken(survivor, token))
  leader.startAgain()
  await setup.untilConnected()
  return ms
}

async function restart(setup: Setup, rejected?: string): Promise<number> {
  await setup.laptop.quit()
  setup.laptop.startAgain()
  return timeOf(setup.untilToken(setup.laptop, rejected))
}

/** Gives the laptop one token that expires soon. */
async function shortToken({ laptop, server }: Setup): Promise<string> {
  const { accessTokenTtlSeconds } = server.knobs
  server.knobs.accessTokenTtlSeconds = SHORT_TOKEN_SECONDS
  const { accessToken } = await laptop.call("getToken", { mode: "force" })
  server.knobs.accessTokenTtlSeconds = accessTokenTtlSeconds
  return accessToken
}

/** The process is stopped for the whole life of a short token. The machine's clocks run on. */
async function wake(setup: Setup): Promise<number> {
  const { laptop } = setup
  await shortToken(setup)
  await laptop.call("suspend")
  laptop.signal("SIGSTOP")
  await sleep(SHORT_TOKEN_SECONDS * 1_000)
  laptop.signal("SIGCONT")
  return timeOf(laptop.call("resume").then(() => setup.untilToken(laptop)))
}

/** A caller needs a new token from the outage's beginning. */
async function outage(
  setup: Setup,
  token: string,
  setDown: (isDown: boolean) => Promise<void>,
): Promise<number> {
  await setDown(true)
  const [ms, outageMs] = await Promise.all([
    timeOf(setup.untilToken(setup.laptop, token)),
    timeOf(sleep(OUTAGE_MS).then(() => setDown(false))),
  ])
  return Math.max(0, ms - outageMs)
}

/** Short, so that a resend which waits for the token's expiry would show too. */
async function restartAfter502(setup: Setup): Promise<number> {
  const rejected = await shortToken(setup)
  const fault = { status: 502, remaining: 1, retryAfter: null }
  setup.server.knobs.turnAway = fault
  await until("the 502", async () => {
    await setup.laptop.call("getToken", { rejected, timeoutMs: 500 }).catch(nullIfRetryable)
    return fault.remaining === 0
  })
  const ms = await restart(setup, rejected)
  // After a resend, the next refresh of that login waits for the first request to time out.
  await until("a new login", async () => {
    // A login fails if it reaches the committer just as that exits.
    const login = setup.laptop.call("login", await setup.server.mint())
    return (await login.then(() => true, nullIfRetryable)) === true
  })
  return ms
}

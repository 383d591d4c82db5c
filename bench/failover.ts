/**
 * Measures how long ten guests wait when the host of their profile is killed: until each has a host
 * again, and, if it happens during a refresh, until each has its token.
 */

import { setTimeout as pause } from "node:timers/promises"

import { processesWith } from "../src/io/machine/lock-holder.ts"
import { profileDirectory } from "../src/io/machine/profile.ts"
import { machineMs } from "../cluster/demo/protocol.ts"
import { CrowdProcess, type Crowd, withCrowd } from "./crowd.ts"
import { head, type Line, medianOf, percentile, print, row, short } from "./table.ts"

const GUESTS = 10
const SERVER_MS = 50
/**
 * The host is killed so long after the call: at that time the server is still working on the
 * refresh.
 */
const MID_POST_MS = 30
/** Guests that have been there for this long are ready to become the host. */
const GAP_MS = 3_000

/** @throws Error when a process failed or a refresh token was sent twice. */
export async function failovers(rounds: number): Promise<readonly Line[]> {
  print(`The host is killed with ${GUESTS} guests: ${rounds} times each`)
  head()
  const idle = await killings(rounds, async (crowd) => {
    const [host, ...guests] = crowd.processes
    const served = guests.map((guest) => guest.ask({ type: "lose" }))
    // The guests have to be listening before the host dies.
    await pause(20)
    const atMs = machineMs()
    host?.kill()
    return timeUntilServed(atMs, served)
  })
  row("until the last one has a host again", idle)
  const busy = await killings(rounds, async (crowd) => {
    const [host, ...guests] = crowd.processes
    const startMs = machineMs() + 100
    const served = guests.map((guest) => guest.ask({ type: "get", atMs: startMs }))
    await pause(startMs + MID_POST_MS - machineMs())
    const atMs = machineMs()
    host?.kill()
    return timeUntilServed(atMs, served)
  })
  row("in a refresh, until the last one has its token", busy)
  return [
    {
      measured: `Until ${GUESTS} other processes have a new primary`,
      result: `median ${short(medianOf(idle))} ms, 95 % within ${short(percentile(idle, 0.95))}`,
    },
    {
      measured: `Until they have the token, if it is killed ${MID_POST_MS} ms into a ${SERVER_MS} ms request`,
      result: `median ${short(medianOf(busy))} ms`,
    },
  ]
}

/**
 * Kills the host again and again. Each time a new guest takes the place of the dead process.
 * Usually the oldest guest becomes the host, but another one may have been faster.
 */
function killings(rounds: number, kill: (crowd: Crowd) => Promise<number>): Promise<number[]> {
  return withCrowd(GUESTS + 1, SERVER_MS, async (crowd) => {
    const times: number[] = []
    for (let round = 0; round < rounds; round += 1) {
      await pause(GAP_MS)
      await hostFirst(crowd)
      times.push(await kill(crowd))
      await crowd.processes.shift()?.end()
      const next = new CrowdProcess()
      await next.ask({ type: "open", options: crowd.options })
      crowd.processes.push(next)
    }
    const { spentTwice } = await crowd.authority.ask("account", "account")
    if (spentTwice > 0) throw new Error(`${spentTwice} tokens were spent twice`)
    return times
  })
}

/**
 * Moves the present host to the beginning of `processes`. It is the process that has the file of
 * the host's lock open.
 */
async function hostFirst({ processes, options }: Crowd): Promise<void> {
  const { hostLock } = profileDirectory(options.profile)
  for (;;) {
    const pids = processesWith(hostLock)
    const at = processes.findIndex(({ pid }) => pid !== undefined && pids.includes(pid))
    if (pids.length === 1 && at >= 0) return void processes.unshift(...processes.splice(at, 1))
    await pause(10)
  }
}

async function timeUntilServed(
  atMs: number,
  served: readonly Promise<readonly number[]>[],
): Promise<number> {
  const done = (await Promise.all(served)).flat()
  return Math.max(...done) - atMs
}

// What happens to a refresh whose process is killed in the middle. The login continues, and only
// one request was sent.

import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { refreshWorkersOf, processesRunning, servantsOf } from "../../../cluster/processes.ts"
import { readCachedToken } from "../../../src/session/profile/state/cached-token.ts"
import { untilUnused } from "../../helpers/folders.ts"
import { lab, objectOf } from "../cli/quorate.ts"
import {
  letAnswer,
  primaryAndIpcClients,
  type Program,
  program,
  type ServerAndProfile,
  startServer,
  HOLD_ANSWERS,
} from "../session/programs.ts"

/**
 * Starts a primary process and waits until its request is at the server. Its caller stops waiting
 * when the primary process ends.
 */
async function primaryDuringRequest(
  at: ServerAndProfile,
  ipcClients = 0,
): Promise<{ host: Program; guests: readonly Program[] }> {
  const programs = await primaryAndIpcClients(at, ipcClients)
  void programs.host.token({ mode: "force" }).catch(() => {})
  await vi.waitFor(() => expect(at.server.counters().inFlight).toBe(1))
  return programs
}

const ONE_POST = { posts: 1, refreshes: 1, tokensSentTwice: 0, familiesRevoked: 0 }

test("after the only process of a profile is killed during its request, the next process has the new token at once", async () => {
  const at = await startServer(HOLD_ANSWERS)
  const { host: primary } = await primaryDuringRequest(at)
  await primary.kill()

  const next = program()
  await next.open(at.profile)
  letAnswer(at.server)

  await vi.waitFor(async () => expect((await next.token()).generation).toBe(2))
  expect(at.server.counters()).toMatchObject(ONE_POST)
})

test(
  "the response of a killed process's refresh is committed although no other process starts",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { host: primary } = await primaryDuringRequest(at)

    await primary.kill()
    letAnswer(at.server)

    await vi.waitFor(async () => expect((await readCachedToken(at.profile))?.generation).toBe(2), {
      interval: 50,
    })
    await untilUnused(at.profile)
    expect(at.server.counters()).toMatchObject(ONE_POST)
  },
)

test(
  "a command that has committed its refresh leaves no process behind",
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.loggedIn()

    for (let generation = 2; generation <= 4; generation += 1) {
      const { stdout } = await one.start("token", "--force", "--json").ended
      expect(objectOf(stdout)).toMatchObject({ generation })
      await sleep(150)

      const started = processesRunning("session/process/committer.ts").filter(({ shown }) =>
        shown.includes(one.profile),
      )
      expect(started).toEqual([])
    }
  },
)

test(
  "a program that closes during its refresh ends at once, and the response is committed without it",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { host: primary } = await primaryDuringRequest(at)

    await primary.close()

    await primary.kill()
    letAnswer(at.server)
    await vi.waitFor(async () => expect((await readCachedToken(at.profile))?.generation).toBe(2), {
      interval: 50,
    })
    expect(at.server.counters()).toMatchObject(ONE_POST)
  },
)

test(
  "after all processes of a profile are killed during a refresh, the refresh worker alone saves the login",
  { tags: "long" },
  async () => {
    const at = await startServer({ delayAfterCommitMs: Infinity })
    const { host: primary, guests: ipcClients } = await primaryDuringRequest(at, 2)

    await Promise.all([primary, ...ipcClients].map((one) => one.kill()))
    at.server.knobs.delayAfterCommitMs = 0

    const next = program()
    await next.open(at.profile)
    await vi.waitFor(async () => expect((await next.token()).generation).toBe(2))
    expect(at.server.counters()).toMatchObject(ONE_POST)
  },
)

test(
  "a working refresh worker ignores the signals of a closing terminal and of a supervisor",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { host: primary } = await primaryDuringRequest(at)
    const [worker] = refreshWorkersOf(primary.process.pid)

    for (const name of ["SIGINT", "SIGHUP", "SIGQUIT", "SIGTERM", "SIGUSR2"] as const) {
      process.kill(worker!.pid, name)
    }
    letAnswer(at.server)

    await vi.waitFor(async () => expect((await primary.token()).generation).toBe(2))
    expect(at.server.counters()).toMatchObject(ONE_POST)
  },
)

test(
  "a refresh worker that is killed during its request leaves the refresh in doubt, and the token is not sent again",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { host: primary, guests: ipcClients } = await primaryDuringRequest(at, 1)
    const [worker] = refreshWorkersOf(primary.process.pid)

    process.kill(worker!.pid, "SIGKILL")

    await vi.waitFor(async () => {
      expect(await primary.status()).toMatchObject({ stage: "ready", cause: "in_doubt" })
    })
    const refused = ipcClients[0]!.token({ mode: "force", timeoutMs: 1_000 })
    await expect(refused).rejects.toMatchObject({ code: "TIMEOUT" })
    expect((await ipcClients[0]!.token()).generation).toBe(1)
    expect(at.server.counters()).toMatchObject({ posts: 1, familiesRevoked: 0 })
  },
)

test(
  "the list of processes shows no token or key, in arguments or environment",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 0)
    const { accessToken } = await primary.token()
    void primary.token({ mode: "force" }).catch(() => {})
    await vi.waitFor(() => expect(at.server.counters().inFlight).toBe(1))

    const [worker] = refreshWorkersOf(primary.process.pid)

    expect(ipcClients).toEqual([])
    expect(worker!.shown).toContain("/program.")
    expect(worker!.shown).not.toContain(accessToken)
    // Only listed variables are passed on, and none of them names a secret or another program.
    const names = worker!.shown.split("\0").flatMap((part) => /^(\w+)=/.exec(part)?.[1] ?? [])
    expect(
      names.filter(
        (name) =>
          !/^(?:HOME|PATH|\w*LD_\w+_PATH|NIX_LD|SSH_AUTH_SOCK|NODE_COMPILE_CACHE|QUORATE_REFRESHES_PER_MINUTE|XDG_RUNTIME_DIR|.*_CERTS?(?:_\w+)?|TMPDIR)$/.test(
            name,
          ),
      ),
    ).toEqual([])
  },
)

test(
  "a refresh worker without work ends with the process that started it",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary } = await primaryAndIpcClients(at, 0)
    await at.server.setOffline(true)
    await primary.token({ mode: "force", timeoutMs: 500 }).catch(() => {})
    await primary.kill()

    await expect.poll(() => servantsOf(join(at.profile, "courier.db"))).toEqual([])
  },
)

test(
  "a command that gives up waiting ends at once, and the next command gets its refresh worker's response",
  { tags: "long" },
  async () => {
    const one = await lab(HOLD_ANSWERS)
    await one.loggedIn()

    // On a busy machine a command and its refresh worker can take more than a second to start.
    const refused = await one.start("token", "--force", "--timeout", "8").ended

    expect(refused.code).toBe(4)
    expect(one.server.counters()).toMatchObject({ posts: 1, inFlight: 1 })
    letAnswer(one.server)
    await vi.waitFor(async () => expect((await readCachedToken(one.profile))?.generation).toBe(2), {
      interval: 50,
    })
    expect(one.server.counters()).toMatchObject(ONE_POST)
  },
)

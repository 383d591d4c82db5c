// Any number of processes share one member. One of them is its primary process, and if that dies,
// another one takes its place.

import { statSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, onTestFinished, test, vi } from "vitest"

import { attempts } from "../../../cluster/harness/journals.ts"
import { machineLock } from "../../../src/io/machine/lock.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import { openSession } from "../../../src/session/process/open/open-profile.ts"
import {
  AS_JOB,
  letAnswer,
  primaryAndIpcClients,
  primariesSoFar,
  program,
  startServer,
  HOLD_ANSWERS,
  stateOf,
} from "./programs.ts"

test("if eight processes open a new profile at the same time, exactly one becomes the primary process", async () => {
  const { server, profile, provider } = await startServer()
  const programs = Array.from({ length: 8 }, () => program())

  await Promise.all(programs.map((one) => one.open(profile, provider)))

  expect(primariesSoFar(profile)).toBe(1)
  expect(statSync(join(profile, "socket")).mode & 0o777).toBe(0o600)
  await programs[3]?.login(server)
  const tokens = await Promise.all(programs.map((one) => one.token()))
  expect(new Set(tokens.map(({ accessToken }) => accessToken)).size).toBe(1)
})

test(
  "all processes that need a new token at the same time share one refresh",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 4)

    const all = [primary, ...ipcClients]
    const tokens = await Promise.all(all.map((one) => one.token({ mode: "force" })))

    expect(new Set(tokens.map(({ generation }) => generation))).toEqual(new Set([2]))
    expect(at.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
  },
)

test("when the primary process is killed, an IPC client takes its place, and no token is sent twice", async () => {
  const at = await startServer()
  const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 3)
  expect((await ipcClients[0]!.token({ mode: "force" })).generation).toBe(2)
  await vi.waitFor(async () => {
    const heard = await Promise.all(ipcClients.map((ipcClient) => ipcClient.generations()))
    expect(heard.map((generations) => generations.at(-1))).toEqual([2, 2, 2])
    // As long as the primary process has not closed its record, a refresh worker that is still
    // running would start a primary process of its own.
    expect(attempts(join(at.profile, "courier.db")).map(({ phase }) => phase)).toEqual(["settled"])
  })

  await primary.kill()
  const tokens = await Promise.all(
    ipcClients.map((ipcClient) => ipcClient.token({ mode: "force" })),
  )

  expect(tokens.map(({ generation }) => generation)).toEqual([3, 3, 3])
  expect(primariesSoFar(at.profile)).toBe(2)
  expect(at.server.counters()).toMatchObject({ posts: 2, refreshes: 2, tokensSentTwice: 0 })
  // Subscriptions continue with the next primary process, so each IPC client has heard of each
  // token exactly once.
  const heard = await Promise.all(ipcClients.map((ipcClient) => ipcClient.generations()))
  for (const generations of heard) expect(generations.filter((n) => n > 1)).toEqual([2, 3])
})

test(
  "callers that are waiting when the primary process is killed get their token from the next primary process",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 3)
    await at.server.setOffline(true)
    const waiting = ipcClients.map((ipcClient) => ipcClient.token({ mode: "force" }))
    await vi.waitFor(async () => {
      expect((await primary.status()).nextAttemptAt).not.toBe(null)
    })

    await primary.kill()
    await sleep(300)
    await at.server.setOffline(false)

    const tokens = await Promise.all(waiting)
    expect(tokens.map(({ generation }) => generation)).toEqual([2, 2, 2])
    expect(at.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
  },
)

test(
  "after several hosts were killed in a row, the last process still has the login",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 3)
    let victims = [primary, ...ipcClients]

    for (let generation = 2; generation <= 4; generation += 1) {
      const before = primariesSoFar(at.profile)
      // The test does not know which process is the primary process. So it kills one after the
      // other until the profile has a new primary process.
      for (const victim of [...victims].slice(0, -1)) {
        await victim.kill()
        victims = victims.filter((one) => one !== victim)
        await sleep(200)
        if (primariesSoFar(at.profile) > before) break
      }
      const tokens = await Promise.all(victims.map((one) => one.token({ mode: "force" })))
      expect(new Set(tokens.map((token) => token.generation)).size).toBe(1)
      if (victims.length === 1) break
    }

    expect(victims.length).toBe(1)
    expect(at.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test("a primary process that closes is replaced by an IPC client", { tags: "long" }, async () => {
  const at = await startServer()
  const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 2)

  await primary.close()
  const tokens = await Promise.all(
    ipcClients.map((ipcClient) => ipcClient.token({ mode: "force" })),
  )

  expect(tokens.map(({ generation }) => generation)).toEqual([2, 2])
  expect(primariesSoFar(at.profile)).toBe(2)
  expect(at.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test(
  "if the primary process closes during a refresh, its IPC clients still get the response",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 2)
    const waiting = ipcClients.map((ipcClient) => ipcClient.token({ mode: "force" }))
    await vi.waitFor(() => expect(at.server.counters().inFlight).toBe(1))

    await primary.close()
    letAnswer(at.server)

    const tokens = await Promise.all(waiting)
    expect(tokens.map(({ generation }) => generation)).toEqual([2, 2])
    expect(at.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
  },
)

test("if the primary process is killed during a refresh, its IPC clients still get the response", async () => {
  const at = await startServer(HOLD_ANSWERS)
  const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 2)
  const waiting = ipcClients.map((ipcClient) => ipcClient.token({ mode: "force" }))
  await vi.waitFor(() => expect(at.server.counters().inFlight).toBe(1))

  await primary.kill()
  letAnswer(at.server)

  const tokens = await Promise.all(waiting)
  expect(tokens.map(({ generation }) => generation)).toEqual([2, 2])
  expect(at.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0, familiesRevoked: 0 })
})

test(
  "a stopped primary process is not replaced, and works again when it is continued",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 2)
    const newcomer = program()
    primary.signal("SIGSTOP")

    const opening = newcomer.open(at.profile)
    const refused = ipcClients.map((ipcClient) =>
      ipcClient.token({ mode: "force", timeoutMs: 3_000 }),
    )

    for (const result of await Promise.allSettled(refused)) {
      expect(result).toMatchObject({ status: "rejected", reason: { code: "TIMEOUT" } })
    }
    await opening
    // Callers still get the current token, even in a new process, and the status says why there is
    // no newer one.
    for (const one of [ipcClients[0]!, newcomer]) {
      expect((await one.token()).generation).toBe(1)
      await expect.poll(() => one.status()).toMatchObject({ stage: "ready", cause: "host_silent" })
    }
    expect(primariesSoFar(at.profile)).toBe(1)
    expect(at.server.counters().posts).toBe(0)

    primary.signal("SIGCONT")
    const all = [...ipcClients, newcomer]
    const tokens = await Promise.all(all.map((one) => one.token({ mode: "force" })))

    expect(tokens.every(({ generation }) => generation >= 2)).toBe(true)
    expect(primariesSoFar(at.profile)).toBe(1)
    expect(at.server.counters().tokensSentTwice).toBe(0)
  },
)

test(
  "opening a new profile fails with a clear error if its primary process does not answer",
  { tags: "long" },
  async () => {
    const { profile, provider } = await startServer()
    const lock = machineLock(openProfileDirectory(profile).hostLock)
    onTestFinished(() => lock.close())
    expect(lock.tryAcquire()).toBe(true)

    await expect(openSession({ profile, provider })).rejects.toMatchObject({
      code: "TIMEOUT",
      message: `another process uses ${profile}, and doesn't respond`,
    })
  },
)

test(
  "a primary process that is stopped with Ctrl-Z first hands over to an IPC client, and continues as an IPC client",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 2, AS_JOB)

    primary.signal("SIGTSTP")
    const tokens = await Promise.all(
      ipcClients.map((ipcClient) => ipcClient.token({ mode: "force" })),
    )

    expect(tokens.map(({ generation }) => generation)).toEqual([2, 2])
    await vi.waitFor(() => expect(stateOf(primary)).toBe("T"))
    expect(primariesSoFar(at.profile)).toBe(2)
    primary.signal("SIGCONT")
    await vi.waitFor(async () => expect((await primary.status()).cause).toBe(null))
    expect((await primary.token()).generation).toBe(2)
    expect((await primary.token({ mode: "force" })).generation).toBe(3)
    expect(primariesSoFar(at.profile)).toBe(2)
    // The process is now an IPC client, so it stops at once, although it was the primary process
    // before.
    primary.signal("SIGTSTP")
    await vi.waitFor(() => expect(stateOf(primary)).toBe("T"))
    expect(at.server.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0 })
  },
)

test(
  "a primary process without IPC clients that is stopped with Ctrl-Z is the primary process again when it is continued",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary } = await primaryAndIpcClients(at, 0, AS_JOB)

    for (const generation of [2, 3]) {
      primary.signal("SIGTSTP")
      await vi.waitFor(() => expect(stateOf(primary)).toBe("T"))
      primary.signal("SIGCONT")
      expect((await primary.token({ mode: "force" })).generation).toBe(generation)
    }
    expect(primariesSoFar(at.profile)).toBe(3)
  },
)

test(
  "an IPC client whose settings name another client is rejected, and the error names the field",
  { tags: "long" },
  async () => {
    const at = await startServer()
    await primaryAndIpcClients(at, 0)
    const other = program()

    const opening = other.open(at.profile, { ...at.provider, clientId: "another" })

    await expect(opening).rejects.toMatchObject({ code: "PROVIDER_MISMATCH" })
    await expect(opening).rejects.toThrow(/clientId/)
  },
)

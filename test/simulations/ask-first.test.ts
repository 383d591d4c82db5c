// Invariant 14: a device asks the others before it uses a login that it hasn't checked lately.

import { describe, expect, test, vi } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import type { DevicesOptions } from "../../cluster/simulate/scenario/options.ts"
import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { laptopBehind, UNAPPLIED_NEWS } from "../../cluster/simulate/unapplied-news.ts"
import { IGNORE_ALL } from "../../cluster/simulate/world/watch.ts"
import { SshSilence, StorageError } from "../../src/core/ports/witness-storage.ts"
import { advise } from "../../src/core/status/advice.ts"
import type { GetTokenOptions } from "../../src/session/contracts/types.ts"

const MINUTE_MS = 60_000
const PAUSE_MS = 6 * MINUTE_MS

/** Running devices whose token needs no refresh during a test. */
async function household({
  hasStorageWitness = true,
  areApart = hasStorageWitness,
  invited = ["full"],
  ...options
}: Partial<DevicesOptions> & { areApart?: boolean } = {}) {
  const traffic = { messages: 0 }
  const watch = { ...IGNORE_ALL, message: () => void (traffic.messages += 1) }
  const lifetimeSeconds = 7 * 86_400
  const home = await Scenario.withDevices({
    ...options,
    invited,
    hasStorageWitness,
    lifetimeSeconds,
    watch,
  })
  const [desk, laptop] = [home.device(0), home.device(1)]
  if (areApart) laptop.place = "away"
  home.connect()
  await home.runFor(PAUSE_MS)
  const call = async (device: Device, options?: GetTokenOptions) => {
    const startMs = home.nowMs
    const { epoch } = await home.getToken(device, options)
    return { epoch, waitedMs: home.nowMs - startMs }
  }
  const restart = async (device: Device): Promise<void> => {
    device.exit()
    await home.finish(device.start())
    home.connect()
  }
  return { call, desk, home, laptop, restart, storage: home.world.storage!, traffic }
}

describe("the first call after a pause gets the new login", () => {
  test("on a device that leads only its copy of the witness", async () => {
    const { call, desk, home, laptop } = await household()
    const [leader, other] = desk.status().role === "leader" ? [desk, laptop] : [laptop, desk]
    await home.login(other)
    await home.runFor(PAUSE_MS)

    expect(leader.status()).toMatchObject({ role: "leader", epoch: 1 })
    expect(await call(leader)).toMatchObject({ epoch: 2 })
  })

  test("on a device whose connection to its peer has died silently", async () => {
    const { call, desk, home, laptop } = await household({ areApart: false })
    home.world.network.setFaults({ silent: true })
    laptop.place = "away"
    home.connect()
    await home.login(laptop)
    await home.runFor(PAUSE_MS)

    expect(home.isConnected(desk, laptop)).toBe(true)
    expect(await call(desk)).toMatchObject({ epoch: 2 })
  })

  test("on a read-only device whose only peer has missed it too", async () => {
    const { call, home, laptop } = await household({ invited: ["full", "owner-only"] })
    await home.login(laptop)
    await home.runFor(PAUSE_MS)

    expect(await call(home.device(2))).toMatchObject({ epoch: 2 })
  })

  test("on a device that has just started, without a witness", async () => {
    const { call, desk, home, laptop } = await household({ hasStorageWitness: false })
    laptop.exit()
    await home.login(desk)
    await home.runFor(PAUSE_MS)
    await home.finish(laptop.start())

    expect(await call(laptop)).toMatchObject({ epoch: 2 })
  })
})

test("an attempt that a sleep interrupts doesn't count after the wake", async () => {
  const { call, desk, home, laptop } = await household({ hasStorageWitness: false, areApart: true })
  const interrupted = laptop.application.session.getToken()
  await home.runFor(100)
  laptop.sleep()
  await home.login(desk)
  await home.runFor(HOUR_MS)
  laptop.wake()
  await home.finish(interrupted)

  // Its peer is still out of reach, so only a new attempt makes the call wait.
  expect((await call(laptop)).waitedMs).toBeGreaterThan(0)
})

test("an attempt that has shown entries counts only once they are applied", async () => {
  const { call, desk, home, laptop, storage } = await household({ areApart: false })
  laptop.exit()
  await home.login(desk)
  laptop.place = "away"
  await home.runFor(PAUSE_MS)
  // The storage follows the desk, so the laptop gets the entries only after an election.
  storage.refusal = (kind) => (kind === "write" ? new StorageError("unavailable") : null)
  await home.finish(laptop.start())
  home.connect()

  const first = await call(laptop)
  await home.runFor(MINUTE_MS)
  storage.refusal = () => null

  expect(first.epoch).toBe(1)
  expect(first.waitedMs).toBeLessThanOrEqual(10_000)
  expect(await call(laptop)).toMatchObject({ epoch: 2 })
})

test.for(Object.entries(UNAPPLIED_NEWS))("%s", async ([, story]) => {
  await expect(story()).resolves.toBeUndefined()
})

test("while news can't be applied, the next command asks again, and later ones back off", async () => {
  const { command, home } = await laptopBehind()
  const pausesMs: number[] = []
  let endedMs = home.nowMs

  while (pausesMs.length < 8) {
    const startMs = home.nowMs
    const { epoch, waitedMs } = await command()
    expect(epoch).toBe(1)
    if (waitedMs > 0) {
      pausesMs.push(startMs - endedMs)
      endedMs = home.nowMs
    } else await home.runFor(10_000)
  }

  expect(pausesMs.map((ms) => Math.floor(ms / 10_000) * 10)).toEqual([
    0, 0, 30, 60, 120, 240, 300, 300,
  ])
})

test.each([
  ["stay open", false],
  ["run short commands", true],
])("two devices that %s write nothing in a day of asking", { tags: "long" }, async (_, exits) => {
  const { call, desk, home, laptop, restart, storage } = await household()
  const round = async (): Promise<void> => {
    for (const device of [desk, laptop]) {
      if (exits) await restart(device)
      await call(device)
    }
    await home.runFor(10 * MINUTE_MS)
  }
  // The witness leads from the first change on that a device makes alone.
  storage.callMs = 100
  await home.login(laptop)
  await round()
  const before = { ...storage.counts }

  for (let rounds = 0; rounds < 144; rounds += 1) await round()

  expect(storage.counts.writes).toBe(before.writes)
  expect(storage.counts.reads).toBe(before.reads + 2 * 144)
})

test("a storage that hangs delays one call in five minutes, by five seconds", async () => {
  const { call, home, laptop, restart, storage } = await household()
  storage.callMs = 20_000

  expect(await call(laptop)).toEqual({ epoch: 1, waitedMs: 5_000 })
  await home.runFor(4 * MINUTE_MS)
  await restart(laptop)
  expect(await call(laptop)).toEqual({ epoch: 1, waitedMs: 0 })
  await home.runFor(PAUSE_MS)
  expect(await call(laptop, { timeoutMs: 1_000 })).toEqual({ epoch: 1, waitedMs: 500 })
})

test("without a witness, the voter never waits, and the other device once", async () => {
  const { call, desk, home, laptop } = await household({ hasStorageWitness: false, areApart: true })

  expect((await call(desk)).waitedMs).toBe(0)
  expect((await call(laptop)).waitedMs).toBe(2_000)
  await home.runFor(4 * MINUTE_MS)
  expect((await call(laptop)).waitedMs).toBe(0)
})

describe("a device without a vote that reaches only the storage", () => {
  async function third(options: Parameters<typeof household>[0] = {}) {
    const all = await household({ ...options, invited: ["full", "full"] })
    const device = all.home.device(2)
    device.place = "elsewhere"
    all.home.connect()
    await all.home.runFor(PAUSE_MS)
    return { ...all, device }
  }

  test.for([
    { change: "another account", subject: "bob" },
    { change: "a login without a subject", subject: null },
    { change: "a logout", subject: undefined },
    { change: "another account, if the server allows reuse", subject: "bob", policy: "multi-use" },
  ] as const)("serves no token after $change, until a voter returns", async (one) => {
    const { call, desk, device, home, restart } = await third(
      "policy" in one ? { policy: { type: one.policy } } : {},
    )
    if (one.subject === undefined) await home.finish(desk.application.session.logout())
    else await home.login(desk, { subject: one.subject })
    await home.runFor(PAUSE_MS)

    await expect(call(device)).rejects.toMatchObject({ problem: "no_vote" })
    expect(device.status()).toMatchObject({ stage: "connecting", cause: "no_quorum" })
    expect(advise(device.status()).steps[0]).toMatchObject({ type: "open" })

    const { storage } = home.world
    storage!.refusal = () => new StorageError("unreachable")
    await restart(device)
    await expect(call(device)).rejects.toMatchObject({ problem: "no_vote" })
    const authorizes = vi.spyOn(home, "userAuthorizes")
    await home.finish(device.application.session.ensureLogin({ progress: () => {} }))
    expect(authorizes).not.toHaveBeenCalled()
    expect(home.world.server.counts.refreshes).toBe(0)

    storage!.refusal = () => null
    if (one.subject === undefined) await home.login(desk)
    device.place = desk.place
    home.connect()
    await home.runFor(MINUTE_MS)
    expect((await call(device)).epoch).toBe(desk.status().epoch)
  })

  test("keeps its token after a refresh, and after a new login to the same account", async () => {
    const { call, desk, device, home, storage } = await third()
    await home.refresh(desk)
    await home.login(desk)
    await home.runFor(PAUSE_MS)
    const { reads, writes } = storage.counts

    expect((await call(device)).epoch).toBe(1)
    expect(storage.counts).toMatchObject({ reads: reads + 1, writes })
  })
})

const DENIALS = [
  ["a denial", new StorageError("denied")],
  ["an SSH agent that awaits approval", new SshSilence("no output")],
] as const

test.each(DENIALS)("after %s, the next attempt follows as usual", async (_, error) => {
  const { call, desk, home, laptop, restart, storage } = await household()
  storage.refusal = () => error
  await call(laptop)
  // Each start of the member reads the storage too.
  await restart(laptop)
  await home.runFor(10_000)
  storage.refusal = () => null
  await home.login(desk)
  await home.runFor(PAUSE_MS)

  expect((await call(laptop)).epoch).toBe(2)
})

test.each(DENIALS)("if %s repeats, the pause grows to an hour", async (_, error) => {
  const { call, home, laptop, storage } = await household()
  storage.refusal = () => error
  const minutes: number[] = []

  for (let minute = 0; minute < 200; minute += 1) {
    const [{ reads }, endMs] = [storage.counts, home.nowMs + MINUTE_MS]
    await call(laptop)
    await home.runFor(endMs - home.nowMs)
    if (storage.counts.reads > reads) minutes.push(minute)
  }

  expect(minutes).toEqual([0, 4, 20, 66, 127, 188])
})

test("after a Retry-After, the storage gets its pause", async () => {
  const { call, home, laptop, storage } = await household()
  const holdMs = 20 * MINUTE_MS
  storage.refusal = () => new StorageError("unavailable", "429", holdMs)
  await call(laptop)
  const { reads } = storage.counts

  await home.runFor(holdMs - MINUTE_MS)
  expect((await call(laptop)).waitedMs).toBe(0)
  await home.runFor(10_000)
  expect(storage.counts.reads).toBe(reads)
  await home.runFor(MINUTE_MS)
  await call(laptop)
  expect(storage.counts.reads).toBe(reads + 1)
})

test("connected devices read no storage, and wait for one round trip", async () => {
  const { call, desk, laptop, storage } = await household({ areApart: false })
  const before = { ...storage.counts }

  for (const device of [desk, laptop]) expect((await call(device)).waitedMs).toBeLessThan(100)

  expect(storage.counts).toEqual(before)
})

test("a session in continuous use never waits, and an unused one sends nothing", async () => {
  const { call, desk, home, laptop, storage, traffic } = await household()
  await call(laptop)
  await home.login(desk)

  const calls = []
  for (let count = 0; count < 40; count += 1) {
    await home.runFor(30_000)
    calls.push(await call(laptop))
  }
  await home.runFor(MINUTE_MS)
  const before = [storage.counts.reads, traffic.messages]
  await home.runFor(6 * HOUR_MS)

  expect(calls.filter(({ waitedMs }) => waitedMs > 0)).toEqual([])
  expect(calls.slice(9).filter(({ epoch }) => epoch !== 2)).toEqual([])
  expect([storage.counts.reads, traffic.messages]).toEqual(before)
})

test("`peekToken` and the cached-only mode never wait, but peeking leads to the new login", async () => {
  const { call, desk, home, laptop } = await household()
  const { session } = laptop.application
  await home.login(desk)
  await home.runFor(PAUSE_MS)

  expect(await call(laptop, { mode: "cached-only" })).toEqual({ epoch: 1, waitedMs: 0 })
  expect(session.peekToken().epoch).toBe(1)
  await home.runFor(MINUTE_MS)
  session.peekToken()
  await home.until("it has the new login", () => laptop.status().epoch === 2)
})

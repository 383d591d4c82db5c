// The retry policy of the storage witness, as a device that is alone follows it.
// @module-tag long

import { describe, expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { SshRefusal, StorageError } from "../../src/core/ports/witness-storage.ts"
import { Apart } from "./storage-household.ts"

const MINUTE_MS = 60_000

/** The laptop runs alone, and its token has expired. */
async function alone(): Promise<Apart> {
  const apart = await Apart.paired()
  await apart.home.runFor(2 * HOUR_MS)
  await apart.open(apart.laptop)
  return apart
}

/** Refuses the calls of one kind, and returns the list of their times. */
function refuse({ home, storage }: Apart, kind: "read" | "write", error: StorageError): number[] {
  const times: number[] = []
  storage.refusal = (call) => (call === kind ? (times.push(home.nowMs), error) : null)
  return times
}

function shortestGapMs(times: readonly number[]): number {
  return Math.min(...times.slice(1).map((atMs, at) => atMs - (times[at] ?? 0)))
}

describe("when the storage is back, there is a token within 15 s", () => {
  test.for([
    ["write", "unreachable"],
    ["write", "unavailable"],
    ["read", "unreachable"],
    ["read", "refused"],
  ] as const)("for a caller that has waited while each %s was %s", async ([kind, problem]) => {
    const apart = await alone()
    const { home, laptop, storage } = apart
    const times = refuse(apart, kind, new StorageError(problem))
    laptop.application.shared.resume()
    const token = laptop.application.session.getToken({ timeoutMs: 20 * MINUTE_MS })
    await home.runFor(8 * MINUTE_MS)
    for (const { length } = times; times.length === length;) await home.runFor(100)
    storage.refusal = () => null
    const backMs = home.nowMs
    await home.finish(token)
    expect(home.nowMs - backMs).toBeLessThan(15_000)
    expect(apart.harm).toEqual([])
  })

  test("for the other device, if this one has a result to commit and no caller", async () => {
    const apart = await alone()
    const { desk, home, laptop, storage } = apart
    const { writes } = storage.counts
    const outage = new StorageError("unreachable")
    storage.refusal = () => (storage.counts.writes > writes + 1 ? outage : null)
    await apart.getsToken(laptop)
    await home.runFor(12 * MINUTE_MS)
    storage.refusal = () => null
    await apart.on(desk)
    expect(await apart.getsToken(desk, 15_000)).toBe(true)
    expect(apart.harm).toEqual([])
  })
})

test("a device whose caller has given up still learns how another one's refresh has ended", async () => {
  const apart = await alone()
  const { desk, home, laptop, storage } = apart
  const { writes } = storage.counts
  const outage = new StorageError("unreachable")
  storage.refusal = (call) =>
    call === "write" && storage.counts.writes > writes + 1 ? outage : null
  await apart.getsToken(laptop)
  apart.off(laptop)
  storage.refusal = () => null
  await apart.open(desk)
  expect(await apart.getsToken(desk)).toBe(false)
  await home.runFor(2 * MINUTE_MS)
  await apart.open(laptop)
  await home.runFor(6 * MINUTE_MS)
  expect(desk.status()).toMatchObject({ holder: null, stage: "ready" })
})

describe("a host that refuses SSH connections", () => {
  const refusal = new SshRefusal("SSH: Connection refused")

  test("opens again after `ufw limit ssh` was tripped, although a caller keeps asking", async () => {
    const apart = await alone()
    const { home, laptop, storage } = apart
    const fromMs = home.nowMs
    const connections = Array.from({ length: 6 }, () => fromMs)
    let isOpen = false
    storage.refusal = () => {
      connections.push(home.nowMs)
      // The calls of one refresh share a connection.
      isOpen ||= connections.filter((atMs) => home.nowMs - atMs < 30_000).length < 6
      return isOpen ? null : refusal
    }
    laptop.application.shared.resume()

    while (!(await apart.getsToken(laptop, 5_000)) && home.nowMs - fromMs < 2 * MINUTE_MS);

    expect(home.nowMs - fromMs).toBeLessThan(MINUTE_MS)
    expect(apart.harm).toEqual([])
  })

  test("is tried again as soon as after any failure, and then every 15 s", async () => {
    const gapsAfter = async (error: StorageError): Promise<readonly number[]> => {
      const apart = await alone()
      const times = refuse(apart, "read", error)
      apart.laptop.application.shared.resume()
      await apart.getsToken(apart.laptop, MINUTE_MS)
      return times.slice(1, 5).map((atMs, at) => atMs - (times[at] ?? 0))
    }
    const [first, ...later] = await gapsAfter(refusal)
    const usual = await gapsAfter(new StorageError("unreachable"))

    expect(first).toBe(usual[0])
    expect(later.map((ms) => ms >= 15_000 && ms <= 17_000)).toEqual([true, true, true])
    expect(Math.max(...usual)).toBeLessThanOrEqual(4_000)
  })
})

test("without a caller, the pauses during an outage grow to five minutes", async () => {
  const apart = await alone()
  const times = refuse(apart, "read", new StorageError("unreachable"))
  apart.laptop.application.shared.resume()
  await apart.getsToken(apart.laptop)
  await apart.home.runFor(HOUR_MS)
  expect(shortestGapMs(times.slice(-5))).toBeGreaterThanOrEqual(5 * MINUTE_MS)
})

test("a storage that reports a conflict for each write gets the same pauses", async () => {
  const apart = await alone()
  const { home, laptop, storage } = apart
  storage.callMs = 50
  storage.losesSwaps = true
  expect(await apart.getsToken(laptop)).toBe(false)
  expect(laptop.status()).toMatchObject({ storageWitness: "unavailable" })
  await home.runFor(10 * MINUTE_MS)
  const { writes } = storage.counts
  await home.runFor(10 * MINUTE_MS)
  expect(storage.counts.writes - writes).toBeLessThanOrEqual(3)
  storage.losesSwaps = false
  expect(await apart.getsToken(laptop, 15_000)).toBe(true)
  expect(apart.harm).toEqual([])
})

test.for([
  ["read", "denied", 0, 30_000],
  ["write", "denied", 0, 30_000],
  ["read", "not_found", 0, 30_000],
  ["write", "unavailable", 90_000, 90_000],
] as const)(
  "after a %s that is %s with a Retry-After of %i ms, callers and wakes leave a pause of %i ms",
  async ([kind, problem, retryAfterMs, pauseMs]) => {
    const apart = await alone()
    const { home, laptop, storage } = apart
    const times = refuse(apart, kind, new StorageError(problem, undefined, retryAfterMs))
    for (const endMs = home.nowMs + 4 * MINUTE_MS; home.nowMs < endMs;) {
      laptop.application.shared.resume()
      await apart.getsToken(laptop, 10_000)
    }
    expect(times.length).toBeGreaterThan(2)
    expect(shortestGapMs(times)).toBeGreaterThanOrEqual(pauseMs)
    storage.refusal = () => null
    expect(await apart.getsToken(laptop, pauseMs + 15_000)).toBe(true)
  },
)

describe("a login", () => {
  async function failedWith(error: StorageError): Promise<{ apart: Apart; times: number[] }> {
    const apart = await alone()
    const times = refuse(apart, "read", error)
    apart.laptop.application.shared.resume()
    await apart.home.runFor(3_000)
    return { apart, times }
  }

  const begins = ({ home, laptop }: Apart): Promise<boolean> =>
    home.finish(laptop.application.shared.confirmState()).catch(() => false)

  test.for([
    ["ends the pause after a denial", new StorageError("denied"), true],
    ["keeps a Retry-After", new StorageError("unavailable", undefined, MINUTE_MS), false],
  ] as const)("%s", async ([, error, isConfirmed]) => {
    const { apart } = await failedWith(error)
    apart.storage.refusal = () => null
    expect(await begins(apart)).toBe(isConfirmed)
  })

  test("that is repeated adds three denials at most", async () => {
    const { apart, times } = await failedWith(new StorageError("denied"))
    for (let logins = 0; logins < 20; logins += 1) await begins(apart)
    expect(times.length).toBeGreaterThan(5)
    expect(shortestGapMs(times.slice(3))).toBeGreaterThanOrEqual(30_000)
  })
})

test.for([3_500, 9_000, 19_000])("a refresh takes two writes of %i ms", async (callMs) => {
  const apart = await alone()
  const { home, laptop, storage } = apart
  const { writes } = storage.counts
  storage.callMs = callMs
  expect(await apart.getsToken(laptop, 2 * MINUTE_MS)).toBe(true)
  await home.runFor(2 * MINUTE_MS)
  expect(storage.counts.writes - writes).toBe(2)
})

test.for(["is unreachable", "responds with 503"])(
  "an authorization server that %s costs at most six writes in the first minute",
  async (fault) => {
    const apart = await Apart.paired()
    const { home, laptop, storage } = apart
    const setFault = (isOn: boolean): void =>
      fault === "is unreachable"
        ? home.world.setRoute({ refused: Number(isOn) })
        : home.world.server.setFaults({ unavailable: isOn, retryAfterSeconds: 1 })
    await home.runFor(2 * HOUR_MS)
    setFault(true)
    storage.callMs = 100
    const { writes } = storage.counts
    await apart.on(laptop)
    expect(await apart.getsToken(laptop, MINUTE_MS)).toBe(false)
    expect(storage.counts.writes - writes).toBeLessThanOrEqual(6)
    expect(laptop.status()).toMatchObject({ holder: null, stage: "connecting" })
    setFault(false)
    expect(await apart.getsToken(laptop, MINUTE_MS)).toBe(true)
  },
)

/**
 * The rules by which a fleet refreshes only once, whatever its store forgets and whichever process
 * dies.
 */

import { expect, test } from "vitest"

import { seededRandom } from "../../../../src/core/base/random.ts"
import { atRest } from "../../../../src/io/crypto/at-rest.ts"
import { FLEET_SECRET, RECORD } from "../../../../cluster/simulate/fleet/world.ts"
import { parseFleetOptions } from "../../src/wire/options.ts"
import { pack, unpack } from "../../../../src/io/wire/pack.ts"
import { Fleet } from "./fleet.ts"

const sealed = atRest(FLEET_SECRET)

/** Runs until this process has sent a request. */
async function untilSent(fleet: Fleet, at: number): Promise<void> {
  fleet.need(at)
  await fleet.world.runFor(5_000, () => fleet.world.server.counts.posts > 0)
}

test("a process that is killed while it refreshes hands its response in when it is started again", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  fleet.world.setRoute({ slowMs: 500 })
  await untilSent(fleet, 1)
  fleet.process(1).crash()
  await fleet.runFor(2_000)
  expect(fleet.generations()).toEqual([1, null, 1])

  fleet.process(1).start()
  await fleet.runFor(2_000)

  expect(fleet.generations()).toEqual([2, 2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1 })
})

test.each([true, false])("a revocation while another process refreshes: %s", async (refreshes) => {
  const fleet = new Fleet()
  await fleet.logIn()
  fleet.world.setRoute({ slowMs: 500 })
  if (refreshes) await untilSent(fleet, 1)

  const revoked = fleet.login(0).run("revoke", {})
  await fleet.runFor(5_000)

  expect(await revoked).toBe(!refreshes)
})

test("processes that share a spool get the response of a killed one, although all wait for a refresh lock of their own", async () => {
  const fleet = new Fleet({ processes: 4, isSpoolShared: true })
  await fleet.logIn()
  fleet.world.setRoute({ slowMs: 5_000 })
  await untilSent(fleet, 1)
  for (const at of [0, 2, 3]) fleet.need(at)
  await fleet.runFor(100)

  fleet.process(1).crash()
  await fleet.runFor(20_000)

  expect(fleet.generations()).toEqual([2, null, 2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1 })
})

test("a refresh whose process is gone forever is in doubt after 150 s, and is never tried again", async () => {
  const fleet = new Fleet({ hasSpool: false, lifetimeSeconds: 60 })
  await fleet.logIn()
  fleet.world.setRoute({ slowMs: 500 })
  await untilSent(fleet, 1)
  fleet.process(1).crash()

  fleet.need(0)
  await fleet.runFor(140_000)
  expect(fleet.login(0).status().inDoubtSince).toBeNull()
  await fleet.runFor(20_000)

  expect(fleet.login(0).status().inDoubtSince).not.toBeNull()
  await fleet.runFor(600_000)
  expect(fleet.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

test("of all survivors one alone sends once more before the access token expires", async () => {
  const fleet = new Fleet({ processes: 4, hasSpool: false, lastResort: "resend" })
  await fleet.logIn()
  fleet.world.setRoute({ requestLost: 1 })
  fleet.need(1)
  await fleet.world.runFor(5_000, () => fleet.process(1).carrying)
  await fleet.runFor(200)
  fleet.process(1).crash()
  fleet.world.setRoute({ requestLost: 0 })

  for (const at of [0, 2, 3]) fleet.need(at)
  await fleet.runFor(530_000)
  expect(fleet.world.server.counts.posts).toBe(0)
  await fleet.runFor(60_000)

  expect(fleet.generations()).toEqual([2, null, 2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

test("the user may have the token sent again if the process of the second request is gone too", async () => {
  const fleet = new Fleet({ processes: 3, hasSpool: false, lastResort: "resend" })
  await fleet.logIn()
  fleet.world.setRoute({ requestLost: 1 })
  for (const at of [1, 2]) {
    fleet.need(at)
    await fleet.world.runFor(700_000, () => fleet.process(at).carrying)
    await fleet.runFor(200)
    fleet.process(at).crash()
  }
  fleet.world.setRoute({ requestLost: 0 })
  fleet.need(0)
  await fleet.runFor(200_000)
  expect(fleet.world.server.counts.posts).toBe(0)

  await fleet.login(0).run("take-over", { preview: false })
  await fleet.runFor(2_000)

  expect(fleet.generations()).toEqual([2, null, null])
  expect(fleet.world.server.counts.posts).toBe(1)
})

test("a second request that couldn't be sent is tried again until the server can be reached", async () => {
  const fleet = new Fleet({ lastResort: "resend" })
  await fleet.logIn()
  fleet.world.server.setFaults({ outage: { status: 503 } })
  for (const at of [0, 1, 2]) fleet.need(at)
  await fleet.runFor(5_000)
  fleet.world.server.setFaults({ outage: null })
  fleet.world.setRoute({ refused: 1 })
  await fleet.runFor(1_200_000)
  fleet.world.setRoute({ refused: 0 })
  await fleet.runFor(90_000)

  expect(fleet.generations()).toEqual([2, 2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 2, revoked: 0 })
})

test("nothing is sent under a refresh lock that a failover of the store could forget", async () => {
  const fleet = new Fleet({ secures: false })
  await fleet.logIn()

  fleet.need(0)
  await fleet.runFor(3_000)

  expect(fleet.world.server.counts.posts).toBe(0)
  expect(fleet.stages()[0]).toBe("connecting store_unsecured")
})

test("a store that has lost everything gets the login back from a process that knows it", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  fleet.need(0)
  await fleet.runFor(1_000)

  fleet.world.store.evict()
  fleet.world.store.restart()
  await fleet.runFor(1_000)
  fleet.process(2).crash()
  fleet.process(2).start()
  await fleet.runFor(1_000)

  expect(fleet.generations()).toEqual([2, 2, 2])
})

test("a process that starts after the store was emptied gets the login from one that still runs", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  fleet.world.store.evict()

  fleet.process(2).crash()
  fleet.process(2).start()
  await fleet.runFor(400)

  expect(fleet.generations()).toEqual([1, 1, 1])
})

test("the last process that knows a login puts it back when it is closed", async () => {
  const fleet = new Fleet({ processes: 2 })
  await fleet.logIn()
  fleet.process(1).crash()
  fleet.world.store.evict()

  await finished(fleet, fleet.login(0).close())
  fleet.process(0).crash()
  fleet.process(1).start()
  await fleet.runFor(400)

  expect(fleet.generations()).toEqual([null, 1])
})

test("a process that is closed waits two seconds at most for a store that is away", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  fleet.world.setStore({ slowMs: 600_000 })
  let isClosed = false

  void fleet
    .login(0)
    .close()
    .then(() => (isClosed = true))
  await fleet.runFor(2_100)

  expect(isClosed).toBe(true)
})

/** Forty processes whose callers use the token all the time. */
async function busyFleet(slowMs: number) {
  const fleet = new Fleet({ processes: 40, lifetimeSeconds: 150 })
  await fleet.logIn()
  fleet.world.setRoute({ slowMs })
  const { server, store } = fleet.world
  /** Returns how many requests the store gets for each of `count` refreshes. */
  const rounds = async (count: number): Promise<number> => {
    const before = { refreshes: server.counts.refreshes, requests: store.requests }
    while (server.counts.refreshes < before.refreshes + count) {
      for (const { login } of fleet.world.processes) login?.used()
      await fleet.runFor(1_000)
    }
    return (store.requests - before.requests) / count
  }
  await rounds(1)
  return { fleet, rounds, server, store }
}

test("forty processes ask the store ten times at most for each refresh, also after an outage", async () => {
  const { fleet, rounds, server, store } = await busyFleet(500)
  expect(await rounds(20)).toBeLessThan(10)
  // The outage begins between two refreshes.
  await fleet.runFor(1_000)

  store.reach(false)
  await fleet.runFor(300_000)
  const before = store.requests
  store.reach(true)
  await fleet.runFor(100)
  await rounds(1)
  // Each process reads the record again when the store is back.
  expect(store.requests - before).toBeLessThan(40 + 20)
  expect(server.counts).toMatchObject({ revoked: 0, sentTwice: 0 })
})

test("a refresh that takes ten seconds makes forty processes ask the store no more often", async () => {
  const { rounds } = await busyFleet(10_000)

  expect(await rounds(20)).toBeLessThan(10)
})

test("no refresh lock is taken within 15 s of a failover, so that what it forgot is restored first", async () => {
  const fleet = new Fleet({ isCareless: true })
  await fleet.logIn()
  fleet.need(0)
  await fleet.runFor(1_000)
  expect(fleet.generations()).toEqual([2, 2, 2])
  // The process with the newest pair learns late that the store was restarted.
  fleet.process(0).reaches = false
  fleet.process(1).crash()
  fleet.process(2).crash()
  // The store loses the refresh lock and its result.
  fleet.world.store.restart(2)

  fleet.process(1).start()
  await fleet.runFor(500)
  expect(fleet.generations()).toEqual([2, 1, null])
  fleet.need(1)
  await fleet.runFor(3_000)
  fleet.process(0).reaches = true
  fleet.login(0).recordChanged()
  await fleet.runFor(10_000)

  expect(fleet.generations()).toEqual([2, 2, null])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1 })
})

test("a response that came while the store was away is handed in when it is back", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  fleet.world.setRoute({ slowMs: 500 })
  await untilSent(fleet, 1)
  fleet.world.store.reach(false)
  await fleet.runFor(20_000)

  fleet.world.store.reach(true)
  await fleet.runFor(10_000)

  expect(fleet.generations()).toEqual([2, 2, 2])
  expect(fleet.world.server.counts.posts).toBe(1)
})

test("without its store no process refreshes, and callers are told why", async () => {
  const fleet = new Fleet({ lifetimeSeconds: 60 })
  await fleet.logIn()
  fleet.world.store.reach(false)

  fleet.need(0)
  await fleet.runFor(700_000)

  expect(fleet.world.server.counts.posts).toBe(0)
  expect(fleet.stages()[0]).toBe("connecting store_unreachable")
})

test("without its store a process refreshes where the token may be used many times", async () => {
  const fleet = new Fleet({ policy: { type: "multi-use" } })
  await fleet.logIn()
  fleet.world.store.reach(false)

  fleet.need(0, true)
  await fleet.runFor(20_000)

  expect(fleet.generations()[0]).toBe(2)
})

test("a response of the store that is lost costs neither the refresh lock nor a second request", async () => {
  const fleet = new Fleet({ processes: 3 })
  await fleet.logIn()
  fleet.world.setStore({ broken: 0.3 })

  for (let round = 0; round < 20; round += 1) {
    fleet.need(round % 3)
    await fleet.runFor(20_000)
  }
  fleet.world.setStore({ broken: 0 })
  await fleet.runFor(20_000)

  const { posts, refreshes, revoked } = fleet.world.server.counts
  expect({ posts, revoked }).toEqual({ posts: refreshes, revoked: 0 })
  expect(new Set(fleet.generations())).toEqual(new Set([refreshes + 1]))
  expect(refreshes).toBeGreaterThan(10)
})

test("a login that was made after the store was emptied outlives a process that comes back with the old one", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  for (let round = 0; round < 3; round += 1) {
    fleet.need(0)
    await fleet.runFor(5_000)
  }
  expect(fleet.generations()).toEqual([4, 4, 4])
  fleet.process(0).reaches = false
  for (const at of [1, 2]) fleet.process(at).crash()
  fleet.world.store.evict()
  fleet.world.store.restart()
  for (const at of [1, 2]) fleet.process(at).start()
  await fleet.runFor(10_000)
  await fleet.logIn({}, 1)
  expect(fleet.generations()).toEqual([4, 1, 1])

  fleet.process(0).reaches = true
  fleet.login(0).recordChanged()
  await fleet.runFor(10_000)

  expect(fleet.generations()).toEqual([1, 1, 1])
  fleet.need(0)
  await fleet.runFor(20_000)
  expect(fleet.generations()).toEqual([2, 2, 2])
})

test("no user is asked to log in while a process that is cut off has the valid pair", async () => {
  const fleet = new Fleet({ policy: { type: "reject" } })
  await fleet.logIn()
  fleet.need(0)
  await fleet.world.runFor(5_000, () => fleet.world.server.counts.refreshes > 0)
  fleet.process(0).reaches = false
  for (const at of [1, 2]) fleet.need(at)

  for (let minute = 0; minute < 15; minute += 1) {
    await fleet.runFor(60_000)
    expect(fleet.stages()[1]).not.toContain("relogin")
  }
  expect(fleet.world.server.counts.posts).toBe(2)
  fleet.process(0).reaches = true
  fleet.login(0).recordChanged()
  await fleet.runFor(30_000)

  expect(fleet.generations()).toEqual([2, 2, 2])
})

test("by default no process gambles with the response of one that is cut off from the store", async () => {
  const given = { cluster: { redis: "redis://127.0.0.1" }, key: "env:QUORATE_KEY" }
  const { lastResort } = parseFleetOptions(given, false)
  const fleet = new Fleet({ lastResort })
  await fleet.logIn()
  fleet.need(0)
  await fleet.world.runFor(5_000, () => fleet.world.server.counts.refreshes > 0)
  fleet.process(0).reaches = false
  for (const at of [1, 2]) fleet.need(at)
  await fleet.runFor(580_000)

  fleet.process(0).reaches = true
  fleet.login(0).recordChanged()
  await fleet.runFor(60_000)

  expect(fleet.generations()).toEqual([2, 2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

test("a process reports a record that a newer release has written", async () => {
  const fleet = new Fleet()
  await fleet.logIn()
  const store = fleet.world.store.open()
  const found = await finished(fleet, store.read(RECORD))
  const record = unpack(sealed.open(found?.bytes ?? new Uint8Array(), RECORD)) as object
  const newer = sealed.seal(pack({ ...record, more: 1 }), RECORD)

  await finished(fleet, store.swap(RECORD, found?.revision ?? null, newer, true))
  await fleet.runFor(1_000)

  expect(fleet.stages()[0]).toBe("ready record_outdated")
  fleet.process(1).crash()
  fleet.process(1).start()
  const starting = fleet.login(1).start()
  await expect(finished(fleet, starting)).rejects.toMatchObject({ code: "OUTDATED" })
})

// In these stories, an earlier version of the rules lost the login.
test.each([
  [20, 19],
  [20, 24],
  [60, 2],
  [60, 12],
])(
  "a store that was away for %i s and has forgotten a refresh lock costs no login, although notices are lost (seed %i)",
  async (seconds, seed) => {
    const random = seededRandom(seed)
    const fleet = new Fleet({ processes: 2, isCareless: true, random })
    await fleet.logIn()
    await fleet.runFor(1_000)
    const { world } = fleet
    fleet.need(0)
    await world.runFor(5_000, () => world.server.counts.refreshes > 0)
    world.store.reach(false)
    world.setStore({ noticeLost: 1 })
    const waitedMs = random() * seconds * 1_000
    await fleet.runFor(waitedMs)
    fleet.need(1)
    await fleet.runFor(seconds * 1_000 - waitedMs + random() * 8_000)

    world.store.restart(1)
    world.store.reach(true)
    await fleet.runFor(60_000)

    expect(world.server.counts).toMatchObject({ revoked: 0, sentTwice: 0 })
    expect(fleet.generations()).toEqual([2, 2])
  },
)

/** Runs the simulation until the work is done. */
async function finished<T>(fleet: Fleet, work: Promise<T>): Promise<T> {
  work.catch(() => {})
  await fleet.runFor(1_000)
  return work
}

test("a spooled response is committed at once, also after the refresh was reported as in doubt", async () => {
  const fleet = new Fleet({ processes: 2, isSpoolShared: true, lastResort: null })
  await fleet.logIn()
  await fleet.runFor(70_000)
  fleet.world.setRoute({ slowMs: 5_000 })
  fleet.need(0)
  await fleet.runFor(1_000)
  fleet.process(0).reaches = false
  fleet.need(1)
  await fleet.runFor(160_000)
  expect(fleet.login(1).status().inDoubtSince).not.toBeNull()

  fleet.process(0).crash()
  fleet.need(1)
  await fleet.runFor(2_000)

  expect(fleet.generations()).toEqual([null, 2])
  expect(fleet.world.server.counts.posts).toBe(1)
})

// A takeover can bring a pair before the hedge of the replaced request is due. That hedge must not
// be sent: a server that keeps only its newest pair valid would later revoke the grant.

import { expect, test } from "vitest"

import {
  MINUTE_MS,
  Scenario,
  type ScenarioOptions,
} from "../../cluster/simulate/scenario/scenario.ts"
import { StorageError } from "../../src/core/ports/witness-storage.ts"
import { Apart } from "./storage-household.ts"

const NEWEST_PAIR_ONLY = { type: "grace", windowSeconds: 60, answers: "new" } as const
const SAME_PAIR = { ...NEWEST_PAIR_ONLY, answers: "same" } as const
const NO_HEDGE = { refreshes: 2, sentTwice: 0, revoked: 0 }

/** The request of m1 is lost, and its hedge is due in eight seconds. */
async function withLostRequest(options: ScenarioOptions = {}): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ policy: NEWEST_PAIR_ONLY, ...options })
  cluster.world.setRoute({ requestLost: 1 })
  cluster.demand(1, true)
  await cluster.runFor(2_000)
  cluster.world.setRoute({ requestLost: 0 })
  return cluster
}

/** Then m2 has taken over, and its request is lost too. */
async function withLostTakeover(options: ScenarioOptions): Promise<Scenario> {
  const cluster = await withLostRequest(options)
  cluster.world.setRoute({ requestLost: 1 })
  await cluster.takeOver(2)
  await cluster.runFor(2_000)
  cluster.world.setRoute({ requestLost: 0 })
  return cluster
}

/** Waits until no hedge can follow, and refreshes once more. */
async function countsAfterRefresh(cluster: Scenario) {
  await cluster.runFor(5 * MINUTE_MS)
  cluster.demand(0, true)
  await cluster.runFor(MINUTE_MS)
  return cluster.world.server.counts
}

test("the holder sends no hedge after a takeover has brought a pair", async () => {
  const cluster = await withLostRequest()

  await cluster.takeOver(0)

  expect(await countsAfterRefresh(cluster)).toMatchObject(NO_HEDGE)
})

test.for([NEWEST_PAIR_ONLY, SAME_PAIR])(
  "a takeover sends no hedge after a later takeover has brought a pair (%j)",
  async (policy) => {
    const cluster = await withLostTakeover({ policy })

    await cluster.takeOver(0)

    // The hedge of m1 is within the grace period, and harmless if it gets the same pair.
    const sentTwice = policy === SAME_PAIR ? 1 : 0
    expect(await countsAfterRefresh(cluster)).toMatchObject({ ...NO_HEDGE, sentTwice })
  },
)

test("the refresh worker of an earlier run sends no hedge either", async () => {
  const cluster = await withLostRequest()
  cluster.member(1).crash()
  await cluster.takeOver(0)
  await cluster.until("the others have the pair", () => cluster.all("1.2"))

  cluster.member(1).start()

  expect(await countsAfterRefresh(cluster)).toMatchObject(NO_HEDGE)
})

test("a pair that the holder has written but not applied withdraws its hedge", async () => {
  const cluster = await withLostRequest()
  const { network } = cluster.world
  await cluster.takeOver(0)
  await cluster.until("m1 has written the pair", () => cluster.state(1).pair?.generation === 2)

  network.partition([[cluster.member(0).id, cluster.member(2).id], [cluster.member(1).id]])
  await cluster.runFor(MINUTE_MS)
  expect(cluster.heads()).toEqual(["1.2", "1.1", "1.2"])
  network.heal()

  expect(await countsAfterRefresh(cluster)).toMatchObject(NO_HEDGE)
})

test("a pair that the holder has only read in the storage witness withdraws its hedge", async () => {
  const options = { invited: ["full"], hasStorageWitness: true, policy: NEWEST_PAIR_ONLY } as const
  const apart = new Apart(await Scenario.withDevices(options))
  const { desk, home, laptop, storage } = apart
  storage.callMs = 100
  await apart.meetUnderDesk()
  home.world.setRoute({ requestLost: 1 })
  home.demand(laptop, true)
  await home.runFor(1_000)
  home.world.setRoute({ requestLost: 0 })
  laptop.place = "away"
  home.connect()
  await home.takeOver(desk)
  await home.runFor(1_000)

  // The storage follows the desk, so the laptop gets its entries only after an election.
  storage.refusal = (call) => (call === "write" ? new StorageError("unreachable") : null)
  // A preview reads the storage.
  void home
    .at(laptop)
    .takeOver(true)
    .catch(() => {})
  await home.runFor(MINUTE_MS)

  expect(home.heads()).toEqual(["1.2", "1.1"])
  expect(home.state(laptop).pair?.generation).toBe(1)
  expect(apart.harm).toEqual([])
})

test("a device whose takeover was withdrawn leaves without waiting for its lost request", async () => {
  const cluster = await withLostTakeover({ policy: SAME_PAIR })
  await cluster.takeOver(0)
  await cluster.until("all have the pair", () => cluster.all("1.2"))

  await cluster.ask(2, (member) => member.run("leave", {}))

  expect(cluster.member(2).coordinator?.status().cause).toBe("removed")
})

// Nothing can abort the request of an earlier run's worker, so only the hedge ends its wait.
test.for(["idempotent", "multi-use"] as const)(
  "a restart during a lost takeover doesn't delay the next refresh (%s)",
  async (type) => {
    const cluster = await withLostTakeover({ policy: { type } })
    cluster.member(2).crash()
    await cluster.takeOver(0)
    cluster.member(2).start()
    await cluster.until("all have the pair", () => cluster.all("1.2"))

    cluster.demand(2, true)
    await cluster.runFor(20_000)

    expect(cluster.heads()).toEqual(["1.3", "1.3", "1.3"])
  },
)

// The holder's hedge races the takeover, whether or not its own user has asked for one before.
test.for(["a demand", "a needless takeover"])(
  "a harmless hedge of a refresh that %s began is still sent",
  async (cause) => {
    const cluster = await Scenario.loggedIn({ policy: SAME_PAIR })
    const { world } = cluster
    world.setRoute({ requestLost: 1 })
    if (cause === "a demand") cluster.demand(2, true)
    else await cluster.takeOver(2)
    await cluster.runFor(2_000)
    world.setRoute({ requestLost: 0 })

    await cluster.takeOver(0)

    expect(await countsAfterRefresh(cluster)).toMatchObject({ sentTwice: 1, revoked: 0 })
  },
)

test("a takeover's own pair doesn't withdraw its third request", async () => {
  const cluster = await withLostRequest()
  const { world } = cluster
  cluster.member(1).crashCourier()
  cluster.member(1).crash()
  world.setRoute({ slowMs: 12_000 })
  await cluster.takeOver(0)
  await cluster.until("the first request has arrived", () => world.server.counts.refreshes === 1)
  world.setRoute({ slowMs: 0, replyLost: 1 })
  await cluster.until("the second request has arrived", () => world.server.counts.refreshes === 2)
  world.setRoute({ replyLost: 0 })

  await cluster.runFor(5 * MINUTE_MS)

  expect(world.server.counts.refreshes).toBe(3)
  await cluster.refresh(0)
  cluster.mustHaveLogin()
})

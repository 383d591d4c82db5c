// What a member hands over before its machine sleeps or its process ends. The members and the
// handover are real, and their world is simulated.

import { expect, test } from "vitest"

import type { SimulatedCoordinator } from "../../../cluster/simulate/world/coordinator.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

/** An election takes at least a second. */
const NO_ELECTION_MS = 200

function leaderOf(cluster: Scenario): number {
  return cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
}

/** Resolves when all members except `gone` follow one of them. */
function othersAreLed(cluster: Scenario, gone: number): Promise<number> {
  const others = cluster.running.filter((one) => one !== cluster.member(gone).coordinator)
  const { id } = cluster.member(gone)
  const leaders = (): Set<string | null> => new Set(others.map((one) => one.status().leader))
  return cluster.until("the others have a leader", () => {
    const [leader] = leaders()
    return leaders().size === 1 && leader !== null && leader !== id
  })
}

test.for<[string, (leader: SimulatedCoordinator) => Promise<void>]>([
  ["falls asleep", (leader) => leader.suspend()],
  ["closes", (leader) => leader.close()],
])("a leader that %s hands leadership over, and no election time-out passes", async ([, go]) => {
  const cluster = await Scenario.loggedIn()
  const leader = leaderOf(cluster)
  const beganMs = cluster.nowMs

  await cluster.finish(go(cluster.at(leader)))
  await othersAreLed(cluster, leader)

  expect(cluster.nowMs - beganMs).toBeLessThan(NO_ELECTION_MS)
})

test("a leader whose peers are all gone falls asleep without delay", async () => {
  const cluster = await Scenario.loggedIn()
  const leader = leaderOf(cluster)
  for (const [at, member] of cluster.members.entries()) if (at !== leader) member.crash()
  await cluster.runFor(15_000)
  const beganMs = cluster.nowMs

  await cluster.finish(cluster.at(leader).suspend())

  expect(cluster.nowMs - beganMs).toBeLessThan(NO_ELECTION_MS)
})

test("a member that ends keeps the only vote unless another member has been connected for a while", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  await cluster.runFor(15_000)
  const votes = (): string[] =>
    cluster.status(0).members.flatMap(({ name, role }) => (role === "voter" ? [name] : []))
  const end = async (at: number): Promise<void> => {
    await cluster.finish(cluster.at(at).close())
    cluster.member(at).crash()
  }

  // The other member only runs one command, and ends while this one leaves.
  cluster.member(1).crash()
  cluster.member(1).start()
  await cluster.until("it is there", () => cluster.status(0).members[1]?.connected === true)
  await cluster.runFor(500)
  await end(0)
  await end(1)
  cluster.member(0).start()
  await cluster.until("it decides alone", () => cluster.status(0).quorum)
  expect(votes()).toEqual(["m0"])

  cluster.member(1).start()
  await cluster.runFor(15_000)
  await end(0)
  cluster.demand(1, true)
  await cluster.until("the other one refreshes", () => cluster.all("1.2"))
})

test("a command-line process gets no vote, however long it runs", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.member(1).crash()
  cluster.member(1).start(true)
  await cluster.runFor(60_000)

  await cluster.finish(cluster.at(0).suspend())
  cluster.member(1).crash()
  cluster.at(0).resume()
  cluster.demand(0, true)

  await cluster.until("it refreshes alone", () => cluster.heads()[0] === "1.2")
  expect(cluster.status(0).quorum).toBe(true)
})

test("a machine that refreshes falls asleep after the response has arrived", async () => {
  const cluster = await Scenario.loggedIn()
  cluster.demand(1)
  await cluster.until("it is sent", () => cluster.world.server.counts.posts === 1)

  await cluster.finish(cluster.at(1).suspend())

  expect(cluster.heads()[1]).toBe("1.2")
})

test("a refresh without a response delays sleep for less than the system's limit", async () => {
  const cluster = await Scenario.loggedIn()
  cluster.world.setRoute({ slowMs: 60_000 })
  cluster.demand(1)
  await cluster.until("it is sent", () => cluster.world.server.counts.posts === 1)
  const beganMs = cluster.nowMs

  await cluster.finish(cluster.at(1).suspend())

  expect(cluster.nowMs - beganMs).toBeLessThan(5_000)
})

test("a member that falls asleep sends no refresh, and has the token of the others when it wakes up", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.finish(cluster.at(1).suspend())
  cluster.demand(1, true)
  await cluster.runFor(5_000)
  expect(cluster.world.server.counts.posts).toBe(0)
  cluster.member(1).sleep()

  cluster.demand(2, true)
  await cluster.until("the others have it", () => cluster.heads().includes("1.2"))
  await cluster.runFor(60_000)
  cluster.member(1).wake()
  cluster.at(1).resume()

  await cluster.until("it has it too", () => cluster.all("1.2"))
  expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
})

test("a machine that has stayed awake after all refreshes again when it is notified, or after a while", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.finish(cluster.at(1).suspend())
  cluster.at(1).resume()
  cluster.demand(1, true)
  expect(await cluster.until("it refreshes", () => cluster.all("1.2"))).toBeLessThan(2_000)

  await cluster.finish(cluster.at(1).suspend())
  cluster.demand(1, true)
  const lateMs = await cluster.until("nobody tells it", () => cluster.all("1.3"), 30_000)

  expect(lateMs).toBeGreaterThan(10_000)
  expect(cluster.world.server.counts).toMatchObject({ posts: 2, sentTwice: 0 })
})

test.for<[string, (voter: SimulatedCoordinator) => Promise<void>]>([
  ["falls asleep", (voter) => voter.suspend()],
  ["closes", (voter) => voter.close()],
])(
  "a voter that %s keeps its vote if its peer is connected but doesn't respond",
  async ([, go]) => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    await cluster.runFor(60_000)
    cluster.member(1).sleep()
    expect(cluster.status(0).members[1]?.connected).toBe(true)

    await cluster.finish(go(cluster.at(0)))
    cluster.member(0).crash()
    cluster.member(0).start()
    cluster.demand(0, true)

    await cluster.until("it refreshes alone", () => cluster.heads()[0] === "1.2")
  },
)

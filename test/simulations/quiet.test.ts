// What an idle cluster costs, and how soon it can refresh after its leader is gone. The production
// code runs in a simulation that counts its messages and timers.

import { expect, test } from "vitest"

import { IGNORE_ALL } from "../../cluster/simulate/world/watch.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"
import { NO_KEEP_ALIVE, NO_SUBSCRIBER } from "../helpers/without-timers.ts"

const HOUR = 3_600_000
const ROUNDS = 12

interface Counted {
  readonly cluster: Scenario
  /** How many messages Raft has sent so far. */
  readonly raft: () => number
}

async function counted(
  members: number,
  learners = 0,
  options: ScenarioOptions = {},
): Promise<Counted> {
  let raft = 0
  const watch = {
    ...IGNORE_ALL,
    message: (_: unknown, __: unknown, { type }: { type: string }) => {
      if (type === "raft") raft += 1
    },
  }
  const cluster = await Scenario.loggedIn({
    members,
    learners,
    lifetimeSeconds: 3_600,
    ...options,
    real: false,
    watch,
  })
  await cluster.runFor(30_000)
  return { cluster, raft: () => raft }
}

const leaderOf = ({ members, running }: Scenario): number => {
  const { leader } = running[0]?.status() ?? { leader: null }
  return members.findIndex(({ id }) => id === leader)
}

test("an idle cluster of five sends nothing, has no timer and reports that it is ready", async () => {
  const { cluster, raft } = await counted(5, 0, NO_SUBSCRIBER)
  const before = raft()

  expect(cluster.world.scheduler.nextAtMs()).toBeNull()
  await cluster.runFor(HOUR / 2)

  expect(raft()).toBe(before)
  expect(cluster.stages()).toEqual(["ready", "ready", "ready", "ready", "ready"])
  expect(cluster.running.map((one) => one.status().quorum)).toEqual([true, true, true, true, true])
})

test("a restored member that waits for the others is idle once its token has expired", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, ...NO_KEEP_ALIVE })
  await cluster.runFor(1_000)
  const backup = cluster.member(0).disk.image()
  await cluster.admit(0)
  await cluster.runFor(5_000)
  cluster.member(1).crash()
  cluster.member(0).restore(backup, true)
  cluster.member(0).start()
  await cluster.until(
    "it has its token",
    () => cluster.stages().join() === "ready restored",
    90_000,
  )
  // Only a subscriber makes a member wait for the next change of its stage.
  cluster.at(0).subscribe(() => {})

  await cluster.runFor(HOUR)

  expect(cluster.stages()).toEqual(["connecting restored"])
  expect(cluster.world.scheduler.nextAtMs()).toBeNull()
})

test("a refresh in a cluster of five takes at most 150 messages, and then the cluster is silent again", async () => {
  const { cluster, raft } = await counted(5)
  const before = raft()

  for (const at of [0, 1, 2, 3, 4]) cluster.demand(at)
  await cluster.until("all have it", () => cluster.all("1.2"))
  await cluster.runFor(30_000)

  expect(raft() - before).toBeLessThanOrEqual(150)
  expect(raft() - before).toBeGreaterThan(20)
})

/**
 * How much longer the others wait for a new token when `away` has happened to the leader. Sorted,
 * in ms.
 */
async function waits(
  away: (cluster: Scenario, leader: number) => void,
  back: (cluster: Scenario, leader: number) => void,
) {
  const { cluster } = await counted(5)
  const late: number[] = []
  for (let round = 0; round < ROUNDS; round += 1) {
    const usual = await refresh(cluster)
    const leader = leaderOf(cluster)
    away(cluster, leader)
    await cluster.runFor(5_000)
    late.push((await refresh(cluster)) - usual)
    back(cluster, leader)
    await cluster.runFor(60_000)
  }
  return late.toSorted((a, b) => a - b)
}

async function refresh(cluster: Scenario): Promise<number> {
  const [one] = cluster.running
  const generation = one?.token()?.generation ?? 0
  const at = cluster.members.findIndex(({ coordinator }) => coordinator === one)
  cluster.demand(at)
  return cluster.until("it has a new token", () => (one?.token()?.generation ?? 0) > generation)
}

test("after the leader of an idle cluster was killed, the next refresh starts an election at once", async () => {
  const late = await waits(
    (cluster, leader) => cluster.member(leader).crash(),
    (cluster, leader) => cluster.member(leader).start(),
  )

  expect(late[ROUNDS / 2]).toBeLessThan(150)
  expect(late.at(-1)).toBeLessThan(1_000)
})

test("a member waits only half a second for a leader that is asleep with its connections open", async () => {
  const late = await waits(
    (cluster, leader) => cluster.member(leader).sleep(),
    (cluster, leader) => cluster.member(leader).wake(),
  )

  expect(late[ROUNDS / 2]).toBeLessThan(1_000)
  expect(late.at(-1)).toBeLessThan(3_000)
})

// This member used to look for the missing ones every half minute, and to look at its clock every
// five seconds, without end.
test("a member without a quorum becomes idle after its token was used, and still finds the others later", async () => {
  const { cluster } = await counted(3)
  for (const at of [1, 2]) cluster.member(at).crash()
  cluster.demand(0, true)
  await cluster.runFor(2 * HOUR)
  const { scheduler } = cluster.world
  const endMs = cluster.nowMs + HOUR
  let events = 0

  for (; (scheduler.nextAtMs() ?? Infinity) <= endMs; events += 1) await cluster.world.step()

  expect(events).toBeLessThan(60)
  cluster.member(1).start()
  await cluster.until("what was wanted is there", () => cluster.all("1.2"))
})

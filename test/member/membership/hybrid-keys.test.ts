// In a hardened cluster the token keys are wrapped so that a future quantum computer can't read
// them in recorded traffic. A single old wrap would make that useless, so these tests look at every
// wrap of the newest keys.

import { expect, test } from "vitest"
import { HYBRID_WRAP_TAG } from "../../../src/core/refresh/state/token-keys.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

/** Removes the founder that was never met, so that the cluster hardens itself. */
async function harden(cluster: Scenario): Promise<void> {
  await cluster.removeAbsentFounder(0)
  await cluster.runFor(5_000)
}

/** Returns the first byte of each wrap of the newest keys. */
function algorithms(cluster: Scenario): readonly (number | undefined)[] {
  const newest = cluster.state(0).keys.at(-1)
  const wraps = newest?.wraps.flatMap(({ access, refresh }) => [access, refresh]) ?? []
  return wraps.filter((wrap) => wrap !== null).map((wrap) => wrap[0])
}

/** One member refreshes, and every member can read the new token. */
async function refreshed(cluster: Scenario, head: string): Promise<void> {
  cluster.demand(1, true)
  await cluster.until(`all have ${head}`, () => cluster.all(head))
  expect(cluster.state(0).pair?.refreshBox.key).toBe(cluster.state(0).keys.at(-1)?.number)
}

test("a hardened cluster encrypts its next tokens under keys with hybrid wraps alone, which every member opens", async () => {
  const cluster = await Scenario.loggedIn({ hasAbsentFounder: true })
  const before = algorithms(cluster)
  await harden(cluster)

  await refreshed(cluster, "1.3")
  const made = cluster.state(0).keys.length
  await cluster.runFor(600_000)

  expect(before).toEqual([1, 1, 1, 1, 1, 1])
  expect(algorithms(cluster)).toEqual([HYBRID_WRAP_TAG, HYBRID_WRAP_TAG, HYBRID_WRAP_TAG])
  expect(cluster.status(2).withoutHybridKey).toBeUndefined()
  // Keys that are already right aren't replaced.
  expect(cluster.state(0).keys.length).toBe(made)
})

test("a device that joins a hardened cluster gets hybrid wraps, and the token keys stay as they are", async () => {
  const cluster = await Scenario.loggedIn()
  const { number } = cluster.state(0).keys.at(-1) ?? {}

  const newcomer = await cluster.admit(1)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  await cluster.runFor(5_000)

  expect(cluster.state(newcomer).keys.at(-1)?.number).toBe(number)
  expect(algorithms(cluster)).toEqual([
    HYBRID_WRAP_TAG,
    HYBRID_WRAP_TAG,
    HYBRID_WRAP_TAG,
    HYBRID_WRAP_TAG,
  ])
  await refreshed(cluster, "1.2")
})

test("an owner-only device and a witness leave a hardened cluster's wraps hybrid", async () => {
  const cluster = await Scenario.loggedIn()

  await cluster.admit(0, "owner-only")
  await cluster.admit(0, "witness")
  await cluster.runFor(5_000)

  expect(algorithms(cluster)).toEqual([
    HYBRID_WRAP_TAG,
    HYBRID_WRAP_TAG,
    HYBRID_WRAP_TAG,
    HYBRID_WRAP_TAG,
  ])
  expect(cluster.status(0).withoutHybridKey).toBeUndefined()
})

test("a device that sleeps while the cluster is hardened is named, and its return brings hybrid wraps for all", async () => {
  const cluster = await Scenario.loggedIn({ hasAbsentFounder: true })
  cluster.member(2).sleep()
  await cluster.runFor(5_000)
  await harden(cluster)
  const asleep = { wraps: algorithms(cluster), names: cluster.status(0).withoutHybridKey }

  cluster.member(2).wake()
  await cluster.until("the wraps are hybrid", () => !algorithms(cluster).includes(1))

  expect(asleep).toEqual({ wraps: [1, 1, 1, 1, 1, 1], names: [cluster.member(2).id] })
  await refreshed(cluster, "1.3")
})

test("a member opens its hybrid wraps after a restart", async () => {
  const cluster = await Scenario.loggedIn()
  await refreshed(cluster, "1.2")
  for (const member of cluster.members) member.crash()

  for (const member of cluster.members) member.start()

  await cluster.until("all have the token", () => cluster.all("1.2"))
  expect(algorithms(cluster)).toEqual([HYBRID_WRAP_TAG, HYBRID_WRAP_TAG, HYBRID_WRAP_TAG])
})

test("a removed device gets none of the next token keys, whose wraps are hybrid", async () => {
  const cluster = await Scenario.loggedIn()
  const { id } = cluster.member(2)

  await cluster.finish(cluster.at(0).run("remove", { member: id, holderIsGone: false }))
  await cluster.runFor(5_000)

  expect(algorithms(cluster)).toEqual([HYBRID_WRAP_TAG, HYBRID_WRAP_TAG])
})

test("a hardened cluster that continues without its quorum has hybrid wraps, for those too that come back", async () => {
  const cluster = await Scenario.loggedIn()
  await refreshed(cluster, "1.2")
  for (const at of [1, 2]) cluster.member(at).crash()
  await cluster.runFor(5_000)

  await cluster.finish(cluster.at(0).recover(false))
  await cluster.until("it decides alone", () => cluster.status(0).role === "leader")
  const alone = algorithms(cluster)
  for (const at of [1, 2]) cluster.member(at).start()
  const isWhole = (): boolean => cluster.heads().length === 3 && cluster.all("1.2")
  await cluster.until("all have the token", isWhole, 120_000)
  await cluster.runFor(60_000)

  expect(alone).toEqual([HYBRID_WRAP_TAG])
  expect(algorithms(cluster)).toEqual([HYBRID_WRAP_TAG, HYBRID_WRAP_TAG, HYBRID_WRAP_TAG])
})

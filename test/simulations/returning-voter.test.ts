// A sole voter is its own quorum, so only its peers can tell it that its refresh token is spent.

import { expect, test } from "vitest"

import { ALL_ABSENCES, returningVoter } from "../../cluster/simulate/story/returning-voter.ts"
import { IGNORE_ALL, type WorldWatch } from "../../cluster/simulate/world/watch.ts"
import { seededRandom } from "../../src/core/base/random.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
const PLANS = ALL_ABSENCES.flatMap(
  (absence) =>
    [
      { absence, by: "takeover", refreshes: 1, delayMs: 2 },
      { absence, by: "eager", refreshes: 3, delayMs: 600 },
    ] as const,
)

test.each(PLANS)(
  "a sole voter replays no token after $absence ($by, $refreshes refreshes, $delayMs ms delay)",
  async (plan) => {
    await expect(returningVoter(seededRandom(1), plan)).resolves.toBeUndefined()
  },
)

test("a sole voter that was shown a newer pair waits for it, even after the peer has left", async () => {
  let hasShown = false
  const watch: WorldWatch = {
    ...IGNORE_ALL,
    message: (_from, _to, { type }) => void (hasShown ||= type === "show"),
  }
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1, watch })
  const { counts } = cluster.world.server
  const [voter, other] = [cluster.member(0), cluster.member(1)]
  voter.crash()
  await cluster.runFor(10_000)
  await cluster.at(1).takeOver(false)
  await cluster.until("the other device has refreshed", () => cluster.all("1.2"))
  voter.start()
  await cluster.until("the other device shows its pair", () => hasShown)
  // The message is on its way, and nothing follows it.
  other.sleep()
  await cluster.runFor(1_000)

  cluster.demand(0, true)
  await cluster.at(0).takeOver(false)
  await cluster.runFor(20 * MINUTE_MS)

  expect(counts.posts).toBe(1)
  expect(cluster.stages()).toEqual(["connecting spent_elsewhere"])
  other.wake()
  await cluster.until("both have its pair", () => cluster.all("1.2"), 2 * MINUTE_MS)
  expect(counts).toMatchObject({ sentTwice: 0, revoked: 0 })
})

test("a sole voter waits for an absent peer only before its first refresh after a start", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  for (const member of cluster.members) member.crash()
  cluster.member(0).start()
  await cluster.runFor(MINUTE_MS)

  cluster.demand(0, true)
  const firstMs = await cluster.until("it has refreshed", () => cluster.all("1.2"))
  cluster.demand(0, true)
  const secondMs = await cluster.until("it has refreshed again", () => cluster.all("1.3"))

  expect(firstMs).toBeGreaterThanOrEqual(1_000)
  expect(firstMs).toBeLessThan(1_500)
  expect(secondMs).toBeLessThan(500)
})

test("an eager member asks a peer that has no quorum either before it refreshes", async () => {
  const cluster = await Scenario.loggedIn({ members: 5, fallback: "eager", lifetimeSeconds: 3_600 })
  const { network, server } = cluster.world
  for (const at of [2, 3, 4]) cluster.member(at).crash()
  network.partition(cluster.members.map(({ id }) => [id]))
  cluster.demand(1, true)
  await cluster.until("one has refreshed", () => cluster.heads()[1] === "1.2", MINUTE_MS)
  network.heal()
  await cluster.runFor(MINUTE_MS)

  cluster.demand(0, true)

  await cluster.until("the other has its pair", () => cluster.all("1.2"))
  await cluster.runFor(MINUTE_MS)
  expect(server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

test.each(["keeps running", "restarts"])(
  "a sole voter waits for the open request of a connected peer that %s",
  async (peer) => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    const { server } = cluster.world
    cluster.member(0).crash()
    await cluster.runFor(20_000)
    cluster.world.setRoute({ slowMs: 15_000 })
    await cluster.finish(cluster.at(1).takeOver(false))
    await cluster.until("it is sent", () => server.counts.posts === 1)
    if (peer === "restarts") {
      cluster.member(1).crash()
      cluster.member(1).start()
    }

    cluster.member(0).start()
    await cluster.until("it has its token", () => cluster.at(0).token() !== null)
    cluster.demand(0, true)

    await cluster.until("both have the peer's pair", () => cluster.all("1.2"), 60_000)
    expect(server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  },
)

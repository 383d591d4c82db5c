// Messages that tell the server's time have waited for a member that slept.

import { expect, test } from "vitest"

import { IGNORE_ALL } from "../../cluster/simulate/world/watch.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000

test("a member that sleeps unnoticed does not keep the time of a message that waited for it", async () => {
  const sentAtMs: number[] = []
  const cluster: Scenario = new Scenario({
    clocks: Array.from({ length: 3 }, () => ({ skewMs: 0, drift: 0, countsSleep: true })),
    watch: { ...IGNORE_ALL, leaves: () => void sentAtMs.push(cluster.nowMs) },
  })
  for (const member of cluster.members) member.start()
  await cluster.runFor(MINUTE_MS)
  const sleeper = cluster.members.findIndex((_, at) => cluster.status(at).role === "follower")
  const other = (sleeper + 1) % 3
  cluster.member(sleeper).sleep()
  await cluster.login(other)
  await cluster.runFor(MINUTE_MS)
  cluster.member(sleeper).wake()
  await cluster.runFor(1_000)

  cluster.world.server.setFaults({ throttled: true, retryAfterSeconds: 50 })
  cluster.demand(sleeper, true)
  await cluster.runFor(1_000)
  cluster.demand(other, true)
  await cluster.until("the server is asked again", () => sentAtMs.length === 2, 2 * MINUTE_MS)

  const [first = 0, second = 0] = sentAtMs
  expect(second - first).toBeGreaterThan(48_000)
})

test.for(["never hears", "hears late"])(
  "a member that %s of its sleep does not serve a token by the time of an old message",
  async (when) => {
    const cluster = new Scenario({
      clocks: Array.from({ length: 3 }, () => ({ skewMs: 0, drift: 0, countsSleep: true })),
    })
    for (const member of cluster.members) member.start()
    await cluster.runFor(MINUTE_MS)
    const sleeper = cluster.members.findIndex((_, at) => cluster.status(at).role === "follower")
    const [first, second] = [(sleeper + 1) % 3, (sleeper + 2) % 3]
    cluster.member(sleeper).sleep()
    await cluster.login(first)
    await cluster.runFor(30_000)
    cluster.demand(second, true)
    await cluster.runFor(MINUTE_MS)

    cluster.member(sleeper).wake()
    if (when === "hears late") {
      await cluster.until("the time is set back", () => cluster.status(sleeper).clockOffsetMs! < 0)
      cluster.at(sleeper).resume()
    }
    await cluster.runFor(1_000)

    const errorMs = cluster.status(sleeper).expiresAt! - cluster.status(second).expiresAt!
    expect(Math.abs(errorMs)).toBeLessThan(3_000)
  },
)

test("a member stops asking two peers whose times differ", async () => {
  let surveys = 0
  const cluster = new Scenario({
    lifetimeSeconds: 200_000,
    clocks: [0.0025, -0.0025, 0].map((drift) => ({ skewMs: 0, drift, countsSleep: true })),
    watch: {
      ...IGNORE_ALL,
      message: (_from, _to, { type }) => void (surveys += Number(type === "survey")),
    },
  })
  for (const member of cluster.members) member.start()
  await cluster.runFor(MINUTE_MS)
  await cluster.login(0)
  for (const at of [0, 1]) {
    await cluster.runFor(2 * MINUTE_MS)
    cluster.demand(at, true)
  }
  await cluster.runFor(15 * MINUTE_MS)
  cluster.world.network.setFaults({ delayMs: [40, 44] })

  surveys = 0
  cluster.member(2).crash()
  await cluster.runFor(5_000)
  cluster.member(2).start()
  await cluster.runFor(MINUTE_MS)

  expect(surveys).toBeGreaterThan(0)
  expect(surveys).toBeLessThan(8)
})

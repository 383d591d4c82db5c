import { expect, test } from "vitest"

import { Outage } from "../../cluster/simulate/scenario/outages.ts"
import { beginDay, drawScenario } from "../../cluster/simulate/story/script.ts"
import { seededRandom } from "../../src/core/base/random.ts"

test("a pair without the lock doesn't count as committed because the log has its generation", async () => {
  const policy = { type: "grace", windowSeconds: 30, answers: "new" } as const
  const day = drawScenario(seededRandom(1), { policy, fallback: "eager", lifetimeSeconds: 3_600 })
  await beginDay(day, 1)
  const [voter, peer] = [day.withRole("voter"), day.withRole("learner")]
  const backup = peer.disk.image()
  day.world.network.partition([[voter.id], [peer.id]])
  for (const member of [voter, peer]) {
    day.use(member)
    await day.runFor(12_000)
  }
  expect(day.record.pairs.living()).toBe(day.world.server.currentOf(day.family))
  expect(day.world.server.counts.sentTwice).toBe(1)

  day.record.restore(peer, backup, "detected")

  expect(day.record.pairs.living()).toBeUndefined()
})

// Found by seed 917000090.
test("a pair counts as committed even if its only device has served it before the commit", async () => {
  const outage = await Outage.before({ devices: 2, storage: "two vote" })
  const { holder, home } = outage
  await outage.fetchAlone("lock")
  expect(home.record.pairs.newest).toMatchObject({ generation: 1 })

  home.world.storage?.unreachableFrom.clear()
  await outage.call(holder)
  await home.until("the log has the pair", () => home.state(holder).pair?.generation === 2, 600_000)
  await home.runFor(60_000)

  expect(home.record.pairs.newest).toMatchObject({ generation: 2 })
})

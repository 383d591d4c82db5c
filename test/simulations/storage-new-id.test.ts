// A device that was admitted again under a new ID, beside a storage witness (invariant 15).

import { expect, test } from "vitest"

import { link } from "../../cluster/simulate/story/link.ts"
import { seededRandom } from "../../src/core/base/random.ts"
import { Apart } from "./storage-household.ts"

/** The desk admits the restored laptop again. They part before the laptop has got any log. */
async function readmitted() {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  await apart.visits(desk, laptop)
  const backup = laptop.member.disk.image()
  await apart.visits(laptop, desk)
  const [original, oldId] = [laptop.member.disk.image(), laptop.member.id]
  laptop.member.restore(backup)
  await apart.visits(laptop)
  await apart.open(desk)
  laptop.place = desk.place
  await apart.on(laptop)
  await home.until("the laptop has a new ID", () => laptop.member.id !== oldId, 120_000)
  apart.off(laptop)
  await home.runFor(60_000)
  apart.part()
  return { apart, original }
}

test("a computer that links again refreshes alone, although the storage's snapshot has its earlier ID", async () => {
  const trouble = "the newcomer is killed and its ticket is lost"

  const result = await link(seededRandom(1), { trouble, step: 12, callMs: 1_000, confirms: false })

  expect(result.tickets).toBe(2)
})

test("so does a restored one", async () => {
  const { apart } = await readmitted()
  const { desk, laptop } = apart

  expect(await apart.visits(laptop, desk, laptop)).toEqual([true, true, true])
  expect(apart.harm).toEqual([])
})

test("a copy that still has the earlier ID gets no quorum from the storage", async () => {
  const { apart, original } = await readmitted()
  const { desk, home, laptop } = apart
  const { refreshes } = home.world.server.counts
  laptop.member.restore(original)

  expect(await apart.visits(laptop)).toEqual([false])
  expect(home.world.server.counts.refreshes).toBe(refreshes)
  expect(await apart.visits(desk)).toEqual([true])
  expect(apart.harm).toEqual([])
})

test("a device that was removed after its new admission gets none either", async () => {
  const { apart } = await readmitted()
  const { desk, home, laptop } = apart
  await apart.open(desk)
  await apart.run(desk, "remove", { member: laptop.member.id, holderIsGone: false })
  await home.runFor(60_000)
  apart.off(desk)
  const { refreshes } = home.world.server.counts

  expect(await apart.visits(laptop)).toEqual([false])
  expect(home.world.server.counts.refreshes).toBe(refreshes)
  expect(await apart.visits(desk)).toEqual([true])
  expect(apart.harm).toEqual([])
})

// Compares what the status says about closing this device with what then happens. The members and
// the handover are real, and their world is simulated.

import { expect, test } from "vitest"

import { randomIntBelow, seededRandom } from "../../src/core/base/random.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

/** The wall-clock time at the simulation's time 0. */
const EPOCH_MS = 1_800_000_000_000

async function closeLid(cluster: Scenario, at: number): Promise<void> {
  await cluster.finish(cluster.at(at).suspend())
  cluster.member(at).sleep()
}

/** Returns true if a caller of this member gets a new token. */
async function refreshes(cluster: Scenario, at: number): Promise<boolean> {
  const before = cluster.at(at).token()?.generation ?? 0
  cluster.demand(at)
  return cluster
    .until("there is a newer token", () => (cluster.at(at).token()?.generation ?? 0) > before)
    .then(
      () => true,
      () => false,
    )
}

test("a laptop that alone votes reports that the other device carries on once it has run for ten seconds, and it does", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  const early = cluster.status(0).ifClosed
  const fromMs = (early?.from ?? 0) - EPOCH_MS

  expect(early).toMatchObject({ successors: [], cause: "command" })
  expect(fromMs).toBeGreaterThan(cluster.nowMs)
  await cluster.runFor(fromMs - cluster.nowMs + 1)
  expect(cluster.status(0).ifClosed).toEqual({
    successors: [cluster.member(1).id],
    cause: null,
    from: null,
  })
  await closeLid(cluster, 0)

  expect(await refreshes(cluster, 1)).toBe(true)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

test("of two devices the one that votes must not just vanish, and of three none is irreplaceable", async () => {
  const two = await Scenario.loggedIn({ members: 1, learners: 1 })
  const three = await Scenario.loggedIn()

  const { id } = two.member(0)
  expect([0, 1].map((at) => two.status(at).irreplaceable)).toEqual([[id], [id]])
  expect([0, 1, 2].map((at) => three.status(at).irreplaceable)).toEqual([[], [], []])
  two.member(0).crash()
  await two.runFor(1_000)
  expect(await refreshes(two, 1)).toBe(false)
})

test("a device with only a witness beside it reports that no device would carry on", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.admit(0, "witness")
  await cluster.runFor(15_000)

  expect(cluster.status(0).ifClosed).toMatchObject({ successors: [], cause: "reader" })
  expect(cluster.status(1).ifClosed).toMatchObject({ successors: [cluster.member(0).id] })
})

/**
 * Some devices are away, some only run a command, and some have just started. Then one of them
 * closes.
 */
test.each(Array.from({ length: 30 }, (_, seed) => seed))(
  "what a device promises for its closing comes true in the situation %i",
  async (seed) => {
    const random = seededRandom(seed)
    const upTo = (max: number): number => randomIntBelow(random, max + 1)
    const cluster = await Scenario.loggedIn({
      members: [1, 3][upTo(1)] ?? 1,
      learners: upTo(2),
      real: false,
    })
    await cluster.runFor(upTo(20_000))
    for (const member of cluster.members.slice(1)) {
      const lot = upTo(5)
      if (lot > 1) continue
      member.crash()
      if (lot === 1) member.start(true)
    }
    await cluster.runFor(5_000 + upTo(10_000))
    const able = cluster.members.flatMap(({ coordinator }, at) => (coordinator === null ? [] : at))
    const closing = able[upTo(able.length - 1)] ?? 0
    const { ifClosed } = cluster.status(closing)
    await closeLid(cluster, closing)

    const others = able.filter((at) => at !== closing)
    const successors = others.filter((at) => ifClosed?.successors.includes(cluster.member(at).id))
    expect(successors).toHaveLength(ifClosed?.successors.length ?? -1)
    for (const at of successors) expect(await refreshes(cluster, at)).toBe(true)
    if (successors.length > 0 || ifClosed?.cause === "command") return
    for (const at of others) expect(await refreshes(cluster, at)).toBe(false)
  },
)

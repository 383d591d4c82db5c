// What users do with their second and third device from the first minute on: they close it, or it
// dies. The tests are simulated, so that every order and moment can be tried.

import { expect, test } from "vitest"

import {
  randomIntBelow,
  randomBetween,
  type Random,
  seededRandom,
} from "../../src/core/base/random.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"
import { NO_SUBSCRIBER } from "../helpers/without-timers.ts"

const MINUTE_MS = 60_000
/** A caller must get its token within this time. */
const SOON_MS = 2_000

/** A login on one device, which lets the others join one after another. */
async function joined(devices: number, options: ScenarioOptions = {}): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({
    members: 1,
    lifetimeSeconds: 36_000,
    real: false,
    ...options,
  })
  for (let at = 1; at < devices; at += 1) {
    await cluster.admit(0)
    await cluster.until("it has the token", () => cluster.all("1.1"))
  }
  await cluster.runFor(MINUTE_MS)
  return cluster
}

/** The user either quits the program or closes the lid. */
async function close(cluster: Scenario, at: number, random: Random): Promise<void> {
  const member = cluster.member(at)
  if (random() < 0.5) {
    await cluster.at(at).close()
    return member.crash()
  }
  await cluster.at(at).suspend()
  member.sleep()
}

function open(cluster: Scenario, at: number): void {
  const member = cluster.member(at)
  if (member.asleep) member.wake()
  else member.start()
}

/** @returns how long the caller waited for a new token, in ms. */
async function refresh(cluster: Scenario, at: number): Promise<number> {
  const one = cluster.at(at)
  const before = one.token()?.generation ?? 0
  cluster.demand(at, true)
  return cluster.until("it has a newer token", () => (one.token()?.generation ?? 0) > before)
}

test.each([
  [0, 1, 2],
  [1, 2, 0],
  [2, 0, 1],
])(
  "if device %i of three is killed a minute after the third one joined, the others can refresh within 2 s",
  async (killed, one, other) => {
    const cluster = await joined(3)
    cluster.member(killed).crash()

    expect(await refresh(cluster, one)).toBeLessThan(SOON_MS)
    expect(await refresh(cluster, other)).toBeLessThan(SOON_MS)
  },
)

test("if the device without a vote is killed, the other of two devices can refresh", async () => {
  const cluster = await joined(2)
  expect(cluster.status(0).members.map(({ role }) => role)).toEqual(["voter", "learner"])

  cluster.member(1).crash()

  expect(await refresh(cluster, 0)).toBeLessThan(SOON_MS)
})

// For each seed this happens six times: all devices but one are closed, in any order and some at
// the same time. Then some of the others are opened again.
test("the last open device has a quorum, in whatever order and at whatever moment after the first minute the others are closed", async () => {
  for (let seed = 1; seed <= 25; seed += 1) {
    const random = seededRandom(seed)
    const cluster = await joined(2 + randomIntBelow(random, 3))
    for (let round = 0; round < 6; round += 1) {
      const [last = 0, ...others] = cluster.members
        .filter(({ coordinator }) => coordinator !== null)
        .map(({ at }) => at)
        .toSorted(() => random() - 0.5)
      const closing: Promise<void>[] = []
      for (const at of others) {
        if (random() < 0.3) continue
        closing.push(close(cluster, at, random))
        await cluster.runFor(randomBetween(random, 0, random() < 0.6 ? 250 : 20_000))
      }
      await cluster.finish(Promise.all(closing))

      expect(await refresh(cluster, last), `seed ${seed}, round ${round}`).toBeLessThan(SOON_MS)

      for (const { at } of cluster.members) if (random() < 0.7) open(cluster, at)
      await cluster.runFor(randomBetween(random, MINUTE_MS / 4, MINUTE_MS))
    }
    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  }
})

test("if two of three devices are closed within a quarter of a second over a slow connection, the last one has a quorum", async () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const random = seededRandom(seed)
    const cluster = await joined(3)
    cluster.world.network.setFaults({ delayMs: [50, 150] })
    const [last = 0, ...others] = [0, 1, 2].toSorted(() => random() - 0.5)
    const closing: Promise<void>[] = []
    for (const at of others) {
      closing.push(close(cluster, at, random))
      await cluster.runFor(randomBetween(random, 0, 250))
    }
    await cluster.finish(Promise.all(closing))

    await refresh(cluster, last)
    expect(cluster.status(last), `seed ${seed}`).toMatchObject({ generation: 2, quorum: true })
  }
})

test("a cluster of three devices is silent once all of them may vote", async () => {
  const cluster = await joined(3, NO_SUBSCRIBER)

  expect(cluster.status(0).members.map(({ role }) => role)).toEqual(["voter", "voter", "voter"])
  expect(cluster.world.scheduler.nextAtMs()).toBeNull()
})

/**
 * Bad days of users with two or three devices. One device is given up as lost and comes back, is
 * restored from a backup, or is stolen, or all devices get new addresses. Each day has a small
 * world of its own. At the end, the login must work on every device that should have it, and only
 * the user may have ended it.
 */

import { randomIntBelow, randomBetween } from "../../../src/core/base/random.ts"
import { pick } from "../world/pick.ts"
import { MINUTE_MS, REFRESHED_MS, type Scenario } from "../scenario/scenario.ts"
import { beginDay, drawScenario, endsWell, FOUND_MS } from "./script.ts"
import type { SideStory } from "./side-story.ts"

export const BAD_DAYS: Readonly<Record<string, SideStory>> = {
  writtenOff: (random, observer) => writtenOff(drawScenario(random, { observer })),
  restored: (random, observer) => restored(drawScenario(random, { observer })),
  moved: (random, observer) => moved(drawScenario(random, { observer })),
  stolen: (random, observer) => stolen(drawScenario(random, { observer })),
}

/**
 * The only voter is lost. The user continues without it and logs in again. Then the lost device
 * starts again while all others are off.
 */
async function writtenOff(day: Scenario): Promise<void> {
  await beginDay(day, 1 + randomIntBelow(day.random, 2))
  const [lost, ...others] = day.world.members
  const survivor = pick(day.random, others)
  lost?.crashMachine()
  await day.runFor(randomBetween(day.random, 1_000, 2 * MINUTE_MS))
  await day.recover(survivor, true)
  day.use(survivor)
  await day.runFor(randomBetween(day.random, 0, MINUTE_MS))
  await day.login(survivor)
  for (const one of others) one.crashMachine()
  lost?.start()
  if (lost !== undefined) await day.until("it has a token", () => day.at(lost).token() !== null)
  if (lost !== undefined) day.use(lost)
  await day.runFor(randomBetween(day.random, 1_000, 5 * MINUTE_MS))
  await endsWell(day, day.world.members)
}

/**
 * The first device is restored to the time when it was the only one. Later it is the only one
 * again, and the same backup comes back.
 */
async function restored(day: Scenario): Promise<void> {
  await beginDay(day, 0)
  const [laptop] = day.world.members
  if (laptop === undefined) return
  const backup = laptop.disk.image()
  const others = [await day.join(laptop)]
  if (day.random() < 0.3) others.push(await day.join(laptop))
  await day.runFor(randomBetween(day.random, 1_000, 15 * MINUTE_MS))
  day.use(laptop)
  await day.runFor(REFRESHED_MS)
  day.record.restore(laptop, backup, "detected")
  laptop.start()
  day.use(laptop)
  await day.runFor(FOUND_MS)
  const desk = pick(day.random, others)
  if (!day.at(desk).status().quorum) await day.recover(desk, false)
  await endsWell(day, day.world.members)
  for (const one of others) {
    await day.remove(laptop, one)
    // If the removed device has the only vote, it hands that over after the command has returned.
    await day.runFor(1_000)
    one.crashMachine()
  }
  day.use(laptop)
  await day.runFor(REFRESHED_MS)
  day.record.restore(laptop, backup, "detected")
  laptop.start()
  day.use(laptop)
  await day.runFor(FOUND_MS)
  day.mustHaveLogin()
  await day.login(laptop)
  await endsWell(day, [laptop])
}

/** The devices can't find each other for hours, until the network connects them again. */
async function moved(day: Scenario): Promise<void> {
  await beginDay(day, 1 + randomIntBelow(day.random, 2))
  const { members, network } = day.world
  network.partition(members.map(({ id }) => [id]))
  for (let hours = randomIntBelow(day.random, 4); hours >= 0; hours -= 1) {
    for (const member of members) day.use(member)
    await day.runFor(randomBetween(day.random, MINUTE_MS, 60 * MINUTE_MS))
  }
  network.heal()
  await endsWell(day, members)
}

/**
 * The only voter is stolen. The thief may go on using it, without a connection to the other
 * devices.
 */
async function stolen(day: Scenario): Promise<void> {
  await beginDay(day, 1 + randomIntBelow(day.random, 2))
  const [thief, ...own] = day.world.members
  if (thief === undefined) return
  const isUsed = day.random() < 0.5
  if (isUsed) day.world.network.partition([[thief.id], own.map(({ id }) => id)])
  else thief.crashMachine()
  await day.runFor(randomBetween(day.random, 1_000, MINUTE_MS))
  const owner = pick(day.random, own)
  await day.revoke(owner)
  await day.recover(owner, true)
  await day.remove(owner, thief)
  if (isUsed) day.use(thief)
  await day.login(owner)
  await day.runFor(randomBetween(day.random, 1_000, MINUTE_MS))
  day.world.network.heal()
  thief.start()
  await endsWell(day, own)
  const token = thief.coordinator?.token()
  if (token != null && token.epoch >= day.status(owner).epoch)
    throw new Error("the thief has a token of the new login")
}

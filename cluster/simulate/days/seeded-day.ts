/** A long day that a seed draws: the devices, the server's habits and the steps. */

import { type Random, seededRandom } from "../../../src/core/base/random.ts"
import { pick } from "../world/pick.ts"
import { ACTS, EVENTS } from "./day-steps.ts"
import type { Day } from "./live-day.ts"

const STEPS = 20
const HOUSEHOLDS: readonly Day[] = [[], [], ["three computers"], ["three computers", "no storage"]]
const HABITS = ["one grant", "revokes previous", "revokes families"]
const HEADS: readonly Day[] = [[], [], ["HEAD works"], ["HEAD fails"]]
/** Little is owed while there is no login or no quorum. */
const REPAIRS = ["follows the advice", "follows the advice", "logs in", "comes home"]
/** Little can follow these, so they come only among the last steps. */
const FINAL = { steps: /leaves|removes|risk/, last: 4 }

export function seededDay(seed: number): Day {
  const random = seededRandom(seed)
  const household = pick(random, HOUSEHOLDS)
  const habits = HABITS.filter(() => random() < 0.5)
  const names = household.length === 0 ? ["m0", "m1"] : ["m0", "m1", "m2"]
  const steps: string[] = []
  while (steps.length < STEPS) {
    const step = drawStep(random, names)
    if (steps.length >= STEPS - FINAL.last || !FINAL.steps.test(step)) steps.push(step)
  }
  const speed = random() < 0.5 ? ["fast storage"] : []
  const policy = random() < 0.7 ? ["undeclared policy"] : []
  const clocks = random() < 0.5 ? ["clocks count sleep"] : []
  const settings = [...household, ...speed, ...policy, ...clocks, ...habits, ...pick(random, HEADS)]
  return [`seed ${seed}`, ...settings, ...steps]
}

function drawStep(random: Random, names: readonly string[]): string {
  if (random() < 0.2)
    return pick(random, [...EVENTS.basic, ...EVENTS.further, "the storage is back"])
  const { basic, episodes, further, rare, refreshes, revocations } = ACTS
  const failures = random() < 0.8 ? refreshes : revocations
  const seldom = [...rare, ...episodes]
  const acts = pick(random, [basic, basic, further, further, REPAIRS, REPAIRS, seldom, failures])
  return `${pick(random, names)} ${pick(random, acts)}`
}

/**
 * `ahead`: would it pay off if quorate learnt when a login is used, and refreshed it shortly before
 * that? Runs such a schedule and the fixed one (src/core/refresh/planner/schedule.ts) on invented
 * weeks of four kinds of people, in virtual time.
 */

import { between, type Random, seededRandom } from "../src/core/base/random.ts"
import { type Line, print } from "./table.ts"

const DAY = 1_440
const WEEK = 7 * DAY
const WEEKS = 20
const PEOPLE = 4
/** The life of an access token in minutes. All times in this file are minutes. */
const LIFE = 60

interface Outcome {
  /** How many uses found no valid token and had to wait for a refresh. */
  readonly waits: number
  readonly refreshes: number
}

/** Random times of use between `from` and `to`, which are `mean` minutes apart on average. */
function uses(random: Random, from: number, to: number, mean: number): readonly number[] {
  const found: number[] = []
  const next = (at: number): number => at - mean * Math.log(1 - random())
  for (let at = next(from); at < to; at = next(at)) found.push(at)
  return found
}

type Week = (random: Random, week: number) => readonly number[]

const days = (count: number): readonly number[] => Array.from({ length: count }, (_, day) => day)

const KINDS: Readonly<Record<string, Week>> = {
  "office hours": (random) =>
    days(5).flatMap((day) => {
      const noon = day * DAY + 735 + between(random, -20, 20)
      const [from, to] = [
        day * DAY + between(random, 490, 560),
        day * DAY + between(random, 1_005, 1_095),
      ]
      return [
        ...uses(random, from, noon, 9),
        ...uses(random, noon + between(random, 40, 70), to, 9),
      ]
    }),
  "scripts, four times a day and in bursts": (random) =>
    days(7).flatMap((day) => {
      const burst = day * DAY + between(random, 0, DAY - 30)
      const fixed = [120, 480, 840, 1_200].map((at) => day * DAY + at + between(random, 0, 2))
      return [...fixed, ...uses(random, burst, burst + 25, 2)]
    }),
  "shifts that change each week": (random, week) =>
    days(5).flatMap((day) => {
      const from = day * DAY + [360, 840, 1_320][week % 3]! + between(random, -10, 10)
      return uses(random, from, from + 480, 14)
    }),
  "a laptop that travels": (random, week) =>
    days(6).flatMap((day) => {
      const zone = Math.round(between(seededRandom(week >> 1), -7, 7)) * 60
      const from = day * DAY + 540 + zone + between(random, -60, 60)
      return random() < 0.15 ? [] : uses(random, from, from + 540, 20)
    }),
}

/**
 * The fixed schedule: when 60 to 75 % of a token's life is over, it is refreshed if anybody has
 * used it.
 */
function fixedSchedule(used: readonly number[], random: Random): Outcome {
  let [waits, refreshes, endsAt, dueAt, isUsed] = [0, 0, -1, Infinity, false]
  const refresh = (at: number): void => {
    refreshes += 1
    ;[endsAt, dueAt, isUsed] = [at + LIFE, at + LIFE * between(random, 0.6, 0.75), false]
  }
  for (const at of used) {
    while (isUsed && dueAt <= at) refresh(dueAt)
    if (at >= endsAt) {
      waits += 1
      refresh(at)
    }
    isUsed = true
  }
  return { waits, refreshes }
}

const SLOT = 30
const SLOTS = WEEK / SLOT
/**
 * How likely a use must be before a token is fetched ahead of it. This setting and the next three
 * are the best of some forty combinations that were tried.
 */
const LIKELY = 0.6
const KEPT = 0.7
const OF_DAY = 0.35
const IDLE = 12

/**
 * What is remembered of a login's use, in 384 numbers: how often it was used in each half hour of
 * the week, and in each half hour of the day.
 */
class Habits {
  readonly #week = new Float64Array(SLOTS)
  readonly #day = new Float64Array(DAY / SLOT)
  #isUsed = false

  use(): void {
    this.#isUsed = true
  }

  /** Called at `at`, when a slot of half an hour has ended. */
  learn(at: number): void {
    const slot = (at / SLOT + SLOTS - 1) % SLOTS
    const seen = this.#isUsed ? 1 : 0
    const of = slot % this.#day.length
    this.#week[slot] = KEPT * this.#week[slot]! + (1 - KEPT) * seen
    this.#day[of] = 0.8 * this.#day[of]! + 0.2 * seen
    this.#isUsed = false
  }

  /** How likely it is that a token that is fetched at `at` will be used. */
  promise(at: number): number {
    let unlikely = 1
    for (let time = at + 1; time < at + LIFE - SLOT / 2; time += SLOT) {
      const slot = Math.floor(time / SLOT) % SLOTS
      const likely = (1 - OF_DAY) * this.#week[slot]! + OF_DAY * this.#day[slot % this.#day.length]!
      unlikely *= 1 - likely
    }
    return 1 - unlikely
  }
}

/**
 * The learnt schedule: refreshes while a login is in use, and shortly before the next time when it
 * probably will be.
 */
function learntSchedule(used: readonly number[], random: Random): Outcome {
  const habits = new Habits()
  let [waits, refreshes, endsAt, dueAt, isUsed, lastAt, next] = [
    0,
    0,
    -1,
    Infinity,
    false,
    -Infinity,
    0,
  ]
  const refresh = (at: number): void => {
    refreshes += 1
    ;[endsAt, dueAt, isUsed] = [at + LIFE, at + LIFE * between(random, 0.6, 0.75), false]
  }
  for (let at = 0; next < used.length; at += 1) {
    if (at % SLOT === 0) habits.learn(at)
    const isBusy = isUsed && at >= dueAt && at < endsAt && at - lastAt < IDLE
    if (isBusy || (at >= endsAt - 1 && habits.promise(at) > LIKELY)) refresh(at)
    for (; used[next]! < at + 1; next += 1) {
      lastAt = used[next]!
      if (lastAt >= endsAt) {
        waits += 1
        refresh(lastAt)
      }
      isUsed = true
      habits.use()
    }
  }
  return { waits, refreshes }
}

export function measureEarlyRefreshes(): readonly Line[] {
  print(
    `Refreshes ahead of need, learnt, against the fixed schedule: ${WEEKS} weeks of ${PEOPLE} people each`,
  )
  return Object.entries(KINDS).map(([name, week]) => {
    const sum = { fixed: { waits: 0, refreshes: 0 }, learnt: { waits: 0, refreshes: 0 } }
    for (let seed = 1; seed <= PEOPLE; seed += 1) {
      const random = seededRandom(seed)
      const all = Array.from({ length: WEEKS }, (_, at) =>
        week(random, at).map((time) => time + at * WEEK),
      )
      const used = all.flat().toSorted((a, b) => a - b)
      for (const [how, schedule] of [
        ["fixed", fixedSchedule],
        ["learnt", learntSchedule],
      ] as const) {
        const { refreshes, waits } = schedule(used, random)
        sum[how].waits += waits
        sum[how].refreshes += refreshes
      }
    }
    const { fixed, learnt } = sum
    const waits = `${learnt.waits} uses waited instead of ${fixed.waits} (${(learnt.waits / fixed.waits).toFixed(2)})`
    const made = `${learnt.refreshes} refreshes instead of ${fixed.refreshes} (${(learnt.refreshes / fixed.refreshes).toFixed(2)})`
    print(`  ${name}: ${waits}, ${made}`)
    return {
      measured: `refreshes ahead of need, ${name}`,
      result: `${learnt.waits} uses waited, ${learnt.refreshes} refreshes`,
      beside: { "The fixed schedule": `${fixed.waits} waited, ${fixed.refreshes} refreshes` },
    }
  })
}

/**
 * Tries every short day of two computers that share a storage witness and never meet.
 *
 * The search is breadth-first, like that of a model checker. Every step is tried after each
 * situation, but of the days that end in the same situation, only the first goes on. Two situations
 * are the same if they look alike from outside, also with the two computers exchanged.
 */

import { count, type Counts } from "../story/tally.ts"
import type { ServerHabits } from "../world/server.ts"
import { SHORT_DAY_STEPS, takeStep, type Verdict } from "./day-steps.ts"
import { OrdinaryDay } from "./ordinary-day.ts"

export type ServerName = "several grants" | "one grant"

/** Between them, each habit occurs both ways. The seeds have the other combinations. */
const SERVERS: Readonly<Record<ServerName, ServerHabits>> = {
  "several grants": { hasOneGrant: false, revokesPrevious: true, revokesFamily: false },
  "one grant": { hasOneGrant: true, revokesPrevious: false, revokesFamily: true },
}

export const SERVER_NAMES: readonly ServerName[] = Object.keys(SERVERS) as ServerName[]

export interface ShortDay {
  readonly server: ServerName
  readonly steps: readonly string[]
  /** True to go on with {@link OrdinaryDay.end}. */
  readonly hasEnd: boolean
}

export interface Lived extends Verdict {
  /** The situation after the steps. */
  readonly situation: string
}

export async function liveShortDay(
  { hasEnd, server, steps }: ShortDay,
  note?: (line: string) => void,
): Promise<Lived> {
  const day = await OrdinaryDay.begin({ devices: 2, habits: SERVERS[server], seed: 1 })
  try {
    for (const step of steps) {
      await takeStep(day, step)
      note?.(`${step}: ${day.situation()}`)
    }
    const situation = day.situation()
    if (hasEnd) await day.end()
    return { violation: day.violation, counts: day.counts, situation }
  } catch (error) {
    return { violation: String(error), counts: day.counts, situation: "" }
  }
}

export interface Search {
  readonly server: ServerName
  readonly depth: number
  /** Runs a day, perhaps on another thread. @defaultValue {@link liveShortDay} */
  readonly live?: (day: ShortDay) => Promise<Lived>
  /** Called with each broken rule and its steps. No day goes on after one. */
  readonly failed: (violation: string, steps: readonly string[]) => void
  readonly progress?: (length: number, counts: Readonly<Counts>) => void
}

/** @returns the numbers of days and situations, and the sums of what the days have counted. */
export async function searchShortDays(search: Search): Promise<Readonly<Counts>> {
  const { depth, failed, live = liveShortDay, progress, server } = search
  const totals: Counts = {}
  const seen = new Set<string>()

  /** Returns the days that broke no rule. */
  const liveAll = async (days: readonly (readonly string[])[], hasEnd: boolean) => {
    const results = await Promise.all(
      days.map(async (steps) => {
        const { counts, situation, violation } = await live({ server, steps, hasEnd })
        if (hasEnd) for (const [name, sum] of Object.entries(counts)) count(totals, name, sum)
        if (violation !== null) failed(violation, steps)
        return { situation, steps, violation }
      }),
    )
    return results.filter(({ violation }) => violation === null)
  }

  let days: readonly (readonly string[])[] = [[]]
  for (let length = 0; length <= depth; length += 1) {
    // Most days have the greatest length. Of these, only one for each situation gets an end.
    const lived = await liveAll(days, length < depth)
    const novel = lived
      .filter(({ situation }) => !seen.has(situation) && seen.add(situation))
      .map(({ steps }) => steps)
    if (length === depth) await liveAll(novel, true)
    count(totals, "days", days.length)
    count(totals, "situations", novel.length)
    progress?.(length, totals)
    days = novel.flatMap((steps) => stepsAfter(steps, server).map((step) => [...steps, step]))
  }
  return totals
}

/**
 * The storage can't be back before it has failed. No situation shows that m0 leads at first, so the
 * two servers have opposite orders, and go on with opposite ones of two mirrored days.
 */
function stepsAfter(steps: readonly string[], server: ServerName): readonly string[] {
  const hasFailed = steps.includes("the storage fails")
  const next = SHORT_DAY_STEPS.filter((step) => hasFailed || step !== "the storage is back")
  return server === "one grant" ? next.toReversed() : next
}

/**
 * Runs a day from its description: the settings that differ from the default, and then the steps.
 * By default, two computers share a storage witness and never meet, and the application declares
 * the policy `strict`.
 */

import type { Counts } from "../story/tally.ts"
import { endDay, takeStep } from "./day-steps.ts"
import { type DayOptions, OrdinaryDay } from "./ordinary-day.ts"

export type Day = readonly string[]

/** The last five are habits of the server. */
const SETTING =
  /^(seed \d+|three computers|no storage|fast storage|undeclared policy|clocks count sleep|one grant|revokes previous|revokes families|HEAD works|HEAD fails)$/

export interface Verdict {
  /** The worst finding (`grades.ts`), with the command that repeats it. Null if there is none. */
  readonly violation: string | null
  readonly counts: Readonly<Counts>
}

function optionsOf(day: Day): DayOptions {
  return {
    devices: day.includes("three computers") ? 3 : 2,
    hasStorage: !day.includes("no storage"),
    storageSpeed: day.includes("fast storage") ? "fast" : "slow",
    habits: {
      hasOneGrant: day.includes("one grant"),
      revokesPrevious: day.includes("revokes previous"),
      revokesFamily: day.includes("revokes families"),
      head: (["works", "fails"] as const).find((habit) => day.includes(`HEAD ${habit}`)),
    },
    countsSleep: day.includes("clocks count sleep"),
    declaresStrict: !day.includes("undeclared policy"),
    seed: Number(day.find((word) => word.startsWith("seed "))?.slice("seed ".length) ?? 1),
  }
}

/** A day that can go on. It remembers its description, and takes an exception for a violation. */
export class DayInProgress {
  readonly day: OrdinaryDay
  readonly words: string[]

  private constructor(day: OrdinaryDay, settings: string[]) {
    this.day = day
    this.words = settings
  }

  static async after(words: Day, print?: (line: string) => void): Promise<DayInProgress> {
    const day = await OrdinaryDay.begin(optionsOf(words))
    day.note = print && ((line) => print(`${(day.home.nowMs / 1_000).toFixed(1)} ${line}`))
    const begun = new DayInProgress(
      day,
      words.filter((word) => SETTING.test(word)),
    )
    for (const word of words) if (!SETTING.test(word)) await begun.take(word)
    return begun
  }

  async take(step: string): Promise<void> {
    if (this.day.isOver) return
    this.words.push(step)
    await takeStep(this.day, step).catch(this.#broke)
  }

  async end(): Promise<void> {
    await endDay(this.day, optionsOf(this.words).storageSpeed).catch(this.#broke)
  }

  readonly #broke = (error: unknown): Promise<void> =>
    this.day.endWith(
      async () => `day has thrown ${error instanceof Error ? error.stack : String(error)}`,
    )

  get verdict(): Verdict {
    const { counts, violation } = this.day
    const replay = `npm run simulate -- --day "${this.words.join(", ")}"`
    return { violation: violation && `${violation}: ${replay}`, counts }
  }
}

export async function liveDay(words: Day, print?: (line: string) => void): Promise<Verdict> {
  const begun = await DayInProgress.after(words, print)
  await begun.end()
  return begun.verdict
}

/** Searches the life cycle: every short sequence, and seeded longer ones that shrink to their cause. */

import { shrink } from "../shrink.ts"
import { seededSequence, type Sequence, stepsAfter } from "./sequences.ts"
import type { Threads } from "./threads.ts"

export class LifeCycleSearch {
  /** How many sequences were tried, without the runs that shrink one. */
  sequences = 0
  /** Each with the command that repeats it. */
  readonly failures: string[] = []
  readonly #threads: Threads
  readonly #failed: (failure: string) => void

  constructor(threads: Threads, failed: (failure: string) => void = () => {}) {
    this.#threads = threads
    this.#failed = failed
  }

  /** @returns the situation after each sequence. */
  tryAll(sequences: readonly Sequence[]): Promise<readonly (string | null)[]> {
    this.sequences += sequences.length
    return Promise.all(
      sequences.map(async (words) => {
        const { situation, violation } = await this.#threads.live(words)
        if (violation !== null) this.#report(violation, words)
        return situation
      }),
    )
  }

  /** Of the sequences that look alike from outside, only the first goes on. */
  async tryShort(start: Sequence, steps: number): Promise<void> {
    const seen = new Set<string | null>([null])
    let level = [start]
    for (let length = 0; length <= steps; length += 1) {
      const situations = await this.tryAll(level)
      level = level
        .filter((_, at) => seen.size < seen.add(situations[at] ?? null).size)
        .flatMap((words) => stepsAfter(words).map((step) => [...words, step]))
    }
  }

  async trySeed(seed: number): Promise<void> {
    const words = seededSequence(seed)
    const run = async (only: readonly number[]) => {
      const steps = only.map((number) => ({ number, what: words[number] as string }))
      const { violation } = await this.#threads.live(steps.map(({ what }) => what))
      // `shrink` tells findings apart by their text up to the first colon.
      return { steps, violation, violations: [violation?.replace(":", "") ?? ""] }
    }
    this.sequences += 1
    const whole = await run([...words.keys()])
    if (whole.violation === null) return
    const { steps, violation } = await shrink(whole, run)
    this.#report(
      violation ?? "",
      steps.map(({ what }) => what),
    )
  }

  #report(violation: string, words: Sequence): void {
    const failure = `${violation}: npm run simulate -- --life-cycle "${words.join(", ")}"`
    this.failures.push(failure)
    this.#failed(failure)
  }
}

/** `npm run simulate -- --life-cycles N`, `--life-seeds N` and `--life-cycle "A, B"`. */

import { LifeCycleSearch } from "./search.ts"
import { KILLS, type Sequence, STARTS } from "./sequences.ts"
import { Threads } from "./threads.ts"

export interface LifeCycleOptions {
  /** The length of the short sequences. 0 tries none. */
  readonly steps: number
  readonly seeds: readonly number[]
  readonly workers: number
  readonly print: (line: string) => void
}

/** Prints each failure, and the totals. @returns true if there is none. */
export async function reportLifeCycles(options: LifeCycleOptions): Promise<boolean> {
  const { print, seeds, steps, workers } = options
  await using threads = new Threads(workers)
  const search = new LifeCycleSearch(threads, (failure) => print(`failed: ${failure}`))
  if (steps > 0) {
    await search.tryAll(KILLS)
    for (const start of STARTS) {
      await search.tryShort(start, steps)
      print(`${search.sequences} sequences, up to those after "${start.join(", ")}"`)
    }
  }
  const left = seeds.values()
  const trySeeds = async (): Promise<void> => {
    for (const seed of left) await search.trySeed(seed)
  }
  await Promise.all(Array.from({ length: workers }, trySeeds))
  const { length } = search.failures
  print(`${search.sequences} sequences: ${length === 0 ? "no violation" : `${length} failures`}`)
  return length === 0
}

/** Prints the trace. @returns true if no rule is broken. */
export async function replayLifeCycle(
  words: Sequence,
  print: (line: string) => void,
): Promise<boolean> {
  await using threads = new Threads(1)
  const { trace, violation } = await threads.live(words, true)
  print([...trace, violation ?? "no violation"].join("\n"))
  return violation === null
}

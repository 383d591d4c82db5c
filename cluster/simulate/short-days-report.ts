/** `npm run simulate -- --days N`: runs the search of `days/short-days.ts` on threads. */

import { once } from "node:events"
import { Worker } from "node:worker_threads"

import {
  type Lived,
  liveShortDay,
  searchShortDays,
  SERVER_NAMES,
  type ShortDay,
} from "./days/short-days.ts"
import { list } from "./coverage.ts"
import { YOUNG_MB } from "./pool.ts"

export interface ShortDaysOptions {
  readonly depth: number
  readonly workers: number
  readonly print: (line: string) => void
}

/** Prints each failure, and the totals after each length. @returns true if no day broke a rule. */
export async function reportShortDays(options: ShortDaysOptions): Promise<boolean> {
  const { depth, print, workers } = options
  const threads = Array.from({ length: workers }, () => new Thread())
  let [started, failures] = [0, 0]
  try {
    for (const [at, server] of SERVER_NAMES.entries())
      await searchShortDays({
        // The habits change few paths, so the second server gets a step less.
        depth: depth - at,
        server,
        live: (day) => (threads[started++ % workers] as Thread).live(day),
        failed(violation, steps) {
          failures += 1
          print(`failed with ${server}: "${steps.join(", ")}": ${violation}`)
        },
        progress: (length, counts) => print(`${server}, up to ${length} steps: ${list(counts)}`),
      })
  } finally {
    await Promise.all(threads.map((thread) => thread.end()))
  }
  print(failures === 0 ? "no violation" : `${failures} days failed; replay one with --day STEPS`)
  return failures === 0
}

/** Prints the situation after each step. @returns true if no rule was broken. */
export async function replayShortDay(
  steps: readonly string[],
  print: (line: string) => void,
): Promise<boolean> {
  let isRight = true
  for (const server of SERVER_NAMES) {
    const { violation } = await liveShortDay({ server, steps, hasEnd: true }, print)
    print(`${server}: ${violation ?? "no violation"}`)
    isRight &&= violation === null
  }
  return isRight
}

/** Runs one day at a time. */
class Thread {
  readonly #worker = new Worker(new URL("short-days-worker.ts", import.meta.url), {
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
  })
  #last: Promise<unknown> = Promise.resolve()

  live(day: ShortDay): Promise<Lived> {
    const lived = this.#last.then(async () => {
      this.#worker.postMessage(day)
      const [result] = (await once(this.#worker, "message")) as [Lived]
      return result
    })
    this.#last = lived
    return lived
  }

  end(): Promise<number> {
    return this.#worker.terminate()
  }
}

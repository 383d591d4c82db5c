/** `npm run simulate -- --days N`: runs the search of `days/short-days.ts` on threads. */

import { once } from "node:events"
import { Worker } from "node:worker_threads"

import { list } from "./coverage.ts"
import { excessOfPresentation, isBlocking } from "./days/grades.ts"
import { type Branch, type Lived, type Search, searchShortDays } from "./days/short-days.ts"
import { YOUNG_MB } from "./pool.ts"
import { count, type Counts } from "./story/tally.ts"

export interface ShortDaysOptions {
  readonly searches: readonly Search[]
  readonly workers: number
  readonly print: (line: string) => void
}

/** Prints each finding, and the totals. @returns true if nothing blocks a release. */
export async function reportShortDays(options: ShortDaysOptions): Promise<boolean> {
  const { print, searches, workers } = options
  const threads = Array.from({ length: workers }, () => new Thread())
  const totals: Counts = {}
  let [started, failures] = [0, 0]
  const report = (finding: string): void => {
    if (isBlocking(finding)) failures += 1
    print(`${isBlocking(finding) ? "failed" : "noted"}: ${finding}`)
  }
  const run = async (search: Search): Promise<void> => {
    const counts = await searchShortDays(search, {
      workers,
      live: (branch) => (threads[started++ % workers] as Thread).live(branch),
      failed: report,
    })
    print(`${counts["days"] ?? 0} days after "${search.start.join(", ")}"`)
    for (const [name, sum] of Object.entries(counts)) count(totals, name, sum)
  }
  try {
    await Promise.all(searches.map(run))
  } finally {
    await Promise.all(threads.map((thread) => thread.end()))
  }
  const excess = excessOfPresentation(totals)
  if (excess !== null) report(excess)
  print(`in all: ${list(totals)}`)
  print(failures === 0 ? "no violation" : `${failures} failures`)
  return failures === 0
}

/** Runs one branch at a time. */
class Thread {
  readonly #worker = new Worker(new URL("short-days-worker.ts", import.meta.url), {
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
  })
  #last: Promise<unknown> = Promise.resolve()

  live(branch: Branch): Promise<readonly Lived[]> {
    const lived = this.#last.then(async () => {
      this.#worker.postMessage(branch)
      const [result] = (await once(this.#worker, "message")) as [readonly Lived[]]
      return result
    })
    this.#last = lived
    return lived
  }

  end(): Promise<number> {
    return this.#worker.terminate()
  }
}

/** `npm run simulate -- --pairs N`: runs the search of `search.ts` on several threads. */

import { once } from "node:events"
import { Worker } from "node:worker_threads"

import { YOUNG_MB } from "../pool.ts"
import type { Trial } from "./search.ts"

const PROGRESS_EVERY = 200

/** Prints each broken rule, and the totals. @returns true if there is none. */
export async function reportTrials(
  trials: readonly Trial[],
  workers: number,
  print: (line: string) => void,
): Promise<boolean> {
  const waiting = trials.values()
  let [done, failed] = [0, 0]
  const thread = async (): Promise<void> => {
    const worker = new Worker(new URL("worker.ts", import.meta.url), {
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
    })
    try {
      for (const trial of waiting) {
        worker.postMessage(trial)
        const [wrong] = (await once(worker, "message")) as [string | null]
        done += 1
        if (wrong !== null) failed += 1
        if (wrong !== null) print(`failed: ${wrong}`)
        if (done % PROGRESS_EVERY === 0 || done === trials.length)
          print(`${done} of ${trials.length} trials, ${failed} failed`)
      }
    } finally {
      await worker.terminate()
    }
  }
  await Promise.all(Array.from({ length: workers }, thread))
  return failed === 0
}

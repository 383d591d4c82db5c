/** One thread of the fuzzer: feeds one decoder until the time is up, and reports its progress. */

import { parentPort, workerData } from "node:worker_threads"

import { seededRandom } from "../../src/core/base/random.ts"
import { feed, tallyOf } from "./run.ts"
import { SURFACES } from "./surfaces.ts"

export interface Task {
  readonly surface: string
  readonly seed: number
  /** The most inputs. */
  readonly inputs: number
  readonly forMs: number
}

/** How many inputs are fed before the clock is checked again. */
const ROUND = 2_000
/**
 * Most inputs are rejected by an error. Half of the time would go into stacks that no code reads.
 */
Error.stackTraceLimit = 0

const { forMs, inputs, seed, surface: name } = workerData as Task
const random = seededRandom(seed)
const endsAtMs = performance.now() + forMs
for (const surface of SURFACES.filter((one) => one.name === name)) {
  const tally = tallyOf(surface)
  while (tally.inputs < inputs && tally.faults.length === 0 && performance.now() < endsAtMs) {
    feed(surface, Math.min(ROUND, inputs - tally.inputs), random, tally)
  }
  parentPort?.postMessage(tally)
}

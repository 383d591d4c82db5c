/** `npm run simulate -- --sequences N`: runs the search of `sequences.ts` on several threads. */

import { once } from "node:events"
import { Worker } from "node:worker_threads"

import { YOUNG_MB } from "./pool.ts"
import { ALL_POLICIES, ALL_STEPS, type Exploration } from "./sequences.ts"
import type { Branch } from "./sequences-worker.ts"

/** Prints one line for each policy and first step. @returns true if no sequence broke a rule. */
export async function reportSequences(
  depth: number,
  workers: number,
  print: (line: string) => void,
): Promise<boolean> {
  const waiting = ALL_POLICIES.flatMap((policy) =>
    ALL_STEPS.map((first): Branch => ({ depth, first, policy })),
  )
  let passed = 0
  let failed = 0

  const report = ({ first, policy }: Branch, { failures, outcomes }: Exploration): void => {
    const { revoked, survived, unreachable } = outcomes
    passed += revoked + survived + unreachable
    failed += failures.length
    const counts = `${survived} survived, ${unreachable} unreachable, ${revoked} revoked`
    print(`${policy.type}, beginning with "${first}": ${counts}`)
    for (const { problem, steps } of failures) print(`  failed: ${steps.join(", ")}: ${problem}`)
  }

  const thread = async (): Promise<void> => {
    const worker = new Worker(new URL("sequences-worker.ts", import.meta.url), {
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
    })
    try {
      for (let branch = waiting.shift(); branch !== undefined; branch = waiting.shift()) {
        worker.postMessage(branch)
        const [exploration] = (await once(worker, "message")) as [Exploration]
        report(branch, exploration)
      }
    } finally {
      await worker.terminate()
    }
  }

  await Promise.all(Array.from({ length: workers }, thread))
  print(`${passed + failed} sequences, ${failed} failed`)
  return failed === 0
}

/**
 * One thread of `sequences-report.ts`. Explores each branch that it gets, and reports the result.
 */

import { parentPort } from "node:worker_threads"

import "./speed.ts"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { exploreSequences, type Step } from "./sequences.ts"

/** All sequences of up to `depth` steps that begin with the same step. */
export interface Branch {
  readonly policy: ReplayPolicy
  readonly depth: number
  readonly first: Step
}

async function work({ depth, first, policy }: Branch): Promise<void> {
  parentPort?.postMessage(await exploreSequences(policy, depth, [first]))
}

parentPort?.on("message", (branch: Branch) => void work(branch))

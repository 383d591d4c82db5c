/** Repeats a change of a file that another program has open. */

import { errorCodeOrNull } from "../../core/base/errors.ts"

/**
 * How often to try in total, and the pause in between. On Windows an antivirus program, an indexer
 * or a backup can keep a new file open for a moment.
 */
const RETRY = { tries: 5, pauseMs: 20 }
const IN_USE: ReadonlySet<unknown> = new Set(["EACCES", "EBUSY", "EPERM"])

export function retryWhileInUse(work: () => void): void {
  for (let tries = 1; ; tries += 1) {
    try {
      return work()
    } catch (error) {
      if (tries === RETRY.tries || !IN_USE.has(errorCodeOrNull(error))) throw error
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY.pauseMs)
    }
  }
}

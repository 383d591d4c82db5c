/** Writes each call of a storage to the debug log, with its result and its duration. */

import type { Log } from "../../core/ports/log.ts"
import { StorageError, type WitnessStorage } from "../../core/ports/witness-storage.ts"

export function withCallLog(storage: WitnessStorage, log: Log | null | undefined): WitnessStorage {
  const debug = log?.debug
  if (debug === undefined) return storage
  const logged = async <T>(event: string, ifNull: string, call: () => Promise<T>): Promise<T> => {
    const startedAtMs = performance.now()
    const ms = (): number => Math.round(performance.now() - startedAtMs)
    try {
      const result = await call()
      debug(event, { result: result === null ? ifNull : "ok", ms: ms() })
      return result
    } catch (error) {
      debug(event, {
        result: error instanceof StorageError ? error.problem : "failed",
        error,
        ms: ms(),
      })
      throw error
    }
  }
  return {
    read: () => logged("storage read", "missing", () => storage.read()),
    swap: (from, bytes) => logged("storage write", "conflict", () => storage.swap(from, bytes)),
  }
}

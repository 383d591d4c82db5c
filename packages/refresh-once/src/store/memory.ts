/** A {@link RefreshStore} in this process's memory, for a server with a single instance. */

import type { RefreshStore } from "../types.ts"
import { sweeper } from "./sweeper.ts"

/** Bundlers such as Next.js give each route its own copy of this module. All share one store. */
const SHARED = Symbol.for("refresh-once.memory-store")

export function memoryStore(): RefreshStore {
  const global = globalThis as { [SHARED]?: RefreshStore }
  return (global[SHARED] ??= createStore())
}

function createStore(): RefreshStore {
  const records = new Map<string, { readonly value: string; readonly expiresAt: number }>()
  const current = (key: string): string | null => {
    const record = records.get(key)
    return record !== undefined && Date.now() < record.expiresAt ? record.value : null
  }
  const sweepAfter = sweeper(() => {
    for (const key of records.keys()) if (current(key) === null) records.delete(key)
  })
  return {
    get: async (key) => current(key),
    async compareAndSet(key, expected, value, ttlMs) {
      if (current(key) !== expected) return false
      records.set(key, { value, expiresAt: Date.now() + ttlMs })
      sweepAfter(ttlMs)
      return true
    },
  }
}

/**
 * Reads the refresh workers' journals from outside, to count how often each refresh token was sent.
 * Opens the files with SQLite and only for reading. Any other way would release the locks of the
 * processes that write them.
 */

import { existsSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"

import type { AttemptKey } from "../../src/core/refresh/types.ts"
import { decryptResponse } from "../../src/member/refresh-worker/send-request.ts"
import type { Identity } from "../../src/core/ports/crypto.ts"
import { decodeExchange } from "../../src/io/wire/exchange.ts"

export interface Attempt extends AttemptKey {
  readonly phase: string
  /** The refresh worker's record of the response, encrypted. Null if there is none. */
  readonly sealed: Uint8Array | null
}

/**
 * Returns all attempts in one journal, including those that were stopped before they were sent.
 * Empty if there is no journal yet.
 */
export function attempts(journalPath: string): readonly Attempt[] {
  if (!existsSync(journalPath)) return []
  const db = new DatabaseSync(journalPath, { readOnly: true, timeout: 1_000 })
  try {
    return db
      .prepare("SELECT * FROM attempt")
      .all()
      .map((row) => ({
        epoch: Number(row["epoch"]),
        generation: Number(row["generation"]),
        parent: String(row["parent"]),
        lock: Number(row["turn"]),
        attempt: Number(row["attempt"]),
        phase: String(row["phase"]),
        sealed: row["sealed"] instanceof Uint8Array ? row["sealed"] : null,
      }))
  } finally {
    db.close()
  }
}

/** True if the complete response was recorded, and not only how the request failed. */
export function isAnswered({ sealed, ...key }: Attempt, identity: Identity): boolean {
  if (sealed === null) return false
  return decodeExchange(decryptResponse(identity, key, sealed)).response?.complete === true
}

export interface Sent {
  readonly posts: number
  /** How many tokens were sent more than once, by any member. */
  readonly twice: number
}

/**
 * Counts the requests in all journals. For each row that isn't void, at least one byte may have
 * been sent.
 */
export function countSent(journalPaths: Iterable<string>): Sent {
  const counts = new Map<string, number>()
  for (const path of journalPaths) {
    for (const { epoch, generation, phase } of attempts(path)) {
      if (phase === "void") continue
      const token = `${epoch}.${generation}`
      counts.set(token, (counts.get(token) ?? 0) + 1)
    }
  }
  const all = [...counts.values()]
  return {
    posts: all.reduce((sum, count) => sum + count, 0),
    twice: all.filter((count) => count > 1).length,
  }
}

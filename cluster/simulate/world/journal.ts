/**
 * The refresh worker's journal on a simulated disk. It behaves like `io/storage/sqlite-journal.ts`,
 * and the same suite tests both.
 */

import { invariant } from "../../../src/core/base/assert.ts"
import { QuorateError } from "../../../src/core/base/errors.ts"
import type { AttemptKey, TokenKey } from "../../../src/core/refresh/types.ts"
import type { Journal, UptimeMoment } from "../../../src/core/ports/refresh-worker.ts"
import { copied, type DiskPort, type Handle, type MemoryAttempt, nameOf } from "./disk.ts"

/**
 * Returns a journal on `disk`. Settled rows are never deleted, because no simulation runs long
 * enough for that.
 */
export function memoryJournalOn(disk: DiskPort, handle: Handle): Journal {
  const rowOf = (key: AttemptKey): MemoryAttempt | undefined =>
    disk.content.attempts.get(nameOf(key))
  const rows = (): readonly MemoryAttempt[] => [...disk.content.attempts.values()]
  const put = (key: AttemptKey, record: MemoryAttempt["record"], at?: UptimeMoment): true => {
    disk.operate(handle, { type: "row", row: { key, record, at } })
    return true
  }
  return {
    intend: (parent, proposal) => disk.operate(handle, { type: "intent", parent, proposal }),
    intends: (parent, proposal) => {
      disk.check(handle)
      return disk.content.intents.get(parent)?.includes(proposal) === true
    },
    sends: (token) => {
      disk.check(handle)
      return rows().filter(({ key, record }) => isOf(key, token) && record.type !== "void").length
    },
    read: (key) => {
      disk.check(handle)
      const record = rowOf(key)?.record ?? { type: "none" }
      // The response was deleted after its tokens reached the log. A process that still asks must
      // not take the token for unsent.
      return record.type === "settled" ? { type: "sending" } : copied(record)
    },
    latest: (lock) => {
      disk.check(handle)
      const first = { ...lock, attempt: 1 }
      const mine = rows().filter((row) => isOrFollows(row.key, first))
      return Math.max(0, ...mine.map(({ key }) => key.attempt))
    },
    claimedAt: (key) => rowOf(key)?.at ?? null,
    claim: (key, at) => {
      disk.check(handle)
      return !rows().some((row) => isOrFollows(row.key, key)) && put(key, { type: "sending" }, at)
    },
    answer: (key, sealed) => {
      disk.check(handle)
      const phase = rowOf(key)?.record.type
      // The tokens are already in the log, so there is no need to store the response again.
      if (phase === "settled") return
      invariant(phase !== undefined && phase !== "void", "an answer to an unclaimed attempt")
      put(key, { type: "answered", sealed })
    },
    void: (key) => {
      if (rowOf(key) === undefined) return put(key, { type: "void" })
      disk.sync(handle)
      return false
    },
    answered: () => {
      disk.check(handle)
      return rows()
        .flatMap(({ key, record }) =>
          record.type === "answered" ? [{ key: { ...key }, sealed: record.sealed.slice() }] : [],
        )
        .sort((a, b) => compare(a.key, b.key))
    },
    settle: (key) => {
      disk.check(handle)
      const phase = rowOf(key)?.record.type
      if (phase !== undefined && phase !== "void") put(key, { type: "settled" })
    },
    close: () => {
      handle.failure ??= new QuorateError("CLOSED", "usage", "the journal is closed")
    },
  }
}

function isOf(key: AttemptKey, { epoch, generation, parent }: TokenKey): boolean {
  return key.epoch === epoch && key.generation === generation && key.parent === parent
}

/** True if `row` is this attempt, or a later one of the same refresh lock. */
function isOrFollows(row: AttemptKey, key: AttemptKey): boolean {
  return isOf(row, key) && row.lock === key.lock && row.attempt >= key.attempt
}

function compare(a: AttemptKey, b: AttemptKey): number {
  return (
    a.epoch - b.epoch || a.generation - b.generation || a.lock - b.lock || a.attempt - b.attempt
  )
}

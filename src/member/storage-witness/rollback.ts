/**
 * Detects that the object of a storage witness, or a device's own disk, has gone back in time. The
 * object counts each device's writes. A device saves the counts before it receives any message that
 * depends on them.
 */

import type { StorageProblem } from "../../core/ports/witness-storage.ts"
import { incarnationOf } from "../../core/refresh/state/members.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { WriteCounts } from "../../io/wire/witness-object.ts"

/** Returns null if the object that was `found` can follow the one that this device has `seen`. */
export function rollbackProblem(
  found: WriteCounts,
  seen: WriteCounts | null,
  self: MemberId,
): StorageProblem | null {
  if (seen !== null && !includesWrites(found, seen)) return "rolled_back"
  const known = seen?.witness === found.witness ? seen.writes : []
  // A device that doesn't know the outcome of a write reads before it writes again. So it can be
  // one write behind, but not two.
  return countOf(found.writes, self) > countOf(known, self) + 1 ? "device_behind" : null
}

/** True if `found` has every write of `earlier`, or belongs to a later witness. */
export function includesWrites(found: WriteCounts, earlier: WriteCounts): boolean {
  if (found.witness !== earlier.witness)
    return incarnationOf(found.witness) >= incarnationOf(earlier.witness)
  return earlier.writes.every(({ by, count }) => countOf(found.writes, by) >= count)
}

/**
 * True if another device has written to the object after a rollback that it couldn't notice. Its
 * log and that of this device may then have different entries with the same index and term.
 */
export function isFork(found: WriteCounts, seen: WriteCounts | null): boolean {
  const isAhead = (a: WriteCounts, b: WriteCounts): boolean =>
    a.writes.some(({ by, count }) => count > countOf(b.writes, by))
  return seen?.witness === found.witness && isAhead(seen, found) && isAhead(found, seen)
}

export function incrementWriteCount(
  writes: WriteCounts["writes"],
  by: MemberId,
): WriteCounts["writes"] {
  return [...writes.filter((one) => one.by !== by), { by, count: countOf(writes, by) + 1 }]
}

function countOf(writes: WriteCounts["writes"], id: MemberId): number {
  return writes.find(({ by }) => by === id)?.count ?? 0
}

/**
 * The levels of the log. Every member must read the same entries and get the same state from them,
 * even while the members run different releases. So an entry that older releases can't read is only
 * written at a higher level. A program that finds a level above its own stops.
 *
 * - 1: the level at which every log begins.
 * - 2: each line of the audit log also covers the members, their keys and the server, so that the
 *   signature of a later line vouches for them (`audit-log.ts`). Entries contain the level at which
 *   they were signed.
 */

import { type QuorateError, storeError } from "../../base/errors.ts"
import type { ClusterState, EntryOf, IgnoredEntryReason } from "../types.ts"

/** The highest level that this program can read. */
export const LEVEL_MAX = 2

export function levelOf({ level = 1 }: Pick<ClusterState, "level">): number {
  return level
}

/**
 * Raises the level of the log by one. The entry may also contain the present level again, which
 * only adds a line to the audit log. Every release must decide this in the same way, even if it
 * can't read the new level.
 */
export function applyLevel(
  state: ClusterState,
  { level }: EntryOf<"level">,
  announced: number | null,
): ClusterState | IgnoredEntryReason {
  const current = levelOf(state)
  // Level 1 has no such entry. So at that level the entry has no effect unless it raises the level.
  const isRight = level === current + 1 || (level === current && current > 1)
  return isRight && announced === level ? { ...state, level } : "not-allowed"
}

/**
 * The error for a program that can't read the log any more. It has to stop, because its state would
 * differ from that of the other members, and it could use a refresh token a second time.
 *
 * @param release a release that can read the log, if it is known
 */
export function outdatedError(release: string | null = null): QuorateError {
  const message = "the devices of this login use a newer quorate than this program"
  const update = release === null ? "Update quorate" : `Update quorate to ${release} or newer`
  return storeError(
    "OUTDATED",
    message,
    `${update} on this machine, then start this program again.`,
  )
}

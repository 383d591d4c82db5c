/**
 * Remembers when a program of 0.1.0 last used the profile, in the blob `programs`. Such a program
 * can't read newer entries of the log, or a newer format of the store. So nothing of that kind is
 * written until no such program is in use any more.
 *
 * Last release that needs this: 0.1.0.
 */

import { LEVEL_MAX } from "../../../core/refresh/state/levels.ts"

export interface OldReleaseUse {
  /**
   * The number in the store's table `fence` when a program newer than 0.1.0 last opened the store.
   */
  readonly fence: number
  /** When a program of 0.1.0 was last seen, epoch ms. Null if never. */
  readonly oldSeenMs: number | null
}

/**
 * Write a new time only if the old one is older than this (ms), because a command may run every
 * second.
 */
const AGAIN_AFTER_MS = 3_600_000

/** A program counts as gone if it wasn't used for this long, in ms (30 days). */
const GONE_AFTER_MS = 30 * 86_400_000

/** Returns the highest level of the log that all recently used programs can read. */
export function highestCommonLevel(programs: OldReleaseUse | null, nowMs: number): number {
  const oldSeenMs = programs?.oldSeenMs ?? null
  return oldSeenMs !== null && nowMs - oldSeenMs < GONE_AFTER_MS ? 1 : LEVEL_MAX
}

/** Returns null if the blob is missing or damaged. */
export function decodeOldReleaseUse(bytes: Uint8Array | null): OldReleaseUse | null {
  try {
    const { fence, oldSeenMs } = JSON.parse(
      Buffer.from(bytes ?? []).toString("utf8"),
    ) as OldReleaseUse
    const isSound =
      Number.isSafeInteger(fence) && (oldSeenMs === null || Number.isFinite(oldSeenMs))
    return isSound ? { fence, oldSeenMs } : null
  } catch {
    return null
  }
}

export function encodeOldReleaseUse(programs: OldReleaseUse): Uint8Array {
  return Buffer.from(JSON.stringify(programs), "utf8")
}

/**
 * Returns the record after the store was opened. Each opening raises the fence by one, but 0.1.0
 * doesn't write this record. So if the fence has risen by more than one since the last record, a
 * program of 0.1.0 has opened the store in between.
 */
export function withStoreOpened(
  known: OldReleaseUse | null,
  fence: number,
  nowMs: number,
): OldReleaseUse {
  const isNextOpening = fence === (known?.fence ?? 0) + 1
  return { fence, oldSeenMs: isNextOpening ? (known?.oldSeenMs ?? null) : nowMs }
}

/**
 * Returns the record after an IPC client of 0.1.0 has connected, or null if the present record is
 * recent enough.
 */
export function withOldIpcClientSeen(
  known: OldReleaseUse | null,
  nowMs: number,
): OldReleaseUse | null {
  if (known === null || Math.abs(nowMs - (known.oldSeenMs ?? 0)) < AGAIN_AFTER_MS) return null
  return { ...known, oldSeenMs: nowMs }
}

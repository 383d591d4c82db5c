/**
 * Notices a store that was restored from a backup, because it contains less than a note outside of
 * the store says. Such a store may lack votes and entries that other members rely on, and may not
 * know that a refresh token was already sent.
 *
 * The note is written after a commit, so callers don't wait for it. It never says more than the
 * store has on its disk. So a store doesn't look restored after a crash or a power failure.
 */

import { lastIndexOf } from "../../core/raft/durability.ts"
import type { HardState, Index, PersistedState, Write } from "../../core/raft/types.ts"
import type { Storage } from "../../core/ports/storage.ts"

/** How far a store has come: its term, its vote and its last entry. */
export interface StoreProgress extends HardState {
  readonly index: Index
}

/** No store gets as far as this. */
const ENDED: StoreProgress = { term: Number.MAX_SAFE_INTEGER, votedFor: null, index: 0 }

export interface ProgressNote {
  /**
   * @param isDurable true if the note must be on the disk when this returns.
   * @returns false if the note could not be written, for example because the disk is full.
   */
  write(progress: StoreProgress, isDurable: boolean): boolean
  /**
   * Called before the member continues with another log under the same ID, and if a note that says
   * too much can't be written again.
   */
  remove(): void
  /** Calls `work` soon. When the store is closed, the note is written in any case. */
  later(work: () => void): void
}

export function isOlderThanNote(persisted: PersistedState, noted: StoreProgress): boolean {
  const { term, votedFor } = persisted.hard
  if (term !== noted.term) return term < noted.term
  const hasOtherVote = noted.votedFor !== null && votedFor !== noted.votedFor
  return hasOtherVote || lastIndexOf(persisted) < noted.index
}

/** Returns the same store, but it also updates the note soon after each write. */
export function withRestoreDetection(
  storage: Storage,
  persisted: PersistedState,
  note: ProgressNote,
): Storage {
  let progress: StoreProgress = { ...persisted.hard, index: lastIndexOf(persisted) }
  let isStale = false
  const update = (): void => {
    if (!isStale) return
    isStale = false
    note.write(progress, false)
  }
  return {
    ...storage,
    commit: (write) => {
      const kept = lastIndexKeptBy(write, progress.index)
      // This write removes entries on purpose, so the note has to forget them first. Otherwise the
      // store would look restored if the process died between the two writes.
      if (kept < progress.index) {
        progress = { ...progress, index: kept }
        // Without a note, the other members still notice if the store is restored.
        if (!note.write(progress, true)) note.remove()
      }
      storage.commit(write)
      const { term, votedFor } = write.hard ?? progress
      const index = write.append?.at(-1)?.index ?? Math.max(kept, write.snapshot?.value.index ?? 0)
      progress = { term, votedFor, index }
      if (isStale) return
      isStale = true
      note.later(update)
    },
    replace: (state, admission) => {
      isStale = false
      if (admission === null) note.remove()
      storage.replace(state, admission)
      // The member continues under another ID. From now on, a store with the old ID can only be a
      // restored backup.
      if (admission !== null) note.write(ENDED, true)
    },
    close: () => {
      update()
      storage.close()
    },
  }
}

/** Returns the last index of the current log that is still there after the write. */
function lastIndexKeptBy({ snapshot, truncateFrom }: Write, last: Index): Index {
  const keptIndex = snapshot?.keepTail === false ? Math.min(last, snapshot.value.index) : last
  return truncateFrom === undefined ? keptIndex : Math.min(keptIndex, truncateFrom - 1)
}

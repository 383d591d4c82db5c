/**
 * Tells a refresh worker whether its primary process has left a response behind without the
 * watchdog's marker. 0.9.0 sets none for a resend or a local fallback, and older releases never do.
 *
 * Last release that needs this: 0.9.0.
 */

import type { AttemptKey } from "../../../core/refresh/types.ts"
import { isLockFree } from "../../../io/machine/lock.ts"
import { sqliteJournal } from "../../../io/storage/sqlite-journal.ts"
import type { RefreshWorkerSetup } from "../pipe-messages.ts"

/** @param last the attempt that last got a response. */
export function hasUnmarkedResponse(setup: RefreshWorkerSetup, last: AttemptKey | null): boolean {
  if (setup.handover !== undefined || last === null || !isLockFree(setup.hostLock)) return false
  // The handle that recorded the response may have failed before.
  const journal = sqliteJournal(setup.journal)
  try {
    return journal.read(last).type === "answered"
  } finally {
    journal.close()
  }
}

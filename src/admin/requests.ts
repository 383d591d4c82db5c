/** Tells a command whether its profile has sent a refresh token, which no event does in time. */

import { tryOrNull } from "../core/base/errors.ts"
import { openProfileDirectory } from "../io/machine/profile.ts"
import { claimedAttempts } from "../io/storage/sqlite-journal.ts"

/**
 * Returns a function that says whether a refresh request may have left since this call. That is
 * also true if the journal can't be read.
 */
export function watchRequests(profile: string): () => boolean {
  const read = (): readonly string[] | null =>
    tryOrNull(() =>
      claimedAttempts(openProfileDirectory(profile).courierDb).map((key) => JSON.stringify(key)),
    )
  const before = new Set(read())
  return () => read()?.some((attempt) => !before.has(attempt)) ?? true
}

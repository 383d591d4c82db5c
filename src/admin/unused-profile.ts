/**
 * Changes a profile that was set up but never used. A user who mistyped the server or the client
 * can found the profile's cluster again.
 */

import type { ProfileDirectory } from "../io/machine/profile.ts"
import { sqliteStorage } from "../io/storage/sqlite.ts"
import type { SessionSettings } from "../io/wire/options/session.ts"
import { foundAgain } from "../session/profile/state/found-again.ts"
import { isInUse, isUntouched } from "../session/profile/state/joinable.ts"
import { openProfile, type Profile, wantedSettings } from "../session/profile/setup/profile.ts"
import { openKey } from "../session/profile/setup/settings.ts"

export { isInUse, isUntouched }

/** See {@link foundAgain}. The caller holds the profile's lock. */
export async function recreateCluster(
  directory: ProfileDirectory,
  settings: SessionSettings,
): Promise<Profile> {
  const sealed = await openKey(directory, settings)
  const storage = sqliteStorage(directory.stateDb)
  try {
    foundAgain(directory, storage, sealed, settings)
    return openProfile(directory, storage, sealed, wantedSettings(settings))
  } finally {
    storage.close()
  }
}

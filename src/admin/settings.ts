/** Reads the settings of a profile, without opening a session. */

import type { ProfileDirectory } from "../io/machine/profile.ts"
import { sqliteView } from "../io/storage/sqlite.ts"
import { blobText } from "../session/profile/setup/blob-text.ts"
import { openKey, type ProfileRecord, readRecord } from "../session/profile/setup/settings.ts"

export {
  differsOnlyInSecret,
  firstDifferingProviderField,
  hasRecord,
  notInitialized,
  openKey,
} from "../session/profile/setup/settings.ts"
export type { ProfileRecord } from "../session/profile/setup/settings.ts"

/** Returns the profile's settings, or null if it has none yet. */
export async function readSettings(directory: ProfileDirectory): Promise<ProfileRecord | null> {
  return readRecord(sqliteView(directory.stateDb), await openKey(directory))
}

/** Returns the port that the member has chosen to listen on, or null if it hasn't needed one. */
export function readChosenPort(directory: ProfileDirectory): string | null {
  return blobText(sqliteView(directory.stateDb), "port")
}

/** Returns the last known addresses of the other members, as JSON. */
export function readSavedAddresses(directory: ProfileDirectory): string | null {
  return blobText(sqliteView(directory.stateDb), "whereabouts")
}

/** Reads the settings of a profile, without opening a session. */

import { openProfileDirectory } from "../io/machine/profile.ts"
import { sqliteView } from "../io/storage/sqlite.ts"
import { blobText } from "../session/profile/setup/blob-text.ts"
import { openKey, type ProfileRecord, readRecord } from "../session/profile/setup/settings.ts"

export { hasRecord, notInitialized } from "../session/profile/setup/settings.ts"
export type { ProfileRecord } from "../session/profile/setup/settings.ts"

/** Returns the profile's settings, or null if it has none yet. */
export async function readSettings(profile: string): Promise<ProfileRecord | null> {
  const directory = openProfileDirectory(profile)
  return readRecord(sqliteView(directory.stateDb), await openKey(directory))
}

/** Returns the addresses in the profile's settings. Empty if it has none yet. */
export async function readListenAddresses(profile: string): Promise<readonly string[]> {
  return (await readSettings(profile))?.listen ?? []
}

/** Returns the port that the member has chosen to listen on, or null if it hasn't needed one. */
export function readChosenPort(profile: string): string | null {
  return blobText(sqliteView(openProfileDirectory(profile).stateDb), "port")
}

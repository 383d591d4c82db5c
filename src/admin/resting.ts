/** Decides whether a command can show a profile's status without starting its member. */

import { profileDirectory } from "../io/machine/profile.ts"
import { readStoredStart } from "../session/process/open/stored-start.ts"
import type { StoredLogin } from "../session/profile/state/cached-token.ts"

/**
 * True if a session would open from the record of the last member, and that member was the only
 * one. Only a running member can tell which others are reachable.
 */
export function restsAlone(profile: string, stored: StoredLogin | null): boolean {
  const start = stored && readStoredStart(profileDirectory(profile), stored.key, { profile })
  const status = start?.resting?.status
  return status?.members.length === 1 && status.storageWitness === undefined
}

/**
 * Finds a storage whose credentials come from the login that it would guard, as through the helper
 * `quorate credential git`. That works until the token expires. Then the refresh waits for git, and
 * git for the refresh. So the check of a new URL names the profile in git's environment, and no
 * program that git starts can open that profile.
 */

import { usageError } from "../../core/base/errors.ts"

const VARIABLE = "QUORATE_STORAGE_CHECK"
/**
 * git passes only a helper's stderr on, which is how the check learns of the attempt. The helper
 * may be of another release, so this marker never changes.
 */
export const OWN_LOGIN_REFUSED = "no token for this login's own storage witness"

/** Is set for every program that the git of a storage witness starts. */
export const WITNESS_GIT_VARIABLE = "QUORATE_WITNESS_GIT"

/** @param profile the real path. */
export function storageCheckVariables(profile: string): NodeJS.ProcessEnv {
  return { [VARIABLE]: profile }
}

/** @param profile the real path. @throws QuorateError kind `usage`. */
export function refuseDuringStorageCheck(profile: string): void {
  if (process.env[VARIABLE] === profile) throw usageError("INVALID_OPTIONS", OWN_LOGIN_REFUSED)
}

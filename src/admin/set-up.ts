/** Sets a profile up without a session, and compares new settings with those that it has. */

import { isDeepStrictEqual } from "node:util"

import { isSameClient } from "../core/oauth/provider.ts"
import { keyLocation } from "../io/machine/keys/profile-key.ts"
import type { ProfileDirectory } from "../io/machine/profile.ts"
import type { SessionSettings } from "../io/wire/options/session.ts"
import { hostLock, type Profile, savedProfile, setUp } from "../session/profile/setup/profile.ts"
import {
  differsOnlyInSecret,
  firstDifferingProviderField,
  openKey,
} from "../session/profile/setup/settings.ts"
import { movedClient } from "../session/profile/state/inspect.ts"

export type { Profile } from "../session/profile/setup/profile.ts"

/** What new settings mean for a profile that is set up. */
export type Difference = { readonly earlier: Profile } &
  /** `setting` can change only if the cluster is founded again. */
  (
    | { readonly type: "conflict"; readonly setting: string }
    /** They name the client to which the login has moved. */
    | { readonly type: "moved" }
    | { readonly type: "endpoints" }
    /** They have a new secret, or the profile has joined and has no settings of its own. */
    | { readonly type: "news" }
    | { readonly type: "none" }
  )

/**
 * Works even while a primary process is running. Returns null if the profile is missing or
 * incomplete.
 */
export async function compareSettings(
  directory: ProfileDirectory,
  settings: SessionSettings,
): Promise<Difference | null> {
  if (keyLocation(directory) === null) return null
  const earlier = savedProfile(directory, await openKey(directory, settings))
  if (earlier === null) return null
  const moved = movedClient(directory, earlier.atRest)
  if (moved && settings.provider && isSameClient(moved, settings.provider.settings))
    return { type: "moved", earlier }
  const before = earlier.record.provider
  const { endpoints } = settings.provider ?? {}
  const { listen } = settings.cluster
  const isSameListen = listen === null || isDeepStrictEqual(listen, earlier.record.listen)
  const hasNewSecret = differsOnlyInSecret(before, settings.provider)
  const setting =
    (hasNewSecret ? null : firstDifferingProviderField(before, settings.provider)) ??
    (isSameListen ? null : "listen")
  if (setting !== null) return { type: "conflict", earlier, setting }
  if (before !== null && endpoints && !isDeepStrictEqual(endpoints, before.endpoints))
    return { type: "endpoints", earlier }
  return { type: before === null || hasNewSecret ? "news" : "none", earlier }
}

/** Sets a new profile up, or changes its endpoints or addresses. See {@link whileLocked}. */
export function saveSettings(
  directory: ProfileDirectory,
  settings: SessionSettings,
): Promise<Profile> {
  return whileLocked(directory, settings, setUp)
}

/**
 * Changes the profile while no program uses it.
 *
 * @throws QuorateError `HOST_BUSY` if one does.
 */
export async function whileLocked(
  directory: ProfileDirectory,
  settings: SessionSettings,
  change: typeof setUp,
): Promise<Profile> {
  const lock = hostLock(directory)
  try {
    return await change(directory, settings)
  } finally {
    lock.close()
  }
}

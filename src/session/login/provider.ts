/**
 * Decides which settings of the authorization server and the client are used: the profile's, those
 * that the cluster has agreed on, or what is known of the server.
 */

import { usageError } from "../../core/base/errors.ts"
import { parseReplayPolicy } from "../../core/oauth/policy.ts"
import { clientNotConfiguredError } from "../../core/status/permissions.ts"
import { serverOfSettings } from "../../core/oauth/servers/find.ts"
import type { KnownServer } from "../../core/oauth/servers/known-server.ts"
import type { ProviderSettings, ReplayPolicy } from "../../core/oauth/types.ts"
import type { MemberStatus } from "../../core/ports/coordinator.ts"
import type { ProviderChange, ProviderOptions } from "../../io/wire/options/session.ts"
import { hasOldRelease } from "../compat/first-release.ts"
import type { KnownProvider } from "../profile/inspect.ts"

/**
 * These settings of a login never change, because another server or client means another account.
 */
const IDENTITY = ["issuer", "tokenEndpoint", "clientId"] as const

export function isSameClient(agreed: ProviderSettings, settings: ProviderSettings): boolean {
  return IDENTITY.every((field) => agreed[field] === settings[field])
}

/**
 * Returns the settings for a login. The cluster's may be newer than the profile's.
 *
 * @param own null if this device has joined the cluster.
 * @param sharedSecret the client secret in a fleet, whose processes may all know it.
 * @throws QuorateError `USAGE` if this device has not been told the client secret.
 */
export function currentProvider(
  own: KnownProvider | null,
  agreed: ProviderSettings | null,
  sharedSecret?: () => string | null,
): KnownProvider {
  if (own !== null) {
    return agreed !== null && isSameClient(agreed, own.settings)
      ? { ...own, settings: agreed }
      : own
  }
  if (sharedSecret !== undefined) {
    if (agreed !== null) return { settings: agreed, clientSecret: sharedSecret() }
    throw clientNotConfiguredError()
  }
  if (agreed?.clientAuthentication === "none") return { settings: agreed, clientSecret: null }
  throw usageError(
    "USAGE",
    "this device does not have the client secret",
    "call `setProvider()` first, or log in on the device that was set up with the secret",
  )
}

/** Returns the server's replay policy if it is certain. */
export function certainReplayPolicy(known: KnownServer | null): ReplayPolicy | undefined {
  const policy = parseReplayPolicy(known?.replayPolicy ?? "")
  return policy.ok ? policy.value : undefined
}

/**
 * Returns the settings that the cluster is told at its first login. A program with 0.1.0 that names
 * no policy rejects every policy but `strict`, so `strict` stays if such a program takes part.
 *
 * @param policy from the server's metadata. It is used if no policy was named.
 */
export function firstLoginProviderSettings(
  own: KnownProvider,
  members: readonly MemberStatus[],
  policy: ReplayPolicy | undefined = certainReplayPolicy(serverOfSettings(own.settings)),
): ProviderSettings {
  if (hasOldRelease(members) || own.isPolicyOpen !== true || policy === undefined)
    return own.settings
  return { ...own.settings, replayPolicy: policy }
}

/** Fills the options of `setProvider` with the current settings. */
export function completeProviderOptions(
  change: ProviderChange,
  current: ProviderSettings | null,
): ProviderOptions {
  const { clientId = "", issuer, tokenEndpoint } = current ?? {}
  return {
    clientId,
    issuer: issuer ?? undefined,
    tokenEndpoint: tokenEndpoint ?? undefined,
    ...change,
  }
}

/**
 * Returns what `setProvider` tells the cluster: the settings that were named, and the others
 * unchanged.
 *
 * @throws QuorateError `PROVIDER_MISMATCH` if it is another server or client.
 */
export function changedSettings(
  change: ProviderChange,
  { settings: wanted }: KnownProvider,
  known: ProviderSettings | null,
): ProviderSettings {
  if (known === null) return wanted
  const other = IDENTITY.find((field) => known[field] !== wanted[field])
  if (other !== undefined) {
    const message = `the cluster was set up with another ${other}`
    throw usageError("PROVIDER_MISMATCH", message, "use the same settings, or another `profile`")
  }
  const isNewSecret = change.clientSecret !== undefined && known.clientAuthentication === "none"
  const isSaid = change.clientAuthentication !== undefined || isNewSecret
  return {
    ...known,
    ...(isSaid && { clientAuthentication: wanted.clientAuthentication }),
    ...(change.scope !== undefined && { scope: wanted.scope }),
    ...(change.replayPolicy !== undefined && { replayPolicy: wanted.replayPolicy }),
  }
}

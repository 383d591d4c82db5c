/**
 * Decides which settings of the authorization server and the client are used: the profile's, those
 * that the cluster has agreed on, or what is known of the server.
 */

import { quote, usageError, type QuorateError } from "../../../core/base/errors.ts"
import { shownIfUrl } from "../../../core/base/shown-url.ts"
import { clientNotConfiguredError } from "../../../core/status/permissions.ts"
import { serverOfSettings } from "../../../core/oauth/servers/find.ts"
import type {
  ProviderSettings,
  ReplayPolicy,
  ClientIdentity,
  RefreshParameters,
} from "../../../core/oauth/types.ts"
import {
  certainReplayPolicy,
  differingIdentity,
  identityOf,
  isSameClient,
  type KnownProvider,
} from "../../../core/oauth/provider.ts"
import { isStandardFormat } from "../../../core/oauth/request-format.ts"
import type { ProviderChange, ProviderOptions } from "../../../io/wire/options/session.ts"
import type { ProfileProvider } from "./settings.ts"

/** @param what has the other provider, such as a profile. */
export function providerMismatch(
  what: string,
  known: ClientIdentity,
  wanted: ClientIdentity,
): QuorateError {
  const saved = Object.entries(identityOf(known)).flatMap(([name, value]) =>
    value === null ? [] : [`${name} ${quote(shownIfUrl(value), 256)}`],
  )
  return usageError(
    "PROVIDER_MISMATCH",
    `${what} was set up with another ${differingIdentity(known, wanted) ?? "provider"}: it has ${saved.join(", ")}`,
    "to move to the new one, name exactly these, with any query that `?...` hides, in the option `provider.replaces` of `openSession`, or use another `profile`. To start afresh, which discards the login on this device, delete the profile's folder; a device that has others should call `leave()` first",
  )
}

/**
 * Returns the provider for a login of an application. A setting counts if the application has
 * changed it since the profile was set up. Otherwise the cluster's counts, which `setProvider` may
 * have changed.
 *
 * @param hasDroppedSecret true if another version had a client secret, and this one has none.
 */
export function updatedProvider(
  own: KnownProvider,
  ofProfile: ProfileProvider | null,
  agreed: ProviderSettings | null,
  hasDroppedSecret = false,
): KnownProvider {
  const first = ofProfile && isSameClient(ofProfile.settings, own.settings) ? ofProfile : null
  const endpoints = own.endpoints ?? first?.endpoints
  if (agreed === null || !isSameClient(agreed, own.settings)) return { ...own, endpoints }
  const isStale = own.clientSecret === null || first?.formerSecrets?.includes(own.clientSecret)
  const secret = isStale ? (first?.clientSecret ?? null) : own.clientSecret
  const { clientAuthentication: method, issuer, scope } = own.settings
  const keepsMethod =
    method === first?.settings.clientAuthentication && secret !== null && !hasDroppedSecret
  const keepsScope =
    scope === (first?.settings.scope ?? null) &&
    (scope === null || agreed.scope !== first?.firstLoginScope)
  const settings = {
    ...agreed,
    issuer: issuer ?? agreed.issuer,
    scope: keepsScope ? agreed.scope : scope,
    clientAuthentication: keepsMethod ? agreed.clientAuthentication : method,
  }
  const clientSecret = settings.clientAuthentication === "none" ? null : secret
  return { ...own, settings, clientSecret, endpoints }
}

/**
 * Some servers want the scope in each refresh, and get the log's unless the login names its own.
 * Adds the scope of an imported login if that is needed.
 */
export function withImportedScope(
  refreshParameters: RefreshParameters | undefined,
  scope: string | undefined,
  client: ClientIdentity,
  agreed: ProviderSettings,
): RefreshParameters | undefined {
  const { parameters = [] } = refreshParameters ?? {}
  const isUsual = scope === agreed.scope && isSameClient(client, agreed)
  const isRepeated = scope !== undefined && serverOfSettings(client)?.repeatsScope !== undefined
  if (!isRepeated || isUsual || parameters.some(([name]) => name === "scope"))
    return refreshParameters
  return { ...refreshParameters, parameters: [...parameters, ["scope", scope]] }
}

/**
 * Adds what a member needs beyond the log's settings to refresh a login of this provider. Adds
 * nothing for a plain one, so that older releases can still refresh it.
 *
 * @param agreed the client that the log names.
 */
export function withProviderParameters(
  refreshParameters: RefreshParameters | undefined,
  { format, settings }: KnownProvider,
  agreed: ClientIdentity = settings,
): RefreshParameters | undefined {
  const added = {
    ...(!isSameClient(agreed, settings) && { client: identityOf(settings) }),
    ...(!isStandardFormat(format) && { format }),
  }
  if (Object.keys(added).length === 0) return refreshParameters
  return { parameters: [], ...refreshParameters, ...added }
}

/**
 * Returns the settings for a login of a profile without an application. The cluster's may be newer
 * than the profile's.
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

/**
 * Returns the settings that the cluster is told at its first login.
 *
 * @param policy from the server's metadata. It is used if no policy was named.
 */
export function firstLoginProviderSettings(
  own: KnownProvider,
  policy: ReplayPolicy | undefined = certainReplayPolicy(serverOfSettings(own.settings)),
): ProviderSettings {
  if (own.isPolicyOpen !== true || policy === undefined) return own.settings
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
  if (!isSameClient(known, wanted)) throw providerMismatch("the cluster", known, wanted)
  const isNewSecret = change.clientSecret !== undefined && known.clientAuthentication === "none"
  const isSaid = change.clientAuthentication !== undefined || isNewSecret
  return {
    ...known,
    ...(isSaid && { clientAuthentication: wanted.clientAuthentication }),
    ...(change.scope !== undefined && { scope: wanted.scope }),
    ...(change.replayPolicy !== undefined && { replayPolicy: wanted.replayPolicy }),
  }
}

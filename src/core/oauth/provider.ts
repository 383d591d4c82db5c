/**
 * Decides whether two sets of settings name the same provider, and what an application may do with
 * a login of another one. The log names one client for the life of a cluster. A login of any other
 * client names that client itself, and is called a moved login.
 */

import { isJsonObject } from "./json.ts"
import { parseReplayPolicy, toleratesReplay, stricterPolicy } from "./policy.ts"
import { serverOfSettings } from "./servers/find.ts"
import type { Endpoints, KnownServer } from "./servers/known-server.ts"
import type { ClientIdentity, ProviderSettings, ReplayPolicy, RequestFormat } from "./types.ts"

/** A provider as an application or the user has given it. Stored and sent: keep the field names. */
export interface KnownProvider {
  readonly settings: ProviderSettings
  readonly clientSecret: string | null
  /** True if no replay policy was named, so that `settings` have the default. */
  readonly isPolicyOpen?: boolean | undefined
  /** For logins and logouts on this device. Absent if they come from the server's metadata. */
  readonly endpoints?: Endpoints | undefined
  readonly format?: RequestFormat | undefined
  /** The clients that earlier versions of the application used. */
  readonly replaces?: readonly ClientIdentity[] | undefined
}

/** The most clients that an application replaces, and that a device remembers. */
export const CLIENTS_MAX = 16

export function identityOf({ clientId, issuer, tokenEndpoint }: ClientIdentity): ClientIdentity {
  return { issuer, tokenEndpoint, clientId }
}

/** False if it has a field of a later release, which may decide where tokens go. */
export function isClientIdentity(value: unknown): value is ClientIdentity {
  if (!isJsonObject(value)) return false
  const { clientId, issuer, tokenEndpoint, ...others } = value
  const hasUrls = [issuer, tokenEndpoint].every((url) => url === null || typeof url === "string")
  return hasUrls && typeof clientId === "string" && Object.keys(others).length === 0
}

/**
 * Returns the setting that makes them two providers, or null if they are the same. Beside a token
 * endpoint an issuer may be added or left out, because refreshes still go to the same address.
 */
export function differingIdentity(
  one: ClientIdentity,
  other: ClientIdentity,
): keyof ClientIdentity | null {
  if (one.issuer !== null && other.issuer !== null && !isOneIssuer(one.issuer, other.issuer))
    return "issuer"
  if (!isOneUrl(one.tokenEndpoint, other.tokenEndpoint)) return "tokenEndpoint"
  return one.clientId === other.clientId ? null : "clientId"
}

/** The scheme, host and port of an address without user information, and the slash after them. */
const ORIGIN = /^(https?):\/\/([\w.-]+|\[[\d:.a-f]+\])(?::(\d*))?(?:\/|(?=[?#])|$)/i

/**
 * Normalizes the case of the scheme and host, a default port and an empty path (RFC 3986 §6.2.3).
 * Everything else stays as it is, so two different addresses never become equal.
 */
function normalized(url: string): string {
  return url.replace(ORIGIN, (_, scheme: string, host: string, port: string | undefined) => {
    const defaultPort = scheme.toLowerCase() === "https" ? 443 : 80
    return `${scheme}://${host}:${port ? Number(port) : defaultPort}/`.toLowerCase()
  })
}

function isOneUrl(one: string | null, other: string | null): boolean {
  if (one === other || one === null || other === null) return one === other
  return normalized(one) === normalized(other)
}

/** An issuer has its metadata at the same addresses with and without a final slash. */
function isOneIssuer(one: string, other: string): boolean {
  const bare = (url: string): string => normalized(url).replace(/\/$/, "")
  return one === other || bare(one) === bare(other)
}

export function isSameClient(one: ClientIdentity, other: ClientIdentity): boolean {
  return differingIdentity(one, other) === null
}

/** What a client is to an application: its own, that of an earlier version, or neither. */
export type ClientRelation = "same" | "replaced" | "unknown"

export function relationTo(
  { replaces = [], settings }: KnownProvider,
  client: ClientIdentity,
): ClientRelation {
  if (isSameClient(settings, client)) return "same"
  return replaces.some((one) => isSameClient(one, client)) ? "replaced" : "unknown"
}

export function findProvider(
  providers: readonly KnownProvider[],
  client: ClientIdentity,
): KnownProvider | undefined {
  return providers.findLast(({ settings }) => isSameClient(settings, client))
}

/**
 * Returns the provider with its addresses spelled as in the known settings of the same client,
 * because the log compares them letter by letter.
 */
export function inKnownSpelling(
  provider: KnownProvider,
  known: readonly (KnownProvider | null)[],
): KnownProvider {
  const { settings } = provider
  const saved =
    findProvider(
      known.filter((one) => one !== null),
      settings,
    )?.settings ?? settings
  const issuer = settings.issuer && (saved.issuer ?? settings.issuer)
  return { ...provider, settings: { ...settings, issuer, tokenEndpoint: saved.tokenEndpoint } }
}

/** True if both are the same client, with the same secret, headers and encoding. */
export function hasSameCredentials(one: KnownProvider, other: KnownProvider): boolean {
  const isSameFormat = JSON.stringify(one.format) === JSON.stringify(other.format)
  return (
    isSameFormat &&
    one.clientSecret === other.clientSecret &&
    isSameClient(one.settings, other.settings)
  )
}

/**
 * Returns the list with this provider at its end, in place of older settings of the same client.
 */
export function withProvider(
  providers: readonly KnownProvider[],
  provider: KnownProvider,
): readonly KnownProvider[] {
  const others = providers.filter(({ settings }) => !isSameClient(settings, provider.settings))
  return [...others, provider].slice(-CLIENTS_MAX)
}

/** Returns the server's replay policy if it is certain. */
export function certainReplayPolicy(known: KnownServer | null): ReplayPolicy | undefined {
  const policy = parseReplayPolicy(known?.replayPolicy ?? "")
  return policy.ok ? policy.value : undefined
}

/** Returns the policy that the application or the user has declared, if any. */
function namedReplayPolicy(own: KnownProvider | undefined): ReplayPolicy | undefined {
  return own?.isPolicyOpen === true ? undefined : own?.settings.replayPolicy
}

/**
 * Returns the policy that was declared for a client on this device, if any.
 *
 * @param own what an application has given to the device for that client.
 * @param chosen the settings whose policy the user has named, as with the CLI.
 */
export function declaredReplayPolicy(
  client: ClientIdentity,
  own: KnownProvider | undefined,
  chosen: ProviderSettings | null = null,
): ReplayPolicy | undefined {
  const ofUser = chosen !== null && isSameClient(chosen, client) ? chosen.replayPolicy : undefined
  return namedReplayPolicy(own) ?? ofUser
}

const STRICT: ReplayPolicy = { type: "strict" }

/**
 * Returns the replay policy by which a device treats a login. It is never laxer than the device's
 * own.
 *
 * @param agreed the settings in the log.
 * @param own what the device was given for the login's client.
 */
export function replayPolicyFor(
  client: ClientIdentity,
  agreed: ProviderSettings,
  own: KnownProvider | undefined,
): ReplayPolicy {
  const named = namedReplayPolicy(own)
  if (isSameClient(agreed, client))
    return named === undefined ? agreed.replayPolicy : stricterPolicy(agreed.replayPolicy, named)
  // The log's policy describes another server. But it still decides who may take a lock over.
  const policy = named ?? certainReplayPolicy(serverOfSettings(client)) ?? STRICT
  return toleratesReplay(policy.type) && policy.type !== agreed.replayPolicy.type ? STRICT : policy
}

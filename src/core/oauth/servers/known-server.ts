/**
 * What quorate knows about authorization servers, so that the user needn't set it. The user's
 * options count first, then the server's own metadata, then these facts.
 */

import type { ClientAuthentication } from "../types.ts"

// Sources of many facts.

export const ALLAUTH_SOURCE = "pennersr/django-allauth docs/socialaccount/providers"
export const NANGO_SOURCE = "NangoHQ/nango packages/providers/providers.yaml"
export const NANGO_DOCS_SOURCE = "NangoHQ/nango docs/api-integrations"

export interface Endpoints {
  readonly authorization?: string
  readonly token?: string
  /** The endpoint for refreshes, if it isn't the one for codes. */
  readonly refresh?: string
  readonly device?: string
  readonly revocation?: string
}

/**
 * - `independent`: it has its own tokens, and leaves the first alone.
 * - `shares-grant`: both work, but reuse or revocation of one may revoke the other.
 * - `may-evict`: it revokes the first, depending on a setting of the server.
 * - `evicts`: it always revokes the first.
 */
export type SecondLoginEffect = "independent" | "shares-grant" | "may-evict" | "evicts"

/** The effects that can cost the first login. */
export type SecondLoginRisk = Extract<SecondLoginEffect, "evicts" | "may-evict">

export function asSecondLoginRisk(effect: unknown): SecondLoginRisk | undefined {
  return effect === "evicts" || effect === "may-evict" ? effect : undefined
}

export interface KnownServer {
  readonly name: string
  /**
   * Matches the host of the issuer, or of the token endpoint if there is no issuer. Absent if the
   * product runs on any host and is recognised by `looks`.
   */
  readonly host?: RegExp
  readonly path?: RegExp
  /** Matches the metadata of this product on any host. The names are those of RFC 8414. */
  readonly looks?: Readonly<Record<string, RegExp>>
  /** The endpoints that are missing in the metadata. `$issuer` stands for the issuer. */
  readonly endpoints?: Endpoints
  /** Set if the server's metadata contains the endpoints of another product. */
  readonly isMetadataWrong?: true
  /** The scope to ask for if none is set, so that the server gives a refresh token. */
  readonly scope?: string
  readonly scopeSeparator?: string
  /** The parameter in which a public client requests its scopes, if that is not `scope`. */
  readonly publicScopeParameter?: string
  /** Parameters for the login page. */
  readonly parameters?: Readonly<Record<string, string>>
  /** The `prompt` that lets the user choose an account, if the metadata doesn't name it. */
  readonly accountPrompt?: string
  /** Matches the authorization endpoints that reject `resource`, because the scope names the API. */
  readonly rejectsResourceAt?: RegExp
  /** Set if the server rejects a refresh that doesn't repeat the login's scope. */
  readonly repeatsScope?: true
  /** The kind of client that `quorate up` describes comes first. */
  readonly clientAuthentication?: readonly ClientAuthentication[]
  /** Set if the server rejects PKCE (RFC 7636) from a client that has a secret. */
  readonly refusesPkceWithSecret?: true
  /** Set if the audience of a client's assertion must be the token endpoint, not the issuer. */
  readonly hasEndpointAsAudience?: true
  /** The same as `provider.replayPolicy`. Only set if no setting of the server can change it. */
  readonly replayPolicy?: string
  /** Advice for the user, if a setting of the server decides. */
  readonly policyAdvice?: string
  /**
   * Set if a refresh revokes the login's previous access token. Some of these servers also narrow
   * the login to the scope of the refresh. So a login can only have one access token at a time.
   */
  readonly hasOneToken?: true
  /**
   * Set if a login may name several targets in spite of `hasOneToken`, because existing logins do.
   * It doesn't mean that the server issues a token of its own for each target.
   */
  readonly allowsTargets?: true
  /** The server accepts a refresh only in the last seconds of the access token: this many. */
  readonly refreshWindowSeconds?: number
  /** Set if a revocation (RFC 7009) leaves the user's other logins with the same client alone. */
  readonly endsOneLogin?: true
  /** What a second login of the same user and client does to the first. Absent if unknown. */
  readonly secondLogin?: SecondLoginEffect
  /** How many logins a user may have with one client. The next one revokes the oldest. */
  readonly loginsMax?: number
  /** Set if the server compares the whole redirect URI, including the port. */
  readonly fixedRedirect?: true
  /**
   * Set if the redirect URI of a local program must use `localhost`, because the server rejects
   * 127.0.0.1, or doesn't say that it accepts it.
   */
  readonly needsLocalhost?: true
  /** Set if `quorate up` offers this service by name. */
  readonly offer?: ClientRegistrationGuide
  /** Where all of this can be read. */
  readonly from: readonly [string, ...string[]]
  /** The day on which this entry was last compared with its sources. */
  readonly read: string
}

/** What people need in order to register a client. */
export interface ClientRegistrationGuide {
  /** @defaultValue the server's name */
  readonly name?: string
  /** `*` stands for the user's answer to `asks`. */
  readonly issuer: string
  /** A question about the issuer, for services where each company has its own. */
  readonly asks?: string
  /** The page where people register a client. `*` as above. */
  readonly page: string
  /** What to choose on that page. */
  readonly choose?: string
  /** A limit of the service that users should know before they register a client. */
  readonly caveat?: string
  /** The page asks for no redirect address: this kind of client may use any on its own machine. */
  readonly takesAnyRedirect?: true
  /** An example of a scope, for services that need one and have no useful default. */
  readonly scope?: string
}

/** True if a token for a second target would make that of the first useless. */
export function refusesTargets({ allowsTargets, hasOneToken }: KnownServer): boolean {
  return hasOneToken === true && allowsTargets !== true
}

/**
 * Returns how a client authenticates. If the server doesn't support the usual way, the secret is
 * sent in the form.
 *
 * @param supported the ways that the server supports, if that is known.
 */
export function usableMethod(
  wanted: ClientAuthentication,
  supported: readonly string[],
): ClientAuthentication {
  const isForm = supported.includes("client_secret_post") && !supported.includes(wanted)
  return isForm && wanted === "client_secret_basic" ? "client_secret_post" : wanted
}

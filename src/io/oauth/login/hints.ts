/**
 * The sentences that say what a login has asked for, and what to change after it has failed. They
 * name the library's options, which the CLI replaces with commands. None advises what was sent.
 */

import type { AuthorizationServer, Client } from "oauth4webapi"

import { quote } from "../../../core/base/errors.ts"
import { quoteUrl, shownIfUrl, shownUrl } from "../../../core/base/shown-url.ts"
import { isEndpointAllowedForIssuer } from "../../http/target.ts"

/** What all requests of one login have in common. */
export interface AskedLogin {
  readonly server: AuthorizationServer
  readonly client: Client
  /** How the client authenticates. */
  readonly credential: "none" | "secret" | "key"
  /** True if the requests have a DPoP proof, or headers of the application. */
  readonly hasCustomHeaders: boolean
  /** Separated by spaces. Null means the server's default. */
  readonly scope: string | null
  /** The scope that quorate has chosen, if the provider's settings name none. */
  readonly defaultScope: string | null
}

export type LoginFlow = "browser" | "device"

const CREDENTIAL = { none: "without a secret", secret: "with a secret", key: "with a key" } as const

/** Completes "quorate asked". */
export function askedText({ client, credential, scope }: AskedLogin): string {
  const what = scope === null ? "the server's default scope" : `the scope ${quote(scope)}`
  return `as the client ${quote(shownIfUrl(client.client_id))}, ${CREDENTIAL[credential]}, for ${what}`
}

export function scopeHint({ defaultScope, scope }: AskedLogin): string {
  if (scope === null) return "The server may need a scope, such as openid. Set one with `scope`."
  if (scope !== defaultScope)
    return "Allow this client and user that scope at the provider. Or set another with `scope`."
  const other = asksOffline(scope) ? "one without offline_access" : "another"
  return `quorate has chosen that scope. Allow it for this client and user at the provider. Or set ${other} with \`scope\`.`
}

/** For `invalid_target` (RFC 8707 §2). */
export const RESOURCE_HINT: string =
  "The server doesn't accept the API that the tokens are for. Allow this client that API at the provider. Or choose another one, or none, with `resource`."

/** Gitea answers with `server_error` if the user has already granted the client another scope. */
export const EARLIER_GRANT_HINT: string =
  "If you have authorized this client before with another scope, the server may reject the change. Then revoke that grant in your account's settings at the provider, and log in again."

export function clientHint({ credential }: AskedLogin): string {
  const id = "If the client ID is wrong, correct it with `clientId`."
  switch (credential) {
    case "none":
      return `${id} If the client has a secret, pass it with \`clientSecret\`.`
    case "secret":
      return `${id} If the secret is wrong or outdated, replace it with \`clientSecret\`. If the client is public, name it without a secret, with \`provider\`. If the server wants the secret sent another way, choose that with \`clientAuthentication\`.`
    case "key":
      return `${id} The provider must have the public key of the client's key.`
    default:
      return credential satisfies never
  }
}

/** For a token response without a refresh token. */
export function refreshTokenHint({ scope, server }: AskedLogin): string {
  if (server.grant_types_supported?.includes("refresh_token") === false)
    return "this server issues no refresh tokens, so quorate has nothing to share. Let each program log in by itself"
  const grant = 'Allow this client the grant type "Refresh token" at the provider'
  return asksOffline(scope)
    ? `${grant}, and let it use offline access.`
    : `${grant}. Many servers also need offline_access in the scope: add it with \`scope\`.`
}

function asksOffline(scope: string | null): boolean {
  return scope?.split(" ").includes("offline_access") === true
}

const FLOWS = {
  browser: ["authorization_endpoint", 'You can log in with a browser instead: `way: "browser"`.'],
  device: ["device_authorization_endpoint", 'You can log in with a code instead: `way: "device"`.'],
} as const

/** Advises this flow. Null if the server doesn't offer it. */
export function flowHint(server: AuthorizationServer, flow: LoginFlow): string | null {
  const [field, hint] = FLOWS[flow]
  const url = server[field]
  return url !== undefined && isEndpointAllowedForIssuer(server.issuer, url) ? hint : null
}

/** For a code that nobody has entered. The server's page may have shown an error. */
export function deviceTimeoutHint({ scope, server }: AskedLogin): string {
  const allowed =
    scope === null ? "may need a scope" : `must allow this client the scope ${quote(scope)}`
  return sentences(
    `Log in again. If the server's page shows an error, the provider ${allowed}, or the client may lack the grant type "Device code".`,
    flowHint(server, "browser"),
  )
}

/**
 * Says what to do about an error on the login page, which only the user sees.
 *
 * @param uri the redirect URI as the caller has named it. Without a port, any free one was used.
 * @param scope null for the server's default.
 */
export function loginPageErrorHint(uri: string, scope: string | null): string {
  const asked =
    scope === null ? "may also need a scope" : `must also allow the scope ${quote(scope)}`
  return `${redirectUriHint(uri)} The provider ${asked}. If the client ID is wrong, correct it with \`clientId\`.`
}

/** The beginning of {@link loginPageErrorHint}. */
export function redirectUriHint(uri: string): string {
  const hasAnyPort = uri.startsWith("http:") && !/^http:\/\/[^/]*:\d+(?:[/?]|$)/.test(uri)
  const allow = `If the server's page shows an error, the provider must allow this client the redirect URI ${shownUrl(uri)}`
  return hasAnyPort
    ? `${allow} with any port. If it compares the port, register a URI with a fixed one, and pass that with \`redirectUri\`.`
    : `${allow}. To use another registered URI, pass it with \`redirectUri\`.`
}

/** A server behind a reverse proxy may publish the addresses that it has on its own network. */
export function internalAddressHint(issuer: string, endpoint: string | undefined): string | null {
  if (typeof endpoint !== "string" || URL.parse(endpoint)?.origin === URL.parse(issuer)?.origin)
    return null
  return `If ${quoteUrl(endpoint)} is an internal address, the server's administrator has to set its public URL.`
}

export function sentences(...all: readonly (string | null)[]): string {
  return all.filter((one) => one !== null).join(" ")
}

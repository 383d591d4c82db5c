/**
 * What an interactive login asked the server for. It is stored with the login, because a standby
 * login has to ask for the same, and the server's response doesn't say what that was.
 */

import { isJsonObject } from "./json.ts"

type Parameters = Readonly<Record<string, string>>

/** Stored and sent, so the field names must not change. */
export interface LoginRequest {
  /** Null if the server chose the scope. */
  readonly scope: string | null
  /** The parameters of the authorization request that the caller set. */
  readonly parameters: Parameters
}

/** Every token pair repeats the request, so a longer one isn't stored. In characters. */
const LENGTH_MAX = 4_096

/** These apply to one visit of the login page, or contain a token. They aren't stored. */
const SINGLE_USE: ReadonlySet<string> = new Set([
  "id_token_hint",
  "invitation",
  "login_hint_token",
  "screen_hint",
])

/** These only change what the login page shows (OpenID Connect Core §3.1.2.1). */
const PRESENTATION: ReadonlySet<string> = new Set([
  "display",
  "domain_hint",
  "login_hint",
  "max_age",
  "prompt",
  "ui_locales",
])

/** These select the API or the tenant. */
const SELECTORS: ReadonlySet<string> = new Set(["audience", "organization", "resource"])

function only(parameters: Parameters, keeps: (name: string) => boolean): Parameters {
  return Object.fromEntries(Object.entries(parameters).filter(([name]) => keeps(name)))
}

/** Returns undefined if the request is too long to be stored. */
export function loginRequest(
  scope: string | null,
  parameters: Parameters = {},
): LoginRequest | undefined {
  const request = { scope, parameters: only(parameters, (name) => !SINGLE_USE.has(name)) }
  return isLoginRequest(request) ? request : undefined
}

export function isLoginRequest(value: unknown): value is LoginRequest {
  if (!isJsonObject(value)) return false
  const { parameters, scope } = value
  return (
    (scope === null || typeof scope === "string") &&
    isJsonObject(parameters) &&
    Object.values(parameters).every((one) => typeof one === "string") &&
    JSON.stringify(value).length <= LENGTH_MAX
  )
}

/** Returns the parameters that may decide what the tokens are good for. */
export function accessParameters({ parameters }: LoginRequest): Parameters {
  return only(parameters, (name) => !PRESENTATION.has(name))
}

/**
 * Returns the parameters for a second login with the same access.
 *
 * @param own the caller's. They may change the login page, but not the access.
 */
export function secondLoginParameters(first: LoginRequest, own: Parameters = {}): Parameters {
  const added = only(own, (name) => !SELECTORS.has(name))
  return { ...first.parameters, ...added, ...accessParameters(first) }
}

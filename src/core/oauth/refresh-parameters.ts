/**
 * Checks the parameters and keys that a login adds to each of its refreshes
 * ({@link RefreshParameters}).
 */

import type { Parsed } from "../base/loose-json.ts"
import type { RefreshParameters, SigningKey } from "./types.ts"

/** The refresh parameters of a login, as the application or the user sets them. */
export interface RefreshParameterOptions {
  /** The resource indicator of the API that the tokens are for, or a list of them (RFC 8707). */
  readonly resource?: string | readonly string[] | undefined
  /** Extra parameters for each refresh request, if the server needs them. */
  readonly refreshParameters?: Readonly<Record<string, string>> | undefined
  /**
   * Requests sender-constrained tokens (DPoP, RFC 9449). `true` generates a new key. To import
   * tokens that are already sender-constrained, pass their private JSON Web Key.
   */
  readonly dpop?: boolean | SigningKey | undefined
  /**
   * The client's private key, if the client authenticates with one (`private_key_jwt`): a PEM or a
   * JSON Web Key.
   */
  readonly clientKey?: string | Readonly<Record<string, unknown>> | undefined
}

/** The parameters that a request already has, or that would change its type. */
const TAKEN = new Set(
  `grant_type refresh_token client_id client_secret client_assertion client_assertion_type code code_verifier
   device_code`.split(/\s+/),
)
/**
 * The limit for all names and values together, in characters. They are stored with the refresh
 * token in each token pair.
 */
const LENGTH_MAX = 8_192

/** Checks the refresh parameters. The value is null if the login needs no refresh parameters. */
export function checkedRefreshParameters(
  options: RefreshParameterOptions,
): Parsed<RefreshParameters | null> {
  const { refreshParameters = {}, resource = [] } = options
  const resources = typeof resource === "string" ? [resource] : resource
  for (const one of resources) {
    const problem = resourceProblem(one)
    if (problem !== null) return { ok: false, problem: `resource: ${problem}` }
  }
  const others = Object.entries(refreshParameters)
  for (const [name, value] of others) {
    const problem = parameterProblem(name, value)
    if (problem !== null) return { ok: false, problem: `refreshParameters: ${problem}` }
  }
  const parameters = [...resources.map((one) => ["resource", one] as const), ...others]
  if (parameters.flat().join("").length > LENGTH_MAX) {
    const problem = `resource and refreshParameters: must not have more than ${LENGTH_MAX} characters together`
    return { ok: false, problem }
  }
  return { ok: true, value: parameters.length === 0 ? null : { parameters } }
}

/**
 * Returns what is wrong with the name of an API, or null. It must be an absolute URI without a
 * fragment (RFC 8707 §2).
 */
export function resourceProblem(text: unknown): string | null {
  if (typeof text !== "string" || !/^[a-z][a-z0-9+.-]*:[\x21-\x7e]+$/i.test(text))
    return "must be an absolute URI, such as https://api.example"
  return text.includes("#") ? "must have no #fragment (RFC 8707 section 2)" : null
}

function parameterProblem(name: string, value: unknown): string | null {
  if (!/^[\x21-\x7e]+$/.test(name)) return "a name must be printable ASCII without spaces"
  if (name === "resource") return "resource has its own option"
  if (TAKEN.has(name)) return `${name} is set by the request itself`
  const isText = typeof value === "string" && /^[\x20-\x7e]*$/.test(value)
  return isText ? null : `${name} must be printable ASCII`
}

/**
 * Returns the parameters for the request that gets a login's first tokens. `scope` is left out,
 * because RFC 6749 §4.1.3 doesn't allow it there, and `redirect_uri`, which is the login's own.
 */
export function exchangeParameters(
  loginParameters: RefreshParameters | null,
): RefreshParameters["parameters"] {
  const parameters = loginParameters?.parameters ?? []
  return parameters.filter(([name]) => name !== "scope" && name !== "redirect_uri")
}

/** Returns the APIs that the login is for. The login page needs them too. */
export function resourcesOf(loginParameters: RefreshParameters | null): readonly string[] {
  return (loginParameters?.parameters ?? [])
    .filter(([name]) => name === "resource")
    .map(([, value]) => value)
}

/**
 * Decides how the provider's `encoding` and `headers` apply to each request to its server. They are
 * for servers that depart from RFC 6749 §3.2.
 */

import { isJsonObject } from "./json.ts"
import type { Pairs, RefreshParameters, RequestFormat } from "./types.ts"

/** The headers that describe the connection or the body, or differ from request to request. */
const TAKEN = new Set(
  `accept-encoding connection content-encoding content-length content-type dpop expect host
   idempotency-key keep-alive proxy-authorization te trailer transfer-encoding upgrade`.split(
    /\s+/,
  ),
)
/** The limit for all names and values together, in characters. Each token pair repeats them. */
const LENGTH_MAX = 4_096

/** Returns what is wrong with the headers, or null. Never quotes a value, which may be a secret. */
export function headersProblem(headers: Pairs): string | null {
  if (headers.flat().join("").length > LENGTH_MAX)
    return `must not have more than ${LENGTH_MAX} characters together`
  const seen = new Set<string>()
  for (const [given, value] of headers) {
    const name = given.toLowerCase()
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(given)) return "a name must be a token (RFC 9110 section 5.1)"
    if (TAKEN.has(name)) return `${name} is set by the request itself`
    if (seen.has(name)) return `${name} is given twice`
    if (!/^[\x20-\x7e]*$/.test(value)) return `${name} must be printable ASCII, without line breaks`
    seen.add(name)
  }
  return null
}

export function isPairs(value: unknown): value is Pairs {
  const isPair = (one: unknown): boolean =>
    Array.isArray(one) && one.length === 2 && one.every((text) => typeof text === "string")
  return Array.isArray(value) && value.every(isPair)
}

/** False if it has a field or a value of a later release. */
export function isRequestFormat(value: unknown): value is RequestFormat {
  if (!isJsonObject(value)) return false
  const { encoding = "form", headers = [], ...others } = value
  const isKnown = (encoding === "form" || encoding === "json") && Object.keys(others).length === 0
  return isKnown && isPairs(headers) && headersProblem(headers) === null
}

/** True if every release sends such requests. */
export function isStandardFormat({ encoding, headers = [] }: RequestFormat = {}): boolean {
  return encoding !== "json" && headers.length === 0
}

/** What an application names now counts, because an update may have changed it since the login. */
export function withFormat(
  ofLogin: RefreshParameters | null = null,
  format: RequestFormat | undefined,
): RefreshParameters | null {
  if (format === undefined) return ofLogin
  return { parameters: [], ...ofLogin, format: { ...ofLogin?.format, ...format } }
}

/** `auxiliary` is a device authorization, a pushed authorization request or a revocation. */
type RequestKind = "metadata" | "token" | "auxiliary"

/**
 * Returns the format of a request, and the format in which to repeat it if the server rejects it.
 * A token request is never repeated, because even a rejected one may have used up its grant.
 */
export function formatsFor(
  kind: RequestKind,
  format: RequestFormat = {},
): readonly [first: RequestFormat, ...fallback: RequestFormat[]] {
  const { encoding, headers = [] } = format
  // A gateway may want its key for the metadata too, while other servers reject credentials there.
  if (kind === "metadata") return headers.length > 0 ? [{ headers }, {}] : [{}]
  // Many servers want JSON only at their token endpoint.
  return kind === "auxiliary" && encoding === "json" ? [{ headers }, format] : [format]
}

/**
 * True if the encoding may be the reason for this status. A server that can't read a body may also
 * miss the client ID (401), or fail in its parser (500).
 */
export function mayRejectEncoding(status: number): boolean {
  return status >= 400 && status <= 500 && status !== 429
}

/** Returns the headers of a request in this format. All names are in lower case. */
export function formatHeaders(
  own: Readonly<Record<string, string>>,
  { encoding, headers = [] }: RequestFormat = {},
): Record<string, string> {
  const type = encoding === "json" && { "content-type": "application/json" }
  return { ...own, ...Object.fromEntries(headers), ...type }
}

/** Returns a form as a JSON object. A name that occurs more than once gets a list. */
export function formAsJson(form: Pairs): string {
  const fields = form.map(([name, value]) => {
    const values = form.filter(([other]) => other === name).map(([, one]) => one)
    return [name, values.length > 1 ? values : value]
  })
  return JSON.stringify(Object.fromEntries(fields))
}

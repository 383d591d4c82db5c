/** Finds the refresh in a request that a program is about to send, whatever library has made it. */

import { createHash } from "node:crypto"

import { isJsonObject, objectOf, parseJson } from "../../../src/core/oauth/json.ts"

export interface FoundRequest {
  readonly url: string
  /** The names are in lower case. */
  readonly headers: readonly (readonly [name: string, value: string])[]
  readonly text: string
  readonly signal: AbortSignal | null
}

/** One refresh, as the program would have sent it. */
export interface Refresh extends Omit<FoundRequest, "text"> {
  /** Where the refresh token came from: origin and path. The token never goes anywhere else. */
  readonly place: string
  readonly refreshToken: string
  /**
   * A hash of all that the answer depends on, besides the login: client, scope, resource, DPoP key.
   * Two callers can only share an answer if they ask for the same.
   */
  readonly kind: string
  /** Returns the body with another refresh token. */
  readonly bodyWith: (refreshToken: string) => string
}

/** Parameters that only name the program or the request. MSAL changes them for each request. */
const NOISE = /^(?:x-client-|x-ms-|x-app-|client-request-id$|client_info$)/
/** Parameters that say who asks, and not for what. The client's ID is compared separately. */
const PROOFS: ReadonlySet<string> = new Set(
  "grant_type refresh_token client_id client_secret client_assertion client_assertion_type".split(
    " ",
  ),
)
/** Headers that belong to one connection, or to the body before it was changed. */
const NOT_PASSED_ON = /^(?:accept-encoding|connection|content-length|host|transfer-encoding)$/

/** Returns null if the request isn't a refresh. */
export function refreshIn({ headers, signal, text, url }: FoundRequest): Refresh | null {
  const { authorization = "", dpop = "" } = Object.fromEntries(headers)
  const { origin, pathname, searchParams } = new URL(url)
  const isJson = text.trimStart().startsWith("{")
  const json = isJson ? parseJson(text) : undefined
  const pairs = isJsonObject(json) ? Object.entries(json) : [...new URLSearchParams(text)]
  const all = [...searchParams, ...pairs]
  const { client_id: id, grant_type: grant } = Object.fromEntries(all)
  const { refresh_token: refreshToken } = Object.fromEntries(pairs)
  if (grant !== "refresh_token" || typeof refreshToken !== "string" || refreshToken === "")
    return null
  const [, basic = ""] = /^Basic (.*)$/i.exec(authorization) ?? []
  const client = id ?? Buffer.from(basic, "base64").toString().split(":")[0]
  const wanted = all
    .filter(([name]) => !PROOFS.has(name) && !NOISE.test(name))
    .map(([name, value]) => JSON.stringify([name, name === "scope" ? sorted(value) : value]))
  const kind = JSON.stringify([client, keyOfProof(dpop), wanted.toSorted()])
  return {
    url,
    place: origin + pathname,
    headers: headers.filter(([name]) => !NOT_PASSED_ON.test(name)),
    refreshToken,
    kind: createHash("sha256").update(kind).digest("hex"),
    signal,
    bodyWith(other) {
      if (other === refreshToken) return text
      if (isJson) return JSON.stringify({ ...(json as object), refresh_token: other })
      const form = new URLSearchParams(text)
      form.set("refresh_token", other)
      return form.toString()
    },
  }
}

const sorted = (scope: unknown): string => String(scope).split(" ").toSorted().join(" ")

/** The public key in a DPoP proof (RFC 9449). The token that comes works only with this key. */
function keyOfProof(proof: string): unknown {
  const head = parseJson(Buffer.from(proof.split(".")[0] ?? "", "base64url").toString())
  const { crv, e, kty, n, x, y } = objectOf(objectOf(head)["jwk"])
  return [crv, e, kty, n, x, y]
}

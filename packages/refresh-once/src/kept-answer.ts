/** How long a kept answer serves other callers, and what they get. */

import { claimsOf } from "../../../src/core/oauth/answers/lifetime.ts"
import { isJsonObject, type JsonObject, parseJson } from "../../../src/core/oauth/json.ts"
import type { SharedAnswer } from "./shared-refresh.ts"

const UNKNOWN_LIFE_MS = 300_000
const MARGIN_MS = 60_000
/** These headers were true for the connection, or are for the one who has sent the request. */
const NOT_KEPT =
  /^(?:connection|content-encoding|content-length|keep-alive|set-cookie|transfer-encoding)$/

/**
 * Returns how long the answer still serves another caller, in ms. Its tokens live for some time
 * from when it came. That doesn't depend on the server's clock, which may be wrong.
 */
export function remainingMs({ answer, at }: SharedAnswer): number {
  const fields = parseJson(answer.body)
  const passedMs = Date.now() - at
  if (!isJsonObject(fields) || passedMs < 0) return 0
  const lifeMs = Number(fields["expires_in"]) * 1_000 || UNKNOWN_LIFE_MS
  const { exp, iat } = claimsOf(fields["id_token"])
  const idLifeMs = fields["id_token"] === undefined ? Infinity : (Number(exp) - Number(iat)) * 1_000
  return Math.min(lifeMs - Math.min(MARGIN_MS, lifeMs / 4), idLifeMs || 0) - passedMs
}

/** Returns the answer as `fetch` does. */
export function responseFor({ answer, at, newest }: SharedAnswer): Response {
  const { body, error, headers, status } = answer
  if (error !== undefined)
    throw new TypeError("fetch failed", {
      cause: Object.assign(new Error(error.message), { code: error.code }),
    })
  const fields = parseJson(body)
  const isGranted = status < 300 && isJsonObject(fields)
  const text = isGranted ? JSON.stringify(current(fields, at, newest)) : body
  // A response such as a 204 may not even have an empty body.
  return new Response(text || null, {
    status,
    headers: headers.filter(([name]) => !NOT_KEPT.test(name)) as [string, string][],
  })
}

/** Lifetimes have become shorter since the answer came, and its refresh token may be replaced. */
function current(fields: JsonObject, at: number, newest: string): JsonObject {
  const passed = Math.max(0, Math.round((Date.now() - at) / 1_000))
  const changed = Object.entries(fields).map(([name, value]) => {
    if (name === "refresh_token") return [name, newest]
    if (!name.endsWith("expires_in") || !(Number(value) > 0)) return [name, value]
    const left = Number(value) - passed
    return [name, typeof value === "string" ? String(left) : left]
  })
  return Object.fromEntries(changed) as JsonObject
}

/**
 * Reads how long an access token is valid: from any of the fields that servers use, in any unit, or
 * from the token itself if it is a JWT.
 *
 * In a response that has just arrived, a number of seconds is best, because it doesn't depend on
 * this machine's clock. A file may be old, so there a date is better than a number of seconds.
 */

import { parseHttpDate, parseDate, type ParsedDate } from "../dates.ts"
import { type FieldFinder, type JsonObject, asObjectOrEmpty, parseJson } from "../json.ts"
import { decodeBase64Url, decodeUtf8 } from "../text.ts"

/** The lifetime of an access token if the server doesn't say it, in seconds. */
export const ASSUMED_LIFETIME_SECONDS = 3_600

/**
 * What a response or a file says about the lifetime of its access token. A field is null if there
 * is nothing that can be read.
 */
export interface Lifetime {
  readonly seconds: number | null
  /** When the token expires, epoch ms. */
  readonly endsAtMs: number | null
  /** True if the time had no time zone and was read as UTC. */
  readonly lacksZone: boolean
  /** What the token itself says, if it is a JWT. */
  readonly jwt: { readonly seconds: number | null; readonly endsAtMs: number } | null
  /** The field that exists but doesn't contain a time or a number. */
  readonly fault: "expires_in" | "expires_at" | null
}

export const EXPIRY_FIELDS: readonly string[] =
  `expires_at expiry expiry_date expires_on expiration expiration_date expiration_time exp valid_until token_expiry
  token_expires_at access_token_expiry access_token_expires_at access_token_expiration_date`.split(
    /\s+/,
  )
export const LIFETIME_FIELDS: readonly string[] =
  "expires_in expires_in_seconds access_token_expires_in expires".split(" ")

/** A hundred years. A larger number isn't a lifetime. */
const LIFETIME_SECONDS_MAX = 3_153_600_000
/**
 * Thirty years. Some servers write a time in Unix seconds into `expires_in`. A number larger than
 * this is such a time.
 */
export const TIME_SECONDS_MIN = 1_000_000_000
/**
 * Tells seconds from milliseconds: until the year 2286, a time in Unix seconds has ten digits, and
 * one in milliseconds has thirteen.
 */
export const UNIX_SECONDS_MAX = 99_999_999_999

export function readLifetime(fields: FieldFinder, accessToken: string): Lifetime {
  const [lifetime] = fields(...LIFETIME_FIELDS)
  const given = parseLifetimeSeconds(lifetime)
  const seconds = given !== null && given < TIME_SECONDS_MIN ? given : null
  const named = fields(...EXPIRY_FIELDS)
  const times = seconds === null ? [...named, lifetime] : named
  const end = earliestTime(times)
  return {
    seconds,
    endsAtMs: end?.ms ?? null,
    lacksZone: end?.hasZone === false,
    jwt: lifeOfJwt(accessToken),
    fault:
      end === null && named.length > 0
        ? "expires_at"
        : end === null && seconds === null && lifetime !== undefined
          ? "expires_in"
          : null,
  }
}

/**
 * Returns for how many seconds a token is valid, if its response came at `nowMs`. Returns null if
 * the response doesn't say so.
 *
 * If the token is a JWT, the shorter of the two lifetimes counts. The response may promise too
 * much, because some servers write milliseconds by mistake.
 */
export function secondsLeft({ endsAtMs, jwt, seconds }: Lifetime, nowMs: number): number | null {
  const stated = seconds ?? (endsAtMs === null ? null : Math.max(0, (endsAtMs - nowMs) / 1_000))
  const byJwt = jwt?.seconds ?? null
  return stated === null || byJwt === null ? (stated ?? byJwt) : Math.min(stated, byJwt)
}

/**
 * Returns the claims of a JWT without checking its signature. Returns an empty object for any other
 * token.
 */
export function unverifiedJwtClaims(token: unknown): JsonObject {
  const payload = typeof token === "string" ? token.split(".", 3)[1] : undefined
  const bytes = payload === undefined ? null : decodeBase64Url(payload)
  return bytes === null ? {} : asObjectOrEmpty(parseJson(decodeUtf8(bytes)))
}

/**
 * Returns when a JWT expires (epoch ms), without checking its signature. Returns null if it doesn't
 * say so, or isn't a JWT.
 */
export function jwtExpiryMs(token: string): number | null {
  return lifeOfJwt(token)?.endsAtMs ?? null
}

/** Like {@link jwtExpiryMs}, and how long the JWT lives from its `iat`. */
export function lifeOfJwt(token: string): Lifetime["jwt"] {
  const { exp, iat } = unverifiedJwtClaims(token)
  if (typeof exp !== "number" || !(exp > 0 && exp <= UNIX_SECONDS_MAX)) return null
  const seconds = typeof iat === "number" && iat < exp ? exp - iat : null
  return { seconds, endsAtMs: exp * 1_000 }
}

/**
 * Returns a number of seconds, also if a server has sent it as text. Returns null if the value
 * isn't a lifetime.
 */
export function parseLifetimeSeconds(value: unknown): number | null {
  const digits = typeof value === "string" && /^\s*\d{1,10}(?:\.\d{1,9})?\s*$/.test(value)
  const seconds = digits ? Number(value) : value
  if (typeof seconds !== "number" || !Number.isFinite(seconds)) return null
  return seconds >= 0 && seconds <= LIFETIME_SECONDS_MAX ? seconds : null
}

/** Reads a number or a date. Returns null for any other value. */
export function readTime(value: unknown): ParsedDate | null {
  return earliestTime([value])
}

/**
 * Returns the earliest of these times, but prefers numbers. Azure's tools write the same time
 * twice: as a number, and as a date in local time.
 */
function earliestTime(values: readonly unknown[]): ParsedDate | null {
  const numbers = values.map(numberedTime).filter((ms) => ms !== null)
  if (numbers.length > 0) return { ms: Math.min(...numbers), hasZone: true }
  const dates = values.map(writtenTime).filter((time) => time !== null)
  return [...dates].sort((a, b) => a.ms - b.ms)[0] ?? null
}

/**
 * Reads a time that is a number of seconds, milliseconds, or smaller units. Windows PowerShell 5
 * writes `/Date(1893456000000)/`.
 */
function numberedTime(value: unknown): number | null {
  const text = typeof value === "string" ? value.trim() : ""
  const digits = /^(?:\/Date\()?(\d{1,19}(?:\.\d+)?)(?:[+-]\d{4})?(?:\)\/)?$/.exec(text)?.[1]
  const number = digits === undefined ? value : Number(digits)
  if (typeof number !== "number" || !(number >= 0) || number === Infinity) return null
  if (number <= UNIX_SECONDS_MAX) return number * 1_000
  let ms = number
  while (ms > 1_000 * UNIX_SECONDS_MAX) ms /= 1_000
  return ms
}

/**
 * Reads a date in text form. `1/2/2030` isn't accepted, because it means different days in
 * different countries.
 */
function writtenTime(value: unknown): ParsedDate | null {
  if (typeof value !== "string") return null
  const httpMs = parseHttpDate(value.trim())
  const time = httpMs === null ? parseDate(value.trim()) : { ms: httpMs, hasZone: true }
  // Go writes the year 1 if there is no time.
  return time === null ? null : { ...time, ms: Math.max(0, time.ms) }
}

/**
 * Finds the tokens in a tool's own file, and writes new ones in the form that the file has: the
 * same names, the same kind of time. Everything else in the file stays.
 */

import { quote, usageError } from "../../../../src/core/base/errors.ts"
import {
  ASSUMED_LIFETIME_SECONDS,
  ISSUE_TIME_FIELDS,
  EXPIRY_FIELDS,
  expiryOfSavedToken,
  LIFETIME_FIELDS,
  secondsLeft,
} from "../../../../src/core/oauth/answers/lifetime.ts"
import { readTokens } from "../../../../src/core/oauth/answers/tokens.ts"
import {
  isJsonObject,
  type JsonObject,
  parseJson,
  pathOf,
  plainName,
  pointedAt,
} from "../../../../src/core/oauth/json.ts"
import type { TokenResponse } from "../../../../src/core/oauth/types.ts"
import { withMembers } from "./json-text.ts"
import type { TokenFields } from "./types.ts"

/** The tokens in a file. */
export interface FileTokens {
  /** The object that holds the tokens, as it is in the file. */
  readonly object: JsonObject
  /** "" if there is none. */
  readonly accessToken: string
  readonly refreshToken: string | null
  /** When the access token ends, epoch ms. Null if nothing in the file says so. */
  readonly endsAtMs: number | null
}

/** New tokens from the server. */
export interface NewTokens extends Pick<
  TokenResponse,
  "accessToken" | "refreshToken" | "expiresInSeconds" | "scope" | "idToken"
> {
  /** How long the whole login lasts. Absent in the journal of 0.4.0. */
  readonly refreshExpiresInSeconds?: number | null
  /** Epoch ms. */
  readonly issuedAtMs: number
}

/**
 * A larger number isn't a time in seconds, but in ms or a smaller unit. Unix seconds have only ten
 * digits until the year 2286.
 */
const UNIX_SECONDS_MAX = 99_999_999_999
/**
 * An `expires_in` from this number on is more than 30 years. So it isn't a lifetime, but a time in
 * Unix seconds.
 */
const TIME_SECONDS_MIN = 1_000_000_000

/**
 * The end or the lifetime of the whole login, in the names that servers and tools use, such as
 * `refresh_token_expires_at`, `refreshExpiresIn` or `x_refresh_token_expires_in`.
 */
const REFRESH_TIME =
  /^x?(?:refresh(?:token)?|authorization)(?:expir(?:es|y|ation)(?:at|on|in|date|time|inseconds)?|timeout|validuntil|exp)$/

/**
 * @param modifiedAtMs when the file was written. If the file contains only a lifetime, the lifetime
 *   counts from then.
 * @returns null if the text isn't JSON, for instance because another program is just writing it.
 * @throws QuorateError `INVALID_OPTIONS` if there is no object at `fields.at`.
 */
export function readFileTokens(
  text: string,
  modifiedAtMs: number,
  fields: TokenFields,
): FileTokens | null {
  const whole = parseJson(text.trim())
  if (whole === undefined) return null
  const object = pointedAt(whole, fields.at)
  if (object === undefined && isJsonObject(whole)) return { ...EMPTY, object: {} }
  if (!isJsonObject(object)) {
    const message = `there is no JSON object at ${quote(fields.at ?? "", 128)} in the token file`
    throw usageError("INVALID_OPTIONS", message, "check `fields.at`")
  }
  const names = namesIn(object, fields)
  const { [names.access]: access, [names.refresh]: refresh } = object
  const ends = fields.expiresAt === undefined ? {} : { expires_at: object[fields.expiresAt] }
  const { lifetime, tokens } = readTokens({ ...object, ...ends, access_token: access })
  const seconds = secondsLeft(lifetime, modifiedAtMs)
  return {
    object,
    accessToken: tokens.accessToken,
    refreshToken: typeof refresh === "string" && refresh !== "" ? refresh : null,
    endsAtMs:
      expiryOfSavedToken(lifetime) ?? (seconds === null ? null : modifiedAtMs + seconds * 1_000),
  }
}

const EMPTY = { accessToken: "", refreshToken: null, endsAtMs: null }

/** Returns the file's text with new tokens, or null if the object is gone. */
export function withNewTokens(text: string, fields: TokenFields, tokens: NewTokens): string | null {
  const object = pointedAt(parseJson(text.trim()), fields.at)
  if (!isJsonObject(object)) return null
  const { accessToken, idToken, issuedAtMs, refreshToken, scope } = tokens
  const { refreshExpiresInSeconds: refreshSeconds } = tokens
  const seconds = tokens.expiresInSeconds ?? ASSUMED_LIFETIME_SECONDS
  const endsAtMs = issuedAtMs + seconds * 1_000
  const names = namesIn(object, fields)
  const changes: Record<string, unknown> = { [names.access]: accessToken }
  if (refreshToken !== null) changes[names.refresh] = refreshToken
  let hasEnd = false
  for (const [name, value] of Object.entries(object)) {
    const old = typeof value === "string" ? Number(value) : value
    const isTime =
      hasNameOf(name, LIFETIME_FIELDS) && typeof old === "number" && old >= TIME_SECONDS_MIN
    if (
      name === fields.expiresAt ||
      isTime ||
      (fields.expiresAt === undefined && hasNameOf(name, EXPIRY_FIELDS))
    ) {
      changes[name] = timeLike(value, endsAtMs, fields.time)
      hasEnd = true
    } else if (hasNameOf(name, LIFETIME_FIELDS))
      changes[name] = typeof value === "string" ? String(seconds) : seconds
    else if (hasNameOf(name, ISSUE_TIME_FIELDS))
      changes[name] = timeLike(value, issuedAtMs, fields.time)
    else if (refreshSeconds != null && REFRESH_TIME.test(plainName(name)))
      // The tool would ask for a new login at the old login's end.
      changes[name] =
        /in(?:seconds)?$|timeout$/.test(plainName(name)) && !(Number(value) >= TIME_SECONDS_MIN)
          ? typeof value === "string"
            ? String(refreshSeconds)
            : refreshSeconds
          : timeLike(value, issuedAtMs + refreshSeconds * 1_000, fields.time)
    else if (hasNameOf(name, ["id_token"]) && idToken !== undefined) changes[name] = idToken
    else if (hasNameOf(name, ["scope"]) && typeof value === "string" && scope !== null)
      changes[name] = scope
  }
  // A lifetime alone isn't enough. It counts from the time of the file, which changes when the file
  // is written for another reason.
  if (!hasEnd)
    changes[fields.expiresAt ?? "expires_at"] = timeLike(undefined, endsAtMs, fields.time)
  return withMembers(text, pathOf(fields.at), changes)
}

/** Returns the file's text without its refresh token, or null if the object is gone. */
export function withoutRefreshToken(text: string, fields: TokenFields): string | null {
  const object = pointedAt(parseJson(text.trim()), fields.at)
  if (!isJsonObject(object)) return null
  return withMembers(text, pathOf(fields.at), { [namesIn(object, fields).refresh]: undefined })
}

/**
 * Returns the place of the object that has a certain refresh token, as a JSON Pointer. Returns null
 * if there is none. The caller's own place comes first, because a file can have a token twice.
 */
export function placeOf(
  text: string,
  fields: TokenFields,
  isWanted: (refreshToken: string) => boolean,
): string | null {
  const has = (value: unknown): boolean =>
    isJsonObject(value) &&
    Object.values(value).some((one) => typeof one === "string" && isWanted(one))
  const find = (value: unknown, at: string): string | null => {
    if (has(value)) return at
    if (typeof value !== "object" || value === null) return null
    for (const [name, member] of Object.entries(value)) {
      const place = find(member, `${at}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`)
      if (place !== null) return place
    }
    return null
  }
  const whole = parseJson(text.trim())
  return has(pointedAt(whole, fields.at)) ? (fields.at ?? "") : find(whole, "")
}

function namesIn(
  object: JsonObject,
  fields: TokenFields,
): { readonly access: string; readonly refresh: string } {
  const find = (...wanted: readonly string[]): string | undefined =>
    wanted.flatMap((one) => Object.keys(object).filter((name) => hasNameOf(name, [one])))[0]
  return {
    access: fields.accessToken ?? find("access_token", "token") ?? "access_token",
    refresh: fields.refreshToken ?? find("refresh_token") ?? "refresh_token",
  }
}

/**
 * True if the name is one of the wanted ones in any spelling: `expiresAt` and `expires-at` count as
 * `expires_at`.
 */
function hasNameOf(name: string, wanted: readonly string[]): boolean {
  return wanted.some((one) => plainName(one) === plainName(name))
}

/** Returns a time in the same form as the value that it replaces. */
function timeLike(old: unknown, atMs: number, form: TokenFields["time"]): unknown {
  const number = typeof old === "string" && /^\d+(?:\.\d+)?$/.test(old.trim()) ? Number(old) : old
  if (form === "iso" || (form === undefined && typeof number === "string"))
    return dateLike(number, atMs)
  let unit = form === "milliseconds" ? 1 : 1_000
  // Some files have milliseconds, microseconds or nanoseconds.
  if (form === undefined && typeof number === "number")
    for (let rest = number; rest > UNIX_SECONDS_MAX; rest /= 1_000) unit /= 1_000
  const time = Math.floor(atMs / unit)
  return typeof old === "string" && typeof number === "number" ? String(time) : time
}

function dateLike(old: unknown, atMs: number): string {
  const date = new Date(atMs)
  if (typeof old === "string" && old.endsWith("GMT")) return date.toUTCString()
  const text = date.toISOString()
  return typeof old === "string" && !/\.\d/.test(old) ? text.replace(/\.\d+/, "") : text
}

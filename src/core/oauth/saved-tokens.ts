/**
 * Recognizes the fields of a saved login by their names. Tools use more names in their files than
 * servers do in token responses, such as `refresh` or `expiry_time`.
 *
 * A name with a prefix, such as `SLACK_REFRESH_TOKEN`, is never chosen without the user. The token
 * may belong to another service, and must not reach this login's authorization server.
 */

import { quote } from "../base/errors.ts"
import { EXPIRY_FIELDS, LIFETIME_FIELDS, readTime, TIME_SECONDS_MIN } from "./answers/lifetime.ts"
import { isJsonObject, type JsonObject, normalizeFieldName } from "./json.ts"

/** Names that the user has given, for a file whose names are not recognized. */
export interface CustomFieldNames {
  readonly accessToken?: string | undefined
  readonly refreshToken?: string | undefined
  readonly expiresAt?: string | undefined
}

export interface SavedNames {
  readonly access: string | undefined
  readonly refresh: string | undefined
  /** The fields that hold the access token's expiry. */
  readonly expiry: readonly string[]
  /** The fields that hold its lifetime in seconds. */
  readonly lifetime: readonly string[]
  /** The fields that hold the time at which it was issued. */
  readonly issued: readonly string[]
  /** The fields with a time that may be the issue time, but may also be about the account. */
  readonly dated: readonly string[]
}

const ACCESS_NAMES = ["accesstoken", "token", "oauthaccesstoken", "oauthtoken", "bearertoken"]
/** Words that follow the name of a time, as in `expires_at_utc`. */
const SUFFIX = "(?:at|on|date|time|stamp|ts|utc|iso|ms|millis|epoch|unix|seconds){0,3}"
const OTHER_EXPIRY = new RegExp(
  `^(?:access)?(?:token)?(?:exp(?:ir(?:y|es?|ed|ation))?|valid(?:until|to)|notafter)${SUFFIX}$`,
)
const OBTAINED =
  "issued?|obtain(?:ed|ment)|acquired|fetched|retrieved|received|requested|granted|generated|saved|refreshed|renewed"
const CHANGED = "created?|creation|updated?|modified|stored|cached|date|time|ts"
/** Words that precede the name of a time, as in `date_created`, or ASP.NET's `.issued`. */
const PREFIX = String.raw`(?:\.|date|time|last)?`
const ISSUE_TIME = new RegExp(
  `^${PREFIX}(?:iat|timestamp|(?:access)?(?:token)?(?:${OBTAINED})|(?:access)?token(?:${CHANGED})|last(?:token)?refresh)${SUFFIX}$`,
)
const DATE = new RegExp(`^${PREFIX}(?:${CHANGED})${SUFFIX}$`)
/** These names are times whatever their value is, so a refresh also fills an empty one. */
const USUAL_TIME =
  /^(?:(?:created|issued|obtained|received|saved)at|obtainmenttimestamp|lastrefresh)$/
/** The fields of a token response (RFC 6749 §5.1, OIDC Core §3.1.3.3), and their relatives. */
const RESPONSE_FIELD = /token|expir|^scopes?$/
/** A refresh token with such a prefix is not worth suggesting. */
const UNUSABLE_PREFIX = /old|prev|last|backup|crypt|hash/

const PLACES_SHOWN = 10

const isOneOf = (plain: string, names: readonly string[]): boolean =>
  names.some((name) => normalizeFieldName(name) === plain)

/** Returns the names of the fields that hold a refresh token with a prefix. */
export function prefixedRefreshNames(object: JsonObject): readonly string[] {
  return Object.keys(object).filter((name) => {
    const plain = normalizeFieldName(name)
    const isText = typeof object[name] === "string"
    return isText && /.refreshtoken$/.test(plain) && !UNUSABLE_PREFIX.test(plain)
  })
}

/** Yields a JSON Pointer to each object that passes the test. */
export function* findObjects(
  value: unknown,
  test: (object: JsonObject) => boolean,
  at = "",
): Generator<string, undefined> {
  if (typeof value !== "object" || value === null) return
  if (isJsonObject(value) && test(value)) yield at
  for (const [name, member] of Object.entries(value))
    yield* findObjects(member, test, `${at}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`)
}

/** Returns the places below the top level that have a refresh token. */
export function nestedLogins(root: unknown): readonly string[] {
  const isLogin = (object: JsonObject): boolean => {
    const token = object[savedNames(object).refresh ?? ""]
    return typeof token === "string" && token !== ""
  }
  return [...findObjects(root, isLogin)].filter((at) => at !== "")
}

/** Lists places for a hint. Only the user knows which of them belongs to which server. */
export function placesText(places: readonly string[]): string {
  const shown = places.slice(0, PLACES_SHOWN).map((at) => quote(at, 128))
  return shown.join(", ") + (places.length > PLACES_SHOWN ? ", and more" : "")
}

/** @param prefix what the names of the login's fields begin with, in plain spelling. */
export function savedNames(
  object: JsonObject,
  given: CustomFieldNames = {},
  prefix = "",
): SavedNames {
  const keys = Object.keys(object)
  const plain = (name: string): string => {
    const whole = normalizeFieldName(name)
    return whole.startsWith(prefix) ? whole.slice(prefix.length) : whole
  }
  const find = (wanted: string): string | undefined =>
    keys.find((name) => normalizeFieldName(name) === prefix + wanted)
  // `access` and `refresh` are common words, so they only count where no usual name is present.
  const short = (wanted: string): string | undefined => {
    const isShort = find("refreshtoken") === undefined && find("accesstoken") === undefined
    return isShort && typeof object[find("access") ?? ""] === "string" ? find(wanted) : undefined
  }
  // A `token` that is an object or a flag is something else.
  const isAccess = (name: string | undefined): boolean =>
    name !== undefined &&
    (plain(name) === "accesstoken" || typeof (object[name] ?? "") === "string")
  const access = given.accessToken ?? ACCESS_NAMES.map(find).find(isAccess) ?? short("access")
  const refresh = given.refreshToken ?? find("refreshtoken") ?? short("refresh")
  const expiry: string[] = []
  const lifetime: string[] = []
  for (const name of keys) {
    const value = object[name]
    const seconds = typeof value === "string" && value !== "" ? Number(value) : value
    const isDuration = typeof seconds === "number" && seconds < TIME_SECONDS_MIN
    const hasValue = typeof value === "number" || (typeof value === "string" && value !== "")
    if (name === given.expiresAt) expiry.push(name)
    else if (isOneOf(plain(name), LIFETIME_FIELDS))
      (isDuration || !hasValue ? lifetime : expiry).push(name)
    else if (given.expiresAt !== undefined) continue
    else if (isOneOf(plain(name), EXPIRY_FIELDS)) expiry.push(name)
    else if (hasValue && /\d/.test(String(value)) && OTHER_EXPIRY.test(plain(name)))
      (isDuration && seconds > 0 ? lifetime : expiry).push(name)
  }
  const times = keys.filter(
    (name) => (USUAL_TIME.test(plain(name)) || isTime(object[name])) && !expiry.includes(name),
  )
  const dates = times.filter((name) => DATE.test(plain(name)))
  const isResponseField = (name: string): boolean =>
    RESPONSE_FIELD.test(plain(name)) || [access, refresh, ...expiry].includes(name)
  // A date is about the token if nothing else is in the object. Doorkeeper sends `created_at`.
  const isAboutToken = (date: string): boolean => {
    const isAlone = keys.every((name) => name === date || isResponseField(name))
    const hasLifetime = lifetime.length > 0
    return plain(date) === "createdat" ? isAlone || hasLifetime : isAlone && hasLifetime
  }
  const issued = times.filter(
    (name) => ISSUE_TIME.test(plain(name)) || (dates.includes(name) && isAboutToken(name)),
  )
  return {
    access,
    refresh,
    expiry,
    lifetime,
    issued,
    dated: dates.filter((name) => !issued.includes(name)),
  }
}

/** True for a Unix time or any value with a year in it. False for a flag, a counter or a name. */
export function isTime(value: unknown): boolean {
  if (value === 0) return true
  const number = typeof value === "object" ? NaN : Number(value)
  return Number.isNaN(number) ? /\d{4}/.test(JSON.stringify(value)) : number >= TIME_SECONDS_MIN
}

/**
 * Returns the object with the names of RFC 6749 added, so that it can be read like a token
 * response. Whitespace around the tokens is removed, because editors add it.
 */
export function withStandardNames(object: JsonObject, given: CustomFieldNames = {}): JsonObject {
  const names = savedNames(object, given)
  const standard: Record<string, unknown> = { ...object }
  const put = (to: string, from: string | undefined): void => {
    const value = from === undefined ? undefined : object[from]
    if (value !== undefined) standard[to] = typeof value === "string" ? value.trim() : value
  }
  put("access_token", names.access)
  put("refresh_token", names.refresh)
  const putUnlessKnown = (to: string, found: readonly string[], known: readonly string[]): void => {
    if (!found.some((name) => isOneOf(normalizeFieldName(name), known))) put(to, found[0])
  }
  // `expires` may hold a time, which `readLifetime` would overlook beside a lifetime.
  const isHidden = names.lifetime.length > 0 && readTime(object[names.expiry[0] ?? ""]) !== null
  putUnlessKnown("expires_at", names.expiry, [
    ...EXPIRY_FIELDS,
    ...(isHidden ? [] : LIFETIME_FIELDS),
  ])
  putUnlessKnown("expires_in", names.lifetime, LIFETIME_FIELDS)
  for (const name of ["token_type", "scope", "id_token", "client_id"])
    putUnlessKnown(
      name,
      Object.keys(object).filter((key) => normalizeFieldName(key) === normalizeFieldName(name)),
      [name],
    )
  put("expires_at", given.expiresAt)
  return standard
}

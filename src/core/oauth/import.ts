/**
 * Reads a token response that the user or a program provides (`login --import`). This file decides
 * whether the response can start a login, and reports what had to be assumed and what is obviously
 * a mistake. It doesn't know the time of the import, so a lifetime in seconds stays relative.
 */

import { quote } from "../base/errors.ts"
import { type Parsed, parseLooseJson } from "../base/loose-json.ts"
import { readNameValueLines } from "../base/name-value-lines.ts"
import { findError, isErrorBody } from "./answers/dialects.ts"
import { fieldFinder, isJsonObject, type JsonObject, parseForm } from "./json.ts"
import { ASSUMED_LIFETIME_SECONDS, secondsLeft } from "./answers/lifetime.ts"
import { readSavedTokens, type SavedTokens } from "./saved-expiry.ts"
import {
  nestedLogins,
  placesText,
  prefixedRefreshNames,
  savedNames,
  withStandardNames,
} from "./saved-tokens.ts"
import { tokenProblem } from "./token-problem.ts"
import { fitsInLogEntry, PAIR_BYTES_MAX, type ParsedTokens, readTokens } from "./answers/tokens.ts"
import type { TokenResponse } from "./types.ts"

type ImportedExpiry =
  /** The time when the token expires, from the response or from the token itself. */
  | { readonly type: "at"; readonly unixSeconds: number }
  /** The lifetime from the moment of the import: `expires_in`, or the assumed one. */
  | { readonly type: "in"; readonly seconds: number; readonly assumed: boolean }

interface TokenImport {
  readonly tokens: TokenResponse & { readonly refreshToken: string }
  readonly expiry: ImportedExpiry
  /** True if the response has a lifetime but no expiry, so the time of its file matters. */
  readonly isRelative: boolean
  /** Messages for the user that say what was assumed or left out. */
  readonly notes: readonly string[]
  /** The object that contains the tokens. */
  readonly response: JsonObject
}

/**
 * Reads the text of a token response (RFC 6749 §5.1) with a refresh token, in the forms in which
 * servers send it, and users and programs save it.
 *
 * If there is no access token, the login starts with one that has already expired. The messages
 * never quote a value, because it may be a token.
 */
export function parseTokenImport(
  text: string,
  savedAtMs?: number,
  nowMs?: number,
): Parsed<TokenImport> {
  const parsed = objectIn(text)
  return parsed.ok ? readTokenImport(parsed.value, false, savedAtMs, nowMs) : parsed
}

/**
 * @param isFresh true if the response has just come from the server. Then `expires_in` counts from
 *   now, whatever this machine's clock says.
 * @param savedAtMs the latest time at which the tokens may have been issued, epoch ms.
 * @param nowMs shows whether the clock was fast at that time.
 */
export function readTokenImport(
  given: JsonObject,
  isFresh = false,
  savedAtMs: number = Infinity,
  nowMs?: number,
): Parsed<TokenImport> {
  const plain = withoutSpaces(given)
  const { names, response: saved } = pathTo(plain) ?? { names: [], response: plain }
  const response = isFresh ? saved : withStandardNames(saved)
  if (!names.every((name) => WRAPPERS.has(name))) return refuseOtherTool(nestedLogins(plain))
  const read = isFresh
    ? { ...readTokens(saved), endsAtMs: null, lacksZone: false, localTimes: {} }
    : readSavedTokens(saved, { savedAtMs, nowMs, reader: "import" })
  const problem = problemOfImport(response, read, isFresh)
  const { refreshToken } = read.tokens
  if (problem !== null || refreshToken === null) return { ok: false, problem: problem ?? MISSING }
  const expiry = expiryOf(read)
  const tokens = { ...read.tokens, refreshToken }
  const isRelative = read.lifetime.endsAtMs === null && read.lifetime.seconds !== null
  const notes = notesAbout(expiry, read)
  return { ok: true, value: { tokens, expiry, isRelative, notes, response } }
}

/**
 * Removes spaces and line ends around texts, because editors add them. Also removes fields that are
 * nested more deeply than in any response.
 */
function withoutSpaces(given: JsonObject, depth = DEPTH_MAX): JsonObject {
  const fields = Object.entries(given).flatMap(([name, value]): [string, unknown][] => {
    if (isJsonObject(value)) return depth === 0 ? [] : [[name, withoutSpaces(value, depth - 1)]]
    if (Array.isArray(value)) return [[name, value.filter((one) => typeof one !== "object")]]
    return [[name, typeof value === "string" ? value.trim() : value]]
  })
  return Object.fromEntries(fields)
}

const MISSING = "refresh_token is missing, so the login could not be refreshed"

/**
 * Rejects tokens from another tool's own file. If both that tool and quorate used the refresh
 * token, the second one to refresh would get the login revoked.
 */
function refuseOtherTool(places: readonly string[]): Parsed<never> {
  const at = places.length === 1 ? placesText(places) : "PLACE"
  return {
    ok: false,
    problem: `the tokens are in ${placesText(places) || "a nested object"}: this is the login of another tool, which would use the same refresh token`,
    hint: `log in here as well; or let an application read that tool's tokens: openSession({ follow: { path, read: ${at} } })`,
  }
}

/**
 * Returns the fields in a text. It can be JSON, also with small mistakes, a form, or lines such as
 * `NAME=VALUE`.
 */
function objectIn(text: string): Parsed<JsonObject> {
  const plain = text.trim()
  if (plain.startsWith("<")) return { ok: false, problem: "it is a web page, not a token response" }
  if (!plain.includes("{")) {
    const form = parseForm(plain)
    if (form !== null) return { ok: true, value: form }
    if (/[=:]/.test(plain) && !/^["[]/.test(plain.replace(/^\[(?=.+\]).*[\r\n]+/, "")))
      return parseLines(plain)
  }
  const read = parseLooseJson(plain)
  if (!read.ok) return read
  // Some programs save the JSON as a string inside of JSON, or as a list with all their logins.
  if (typeof read.value === "string") return objectIn(read.value)
  const value = Array.isArray(read.value) && read.value.length === 1 ? read.value[0] : read.value
  return isJsonObject(value)
    ? { ok: true, value }
    : { ok: false, problem: "it is not a JSON object" }
}

function parseLines(text: string): Parsed<JsonObject> {
  const { lines, unreadable } = readNameValueLines(text)
  const refuse = (line: number, what: string): Parsed<never> => ({
    ok: false,
    problem: `line ${line}: ${what}`,
  })
  if (unreadable[0] !== undefined) return refuse(unreadable[0], "it is neither JSON nor NAME=VALUE")
  const fields = new Map<string, string | null>()
  for (const { name, number, value } of lines) {
    const isToken = /token$/i.test(name)
    if (isToken && value === null) return refuse(number, "a quotation mark is missing")
    if (isToken && (fields.get(name) ?? value) !== value)
      return refuse(number, `${quote(name, 64)} has a second value`)
    fields.set(name, value)
  }
  return { ok: true, value: Object.fromEntries(fields) }
}

/**
 * The names under which servers and their libraries nest a response. Any other name shows that the
 * text comes from a program's own file.
 */
const WRAPPERS: ReadonlySet<string> = new Set(
  `data body result response token token_response authed_user AuthenticationResult`.split(" "),
)
const DEPTH_MAX = 4

/** Returns the object with the refresh token, and the names of the fields that lead to it. */
function pathTo(
  given: JsonObject,
): { readonly response: JsonObject; readonly names: readonly string[] } | null {
  if (given[savedNames(given).refresh ?? ""] != null) return { response: given, names: [] }
  for (const [name, value] of Object.entries(given)) {
    const place = isJsonObject(value) ? pathTo(value) : null
    if (place !== null) return { ...place, names: [name, ...place.names] }
  }
  return null
}

/** Returns the reason why the response can't start a login, or null. */
function problemOfImport(
  response: JsonObject,
  { faults, hasAccessToken, lifetime, tokens }: ParsedTokens,
  isFresh: boolean,
): string | null {
  const fields = fieldFinder(response)
  const [refreshToken] = fields("refresh_token")
  if (refreshToken === undefined && isErrorBody(response)) {
    const code = findError(JSON.stringify(response), [])?.code
    return `it is an error response${code === undefined ? "" : ` (${code})`}, without tokens`
  }
  if (refreshToken === undefined) {
    const found = prefixedRefreshNames(response).slice(0, 3)
    if (found.length === 0) return MISSING
    const names = found.map((name) => quote(name, 64)).join(" or ")
    return `refresh_token is missing; if ${names} belongs to this login, remove the prefix from its name`
  }
  const [accessToken] = fields("access_token", "token")
  // Skip this check for a response that has just arrived from the server, because nobody can have
  // copied a placeholder into it.
  const wrong = isFresh
    ? null
    : (tokenProblem("refresh_token", refreshToken) ??
      (accessToken === undefined ? null : tokenProblem("access_token", accessToken)))
  if (wrong !== null) return wrong
  if (accessToken !== undefined && !hasAccessToken)
    return "access_token must be a string of visible characters"
  if (!fitsInLogEntry(tokens.accessToken, tokens.refreshToken)) {
    return `the tokens are too long to be stored: together they exceed ${PAIR_BYTES_MAX} bytes`
  }
  if (faults.includes("scope")) return "scope must be a string or a list of them"
  if (lifetime.fault === null) return null
  return lifetime.fault === "expires_in"
    ? "expires_in must be a number of seconds"
    : "expires_at must be Unix seconds, or a date such as 2030-01-31T12:00:00Z"
}

function expiryOf({ endsAtMs, hasAccessToken, lifetime }: SavedTokens): ImportedExpiry {
  if (!hasAccessToken) return { type: "in", seconds: 0, assumed: false }
  if (endsAtMs !== null) return { type: "at", unixSeconds: endsAtMs / 1_000 }
  const seconds = secondsLeft(lifetime, 0)
  return { type: "in", seconds: seconds ?? ASSUMED_LIFETIME_SECONDS, assumed: seconds === null }
}

function notesAbout(
  expiry: ImportedExpiry,
  { faults, hasAccessToken, lacksZone }: SavedTokens,
): readonly string[] {
  const notes: string[] = []
  if (expiry.type === "at" && lacksZone) {
    notes.push("the expiry has no time zone, so it was read as UTC")
  }
  if (expiry.type === "in" && expiry.assumed) {
    notes.push(`no expires_at or expires_in: assumed ${ASSUMED_LIFETIME_SECONDS} s from now`)
  }
  if (!hasAccessToken) notes.push("no access_token: the first use refreshes")
  else if (faults.includes("token_type")) notes.push("no usable token_type: assumed Bearer")
  return notes
}

/**
 * Returns the tokens with a lifetime, and the time when that lifetime began. If the token has
 * already expired, it gets a lifetime of 0 from now on, because the cluster's clock may not reach
 * back to its real expiry.
 */
export function withLifetime(
  tokens: TokenResponse,
  expiry: ImportedExpiry,
  nowMs: number,
): { readonly tokens: TokenResponse; readonly issuedAtMs: number } {
  if (expiry.type === "in") {
    const expiresInSeconds = Math.floor(expiry.seconds)
    return { tokens: { ...tokens, expiresInSeconds }, issuedAtMs: nowMs }
  }
  const endSeconds = Math.floor(expiry.unixSeconds)
  const nowSeconds = Math.floor(nowMs / 1_000)
  if (endSeconds <= nowSeconds) {
    return { tokens: { ...tokens, expiresInSeconds: 0 }, issuedAtMs: nowMs }
  }
  return {
    tokens: { ...tokens, expiresInSeconds: endSeconds - nowSeconds },
    issuedAtMs: nowSeconds * 1_000,
  }
}

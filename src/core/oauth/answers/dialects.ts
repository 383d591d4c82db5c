/**
 * Finds the error code in a response of a token endpoint: one of RFC 6749 §5.2, or what a service
 * sends instead. What a code or sentence means is in `src/core/oauth/servers/refusals.ts`.
 *
 * The result is always one of quorate's own words, never text of the response, so it can be shown
 * and counted.
 */

import type { Headers } from "./headers.ts"
import { isJsonObject, type JsonObject, parseBody } from "../json.ts"
import {
  OVERRIDING_MESSAGE_RULES,
  kindOfCode,
  FALLBACK_MESSAGE_RULES,
  REFUSAL_KINDS,
  type RefusalKind,
  type ErrorMessageRule,
} from "../servers/refusals.ts"

interface KnownError {
  readonly kind: RefusalKind
  /** A short identifier in lower case. */
  readonly code: string
}

/** The fields that may contain a code. The most specific come first. */
const CODE_FIELDS = [
  "error_subtype",
  "suberror",
  "error_code",
  "errorCode",
  "errorType",
  "code",
  "type",
  "error",
  "status",
] as const
const TEXT_FIELDS = [
  "error_hint",
  "hint",
  "error_description",
  "error_debug",
  "reason",
  "message",
  "msg",
  "errmsg",
  "error_msg",
  "error_message",
  "detail",
  "error",
] as const
/** A longer text isn't an error message of a token endpoint. */
const TEXT_LENGTH_MAX = 1_024

/**
 * Returns the known error of a response, or null. If there are several, the one of the strongest
 * kind counts.
 */
export function findError(text: string, headers: Headers): KnownError | null {
  const body = parseBody(text)
  const texts = body === null ? [] : textsOf(body)
  const said = errorSaid(OVERRIDING_MESSAGE_RULES, texts)
  if (said !== null) return said
  const codes = body === null ? [] : codesIn(body, texts)
  for (const [name, value] of headers) {
    if (name === "x-amzn-errortype") codes.push(value)
    if (name === "www-authenticate") codes.push(/\berror="([^"]{1,64})"/.exec(value)?.[1])
  }
  const errors = codes.flatMap(knownError)
  const error =
    strongest(errors.filter(({ code }) => code.startsWith("aadsts"))) ?? strongest(errors)
  const isClear = error !== null && CLEAR_KINDS.includes(error.kind)
  return isClear ? error : (errorSaid(FALLBACK_MESSAGE_RULES, texts) ?? error)
}

function errorSaid(
  sentences: readonly ErrorMessageRule[],
  texts: readonly string[],
): KnownError | null {
  const [, kind, code] =
    sentences.find(([sentence]) => texts.some((text) => sentence.test(text))) ?? []
  return kind === undefined || code === undefined ? null : { kind, code }
}

/**
 * Codes of these kinds can be trusted. The other kinds contain codes that some servers use for
 * every kind of error.
 */
const CLEAR_KINDS: readonly RefusalKind[] = [
  "place",
  "early",
  "dead",
  "user",
  "conflict",
  "throttled",
  "unavailable",
]

function strongest(errors: readonly KnownError[]): KnownError | null {
  const rank = ({ kind }: KnownError): number => REFUSAL_KINDS.indexOf(kind)
  return [...errors].sort((a, b) => rank(a) - rank(b))[0] ?? null
}

/**
 * True if the body looks like an error, whatever the status is: `error` is set, or `ok` is false.
 */
export function isErrorBody(body: JsonObject): boolean {
  const error = body["error"]
  return body["ok"] === false || isJsonObject(error) || (typeof error === "string" && error !== "")
}

/** How many errors to read if a server responds with a list, as Fitbit, Strava and eBay do. */
const LISTED_MAX = 4

/** Returns the objects in a body that may name an error. The innermost comes first. */
function errorsIn(body: JsonObject): readonly JsonObject[] {
  const { error, errors } = body
  const listed = Array.isArray(errors) ? errors.slice(0, LISTED_MAX) : []
  return [error, ...listed, body].filter(isJsonObject)
}

function textsOf(body: JsonObject): readonly string[] {
  return errorsIn(body)
    .flatMap((from) => [...TEXT_FIELDS.map((name) => from[name]), fieldProblem(from)])
    .filter((value) => typeof value === "string" && value.length <= TEXT_LENGTH_MAX)
    .map((value) => String(value).trim())
}

/**
 * Strava: `{"resource": "RefreshToken", "field": "refresh_token", "code": "invalid"}` becomes
 * "refresh_token invalid".
 */
function fieldProblem({ code, field }: JsonObject): string | undefined {
  return typeof field === "string" && typeof code === "string" ? `${field} ${code}` : undefined
}

function codesIn(body: JsonObject, texts: readonly string[]): unknown[] {
  const numbers = Array.isArray(body["error_codes"]) ? body["error_codes"] : []
  return [
    ...numbers.map((number) => `aadsts${String(number)}`),
    ...texts.map((text) => /^AADSTS\d{5,7}\b/.exec(text)?.[0]),
    ...errorsIn(body).flatMap((from) => CODE_FIELDS.map((name) => from[name])),
    // AWS: `com.amazonaws...#NotAuthorizedException`.
    body["__type"],
  ]
}

function knownError(value: unknown): readonly KnownError[] {
  if (typeof value !== "string" || value.length > 128) return []
  // Zapier writes "invalid grant", with a space.
  const code = value.replace(/^.*#/, "").replace(/:.*$/, "").replaceAll(" ", "_").toLowerCase()
  const kind = kindOfCode(code)
  return kind === null ? [] : [{ kind, code }]
}

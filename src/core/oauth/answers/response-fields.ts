/**
 * Finds the fields of a token response in the text of a response. The text can be JSON, a form, or
 * a damaged piece of either. `tokens.ts` reads what the fields mean.
 */

import {
  fieldFinder,
  isAbsent,
  isJsonObject,
  type JsonObject,
  parseForm,
  parseJson,
} from "../json.ts"
import { salvageFields } from "./salvage.ts"
import { decodeText } from "../text.ts"
import { readTokens } from "./tokens.ts"

interface FoundFields {
  /** The fields that were found. There may be no token among them. */
  readonly fields: JsonObject
  /** True if the text was complete. */
  readonly isWhole: boolean
}

/**
 * The longest text to read completely, in characters. That is four times the longest token pair
 * that can be kept.
 */
const TEXT_LENGTH_MAX = 262_144
/**
 * The longest value to keep from a longer text. That is enough to notice that a token is too long.
 */
const VALUE_LENGTH_MAX = 65_536
const PAGE_LENGTH = 1_024

/**
 * Returns the text of a response. If it is longer than any token response, only its fields are
 * returned, because parsing the whole text would take up to a hundred times as much memory.
 */
export function decodeResponseText(bytes: Uint8Array): string {
  const text = decodeText(bytes)
  if (text.length <= TEXT_LENGTH_MAX) return text
  if (/^\s{0,1024}</.test(text)) return text.slice(0, PAGE_LENGTH)
  const fields = Object.entries(salvageFields(text)).map(([name, value]) => [
    name,
    typeof value === "string" ? value.slice(0, VALUE_LENGTH_MAX) : value,
  ])
  return JSON.stringify(Object.fromEntries(fields))
}

/**
 * @param isComplete true if the response was complete. If it wasn't, the last value of a form may
 *   be only the beginning of a token. In JSON the closing quotation mark shows that a value is
 *   complete.
 */
export function findFields(text: string, isComplete: boolean): FoundFields {
  const json = parseJson(text)
  if (isJsonObject(json) && hasToken(json)) return { fields: json, isWhole: true }
  const form = isComplete ? parseForm(text) : null
  const fields = form ?? salvageFields(text)
  return { fields, isWhole: isComplete && (isJsonObject(json) || form !== null) }
}

export function hasToken(fields: JsonObject): boolean {
  return fieldFinder(fields)("access_token", "refresh_token").some(
    (value) => typeof value === "string" && value !== "",
  )
}

/**
 * Returns the response with the field names of RFC 6749 §5.1, or null if it contains no access
 * token. An encrypted ID token counts as absent, because quorate has no key for it.
 */
export function normalizeTokenResponse(text: string, nowMs: number): JsonObject | null {
  const { fields } = findFields(text, true)
  const { hasAccessToken, tokens } = readTokens(fields, nowMs)
  if (!hasAccessToken) return null
  const [idToken] = fieldFinder(fields)("id_token")
  const form = {
    access_token: tokens.accessToken,
    token_type: tokens.tokenType,
    refresh_token: tokens.refreshToken,
    expires_in: tokens.expiresInSeconds,
    refresh_token_expires_in: tokens.refreshExpiresInSeconds,
    scope: tokens.scope,
    id_token: isEncrypted(idToken) ? null : idToken,
  }
  return Object.fromEntries(Object.entries(form).filter(([, value]) => !isAbsent(value)))
}

/** An encrypted JWT has five parts, and a signed one has three (RFC 7516 §9). */
function isEncrypted(token: unknown): boolean {
  return typeof token === "string" && token.split(".").length === 5
}

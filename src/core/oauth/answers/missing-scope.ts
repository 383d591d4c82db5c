/**
 * Recognises a server that rejects a refresh because the request names no scope. RFC 6749 §6 lets a
 * client leave out the scope, and some servers reject a refresh that names one. But Entra ID
 * requires a scope.
 */

import { parseBody } from "../json.ts"
import { decodeUtf8 } from "../text.ts"
import type { Exchange } from "../types.ts"

/**
 * Entra ID says this if a client asks for a token for itself, or if a parameter is missing. Its
 * sentence names the parameter.
 */
const ENTRA = /^AADSTS(?:90009\b|900144\b.*\bscope\b)/s
const SENTENCE =
  /\bscopes?\b.*\b(?:missing|required|empty)\b|\b(?:missing|required)\b.*\bscopes?\b/is

/** @param exchange a rejected request that didn't contain a scope. */
export function isScopeMissing({ response }: Exchange): boolean {
  if (response === null || response.status < 400 || response.status >= 500) return false
  const { error, error_description: gist } = parseBody(decodeUtf8(response.body)) ?? {}
  if (error === "invalid_scope") return true
  return typeof gist === "string" && (ENTRA.test(gist) || SENTENCE.test(gist.slice(0, 1_000)))
}

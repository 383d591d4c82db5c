/** Reads the tokens in the tool's file, which another program may be writing. */

import { setTimeout as pause } from "node:timers/promises"

import { QuorateError, quote } from "../../../../src/core/base/errors.ts"
import { parseJsonFile } from "../../../../src/core/base/loose-json.ts"
import { asObjectOrEmpty, isJsonObject } from "../../../../src/core/oauth/json.ts"
import { nestedLogins } from "../../../../src/core/oauth/saved-tokens.ts"
import { type FileTokens, misplacedLoginHint, readFileTokens } from "./token-fields.ts"
import { readToolFile, type ToolFile, unreadableFileError } from "./tool-file.ts"
import type { TokenFields } from "./types.ts"

/**
 * Wait this long for another program, in ms. It may be saving the file in several steps, or logging
 * out and in again.
 */
export const SETTLED_MS = 1_000
export const FILE_POLL_INTERVAL_MS = 50

export type TokenFileSnapshot = FileTokens & ToolFile

/**
 * Returns the tokens. Returns null if there is no file, or if it is incomplete and no program
 * completes it in time.
 */
export async function readSettledTokenFile(
  path: string,
  fields: TokenFields,
): Promise<TokenFileSnapshot | null> {
  for (let waitedMs = 0; waitedMs <= SETTLED_MS; waitedMs += FILE_POLL_INTERVAL_MS) {
    const file = readToolFile(path)
    if (file === null) return null
    const tokens = readFileTokens(file.text, file.modifiedAtMs, fields, Date.now())
    if (tokens !== null) return { ...tokens, ...file }
    await pause(FILE_POLL_INTERVAL_MS)
  }
  return null
}

/** The error for a file without a refresh token, or with a syntax error that may hide one. */
export function noLoginInFileError(path: string, { at }: TokenFields): QuorateError {
  const text = readToolFile(path)?.text
  const parsed = text === undefined || text.trim() === "" ? null : parseJsonFile(text)
  if (parsed?.ok === false)
    return unreadableFileError(path, parsed.problem, "a token file must be JSON")
  const root = parsed?.value.root
  if (isMsalCache(root))
    return unreadableFileError(
      path,
      "the form of MSAL's cache is not supported",
      "let MSAL refresh it, and give MSAL the `fetch` of `refreshOnce`",
    )
  const name = quote(path, 256)
  const { length: others } = nestedLogins(root)
  const place = at === undefined ? "its top level" : quote(at, 128)
  const problem =
    others === 0
      ? "has no login"
      : `has ${others === 1 ? "a login" : "several logins"}, but not at ${place}`
  const message = text === undefined ? `there is no file ${name}` : `${name} ${problem}`
  const hint =
    misplacedLoginHint(root) ??
    "log in first, and specify the JSON file in which the tool stores its tokens"
  return new QuorateError("LOGIN_REQUIRED", "login", message, {
    hint,
    statusCause: "no_credentials",
  })
}

/** MSAL has one table for each kind of token, so no object holds a whole login. */
function isMsalCache(root: unknown): boolean {
  const { AccessToken: access, RefreshToken: refresh } = asObjectOrEmpty(root)
  return isJsonObject(access) && isJsonObject(refresh)
}

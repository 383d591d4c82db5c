/** Reads the tokens in the tool's file, which another program may be writing. */

import { setTimeout as pause } from "node:timers/promises"

import { QuorateError, quote } from "../../../../src/core/base/errors.ts"
import { parseJsonFile } from "../../../../src/core/base/loose-json.ts"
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
export function noLoginInFileError(path: string): QuorateError {
  const text = readToolFile(path)?.text
  const parsed = text === undefined || text.trim() === "" ? null : parseJsonFile(text)
  if (parsed?.ok === false)
    return unreadableFileError(path, parsed.problem, "a token file must be JSON")
  const name = quote(path, 256)
  const message = text === undefined ? `there is no file ${name}` : `${name} has no login`
  const hint =
    misplacedLoginHint(text ?? "") ??
    "log in first, and specify the JSON file in which the tool stores its tokens"
  return new QuorateError("LOGIN_REQUIRED", "login", message, {
    hint,
    statusCause: "no_credentials",
  })
}

/** Decides whether the token in a file is good enough for a caller. */

import { statSync } from "node:fs"

import { journalPath } from "./journal.ts"
import type { FileTokens } from "./token-fields.ts"

export interface TokenNeed {
  readonly minTtlMs: number
  /** The access token that an API has rejected. Null if there is none. */
  readonly rejected: string | null
  readonly force: boolean
  /** The access token that the file had when the call began. Null if it isn't known. */
  readonly known: string | null
}

/** True if the token doesn't have to be refreshed for this caller. */
export function isGoodEnough(tokens: FileTokens, need: TokenNeed): boolean {
  const { accessToken } = tokens
  if (accessToken === "" || accessToken === need.rejected) return false
  // A token that came since the call began is the newest there is, whatever this machine's clock
  // says.
  if (need.known !== null && accessToken !== need.known) return true
  return !need.force && isValid(tokens, need.minTtlMs)
}

/** A token whose end is unknown counts as valid until an API rejects it. */
export function isValid({ accessToken, endsAtMs }: FileTokens, minTtlMs = 0): boolean {
  return accessToken !== "" && (endsAtMs === null || endsAtMs - Date.now() > minTtlMs)
}

/** As in a session, `minTtlMs` alone does not replace a token that is younger than this. */
const HOLD_MS = 60_000
/** A refresh clears its journal within this time after it has written the file. */
const JOURNAL_LAG_MS = 2_000

/**
 * True if a refresh has just written this token, less than half of its lifetime has passed, and
 * another refresh would not help.
 *
 * @param minTtlMs the caller's own margin. A new token helps if its whole lifetime covers it.
 */
export function isRefreshFutile(
  file: string,
  { endsAtMs }: FileTokens,
  minTtlMs: number = Infinity,
): boolean {
  const [written, journal] = [file, journalPath(file)].map((path) =>
    statSync(path, { throwIfNoEntry: false }),
  )
  if (written === undefined || journal?.size !== 0 || endsAtMs === null) return false
  if (endsAtMs - written.mtimeMs > minTtlMs) return false
  const lagMs = journal.mtimeMs - written.mtimeMs
  const ageMs = Math.abs(Date.now() - written.mtimeMs)
  return lagMs >= 0 && lagMs < JOURNAL_LAG_MS && ageMs < Math.min(HOLD_MS, endsAtMs - Date.now())
}

/** Decides whether the token in a file is good enough for a caller. */

import type { FileTokens } from "./token-fields.ts"

export interface TokenNeed {
  readonly minTtlMs: number
  /** The access token that an API has refused. Null if there is none. */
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

/** A token whose end is unknown counts as valid until an API refuses it. */
export function isValid({ accessToken, endsAtMs }: FileTokens, minTtlMs = 0): boolean {
  return accessToken !== "" && (endsAtMs === null || endsAtMs - Date.now() > minTtlMs)
}

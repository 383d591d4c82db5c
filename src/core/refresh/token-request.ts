/**
 * Decides whether a token satisfies a caller's request (`minTtlMs`, `rejected`, `force`). Sessions,
 * the CLI and web pages all apply this rule.
 *
 * A process may lag behind its login: it has just joined, started or reconnected. The first token
 * that it receives is then not the result of a refresh, and may be the very token that the caller
 * wants replaced.
 */

/** The option of `getToken` that a token does not satisfy. */
export type UnmetOption = "minTtlMs" | "rejected" | "force"

export interface TokenRequirement {
  readonly minTtlMs?: number | undefined
  readonly rejected?: string | undefined
  readonly force?: boolean | undefined
}

export interface Candidate {
  /** The token's remaining lifetime. */
  readonly leftMs: number
  /** True if `rejected` names this token. */
  readonly isRejected: boolean
}

/** A token that arrived while the caller was waiting. */
export interface Arrival extends Candidate {
  /** True if the token was issued before the call, and this process only learned of it now. */
  readonly predatesCall: boolean
  /** True if the server responded to the refresh with the access token that was to be replaced. */
  readonly isReissued: boolean
}

/**
 * How long a call waits for a lagging process to catch up, in ms, if `rejected` names a token that
 * the process has never seen. After that the cached token is the best one available.
 */
export const CATCH_UP_MS = 3_000

/** Returns the option that a token from before the call does not satisfy, or null. */
export function findUnmetOption(
  { isRejected, leftMs }: Candidate,
  { force = false, minTtlMs = 0 }: TokenRequirement,
): UnmetOption | null {
  if (force) return "force"
  if (isRejected) return "rejected"
  // No token satisfies a `minTtlMs` that is not a number. The option check reports it later.
  return leftMs >= minTtlMs ? null : "minTtlMs"
}

/**
 * Returns the option for which the caller needs another refresh, or null if the wait is over. The
 * result of a refresh always ends the wait, because a second refresh would bring nothing better.
 */
export function findUnmetOptionAfterWait(
  arrival: Arrival,
  requirement: TokenRequirement,
): UnmetOption | null {
  if (arrival.predatesCall) return findUnmetOption(arrival, requirement)
  // The caller already had this token, so it predates the call whatever its dates say.
  return arrival.isRejected && !arrival.isReissued ? "rejected" : null
}

/** Which stages are announced only after they have lasted for a moment. */

/**
 * Announce bad news only after it has lasted this long (ms). A machine that wakes from a long sleep
 * lacks its quorum, then the leader's response, then its token, all within a moment.
 */
export const BAD_NEWS_AFTER_MS = 250

export function isBadNews({ stage }: { readonly stage: string }): boolean {
  return stage === "connecting" || stage === "relogin"
}

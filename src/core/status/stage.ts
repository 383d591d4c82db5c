/** The stage of a login and its cause. `status.ts` derives them. */

/** The stages, in order of increasing severity. The first three need not be shown to the user. */
export type Stage = "ready" | "refreshing" | "retrying" | "connecting" | "relogin"

/**
 * A short identifier such as `no_quorum`, `in_doubt` or `invalid_grant`. Null if there is nothing
 * to explain.
 *
 * With `OwnCause | (string & {})`, editors would suggest the causes. But a comparison would no
 * longer narrow a cause to its literal, which applications may rely on.
 */
export type StageCause = string | null

/** Any `ClusterStatus` fits. */
interface Staged {
  readonly stage: Stage
  readonly stopsAt?: number | undefined
}

/** True if callers get no token, and the user has to see that. */
export function isBanner({ stage }: Staged): boolean {
  return stage === "connecting" || stage === "relogin"
}

/** True if callers get no token, or will get none after the present one. */
export function isInTrouble(status: Staged): boolean {
  return isBanner(status) || status.stopsAt !== undefined
}

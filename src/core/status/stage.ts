/** The stage of a login and its cause. `status.ts` derives them. */

import type { OwnCause } from "../refresh/causes.ts"

/** The stages, in order of increasing severity. The first three need not be shown to the user. */
export type Stage = "ready" | "refreshing" | "retrying" | "connecting" | "relogin"

/**
 * A short identifier such as `no_quorum`, `in_doubt` or `invalid_grant`. Null if there is nothing
 * to explain.
 */
export type StageCause = OwnCause | (string & {}) | null

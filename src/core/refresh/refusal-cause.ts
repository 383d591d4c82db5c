/**
 * Counts in the log how often a server has rejected a refresh for a reason that says nothing
 * against the refresh token.
 *
 * The log has no field for this count. A new field isn't possible, because older releases must get
 * the same state from the same entries. So the count is a part of the cause in `retry-later`
 * reports, which every release stores unchanged. Each report continues the count of the previous
 * one. So the count isn't lost after a restart, in a snapshot, or after an attempt that never
 * reached the server. `planner/refusals.ts` decides when the next attempt is made.
 */

import { isCauseCode } from "../oauth/cause.ts"
import type { CauseCode, RefusalReason } from "../oauth/types.ts"
import { withoutRetryAfter } from "./asked-pause.ts"

/** What the log knows about the rejections of the current pair. */
export interface Refusals {
  /**
   * How often the server has rejected a refresh. One is added if the access token had already
   * expired at the first rejection.
   */
  readonly attempts: number
  readonly reason: RefusalReason
  /** Short names of the networks from which the rejected requests came, the last one first. */
  readonly networks: readonly string[]
  /** The server's reason, as one of quorate's own words. */
  readonly code: CauseCode
  /** True if the newest attempt failed for another reason, such as a lost connection. */
  readonly isOlder: boolean
}

/**
 * How many networks are remembered. A device that goes back and forth between more networks than
 * this can cause an attempt each hour.
 */
const NETWORKS_MAX = 3
/** The length of a network's name. */
const NAME_LENGTH = 5
const NO_NETWORK = "x"
const FORM = /^(refused|paused)_(\d)_(place|early|unclear)_([a-z0-9]{1,15})_(.+)$/

/**
 * Returns the rejections in a cause from {@link encodeRefusalCause}. Returns null for any other
 * cause.
 */
export function decodeRefusalCause(cause: CauseCode | null): Refusals | null {
  const [, word, attempts, reason, names = "", code = ""] =
    FORM.exec(withoutRetryAfter(cause ?? "")) ?? []
  if (word === undefined) return null
  const networks = names === NO_NETWORK ? [] : (names.match(/.{1,5}/g) ?? [])
  return {
    attempts: Number(attempts),
    reason: reason as RefusalReason,
    networks,
    code,
    isOlder: word === "paused",
  }
}

/** Returns the cause in which the log stores these rejections. */
export function encodeRefusalCause({
  attempts,
  code,
  isOlder,
  networks,
  reason,
}: Refusals): CauseCode {
  const names = networks.slice(0, NETWORKS_MAX).join("") || NO_NETWORK
  const start = `${isOlder ? "paused" : "refused"}_${Math.min(attempts, 9)}_${reason}_${names}`
  const cause = `${start}_${code}`
  return isCauseCode(cause) ? cause : `${start}_other`
}

/** Returns a cause for users and programs, without the count, the networks and the delay. */
export function causeForDisplay(cause: CauseCode | null): CauseCode | null {
  const refusals = decodeRefusalCause(cause)
  if (refusals !== null) return `refused_${refusals.reason}_${refusals.code}`
  return cause && withoutRetryAfter(cause)
}

/** Returns the short name of a network, made from a hash of its addresses. */
export function networkName(hash: string): string {
  return hash
    .toLowerCase()
    .replaceAll(/[^a-z0-9]/g, "")
    .slice(0, NAME_LENGTH)
    .padEnd(NAME_LENGTH, "0")
}

/**
 * Decides when to try again after the server rejected a refresh for a reason that says nothing
 * against the refresh token. Salesforce does so outside the company's network.
 *
 * The login stays, and callers get the current access token while it is valid. The next attempt is
 * made when that token expires, or sooner if the network was blamed. Later ones follow
 * {@link BACKOFF_MS}, and after those there is one attempt a day, unless the network changes or the
 * user forces a refresh. After a 403 without an OAuth error, the attempts stay hourly.
 */

import { meaningOfCause } from "../../oauth/answers/http-status.ts"
import type { CauseCode, RefusalReason } from "../../oauth/types.ts"
import type { Failure, Refusals } from "../failure.ts"
import { hasSettingsSinceFailure } from "../state/audit-log.ts"
import { earliestRefreshTimes } from "../state/refresh-limit.ts"
import { type ClusterState, expiresAtMs } from "../types.ts"

const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const GROWING_MS = [1, 3, 10, 30, 60, 60, 60].map((minutes) => minutes * MINUTE_MS)
/**
 * The backoff after each rejection once the access token has expired, counted across the cluster.
 *
 * - `place`: the remedy may not show on this machine, as with another exit of a proxy.
 * - `early`: the server's clock is a little behind, so it still considers the token valid.
 * - `unclear`: often a rate limit that lasts minutes, during which callers have no token.
 */
const BACKOFF_MS: Readonly<Record<RefusalReason, readonly number[]>> = {
  place: GROWING_MS,
  early: [MINUTE_MS, MINUTE_MS, HOUR_MS, HOUR_MS],
  unclear: GROWING_MS,
}
/** The number of the first attempt after the access token has expired. */
const FIRST_ATTEMPT_AFTER_EXPIRY = 2
/**
 * A request that is sent at the very moment the access token expires may arrive while the server
 * still counts the token as valid. So wait this much longer.
 */
const AFTER_TOKEN_END_MS = 1_000

export interface RefreshRejection {
  readonly reason: RefusalReason
  readonly code: CauseCode
  /** The network from which the request came. Null if it isn't known. */
  readonly network: string | null
  /** The server's time. */
  readonly atMs: number
  /** The delay that the server named in `Retry-After`. */
  readonly askedMs?: number | undefined
  /**
   * When the newest access token expires, by the server's time. A login with several targets has
   * several access tokens.
   *
   * @defaultValue the expiry of the login's first token
   */
  readonly newestEndsMs?: number | undefined
}

interface RefusalReport extends Failure {
  readonly delayMs: number
}

/** Returns the cause and the backoff to report for a rejection. */
export function refusalReport(
  state: Pick<ClusterState, "failureDetails" | "failures" | "pair">,
  answer: RefreshRejection,
): RefusalReport {
  const report = ownReport(state, answer)
  const { askedMs } = answer
  if (askedMs === undefined) return report
  return { ...report, askedMs, delayMs: Math.max(report.delayMs, askedMs) }
}

/** Returns the backoff after this many attempts, the last of which was rejected for its network. */
export function networkBackoffMs(attempts: number): number {
  return GROWING_MS[attempts - 1] ?? HOUR_MS
}

/** The backoff is an hour at most. */
function ownReport(
  { failureDetails, failures, pair }: Pick<ClusterState, "failureDetails" | "failures" | "pair">,
  { atMs, code, network, newestEndsMs, reason }: RefreshRejection,
): RefusalReport {
  const before = failureDetails?.refusals
  const firstEndsMs = pair === null ? atMs : expiresAtMs(pair)
  // A server that rejects an early refresh looks at the newest access token, whatever target it is
  // for.
  const endsMs = reason === "early" ? (newestEndsMs ?? firstEndsMs) : firstEndsMs
  const livesMs = endsMs - atMs
  // Attempts before the expiry don't count, so that the backoff is short when callers have no
  // token.
  const isBeforeExpiry = livesMs > 0 && reason === "place"
  const attempts = Math.max(
    (before?.attempts ?? 0) + (isBeforeExpiry ? 0 : 1),
    livesMs > 0 ? 1 : FIRST_ATTEMPT_AFTER_EXPIRY,
  )
  const own = network === null || reason === "early" ? [] : [network]
  const others = before?.networks.filter((name) => name !== network) ?? []
  const refusals = { attempts, isOlder: false, networks: [...own, ...others], reason }
  const failure = { cause: code, refusals }
  const longestMs = isBeforeExpiry
    ? networkBackoffMs(before === undefined ? 1 : failures + 1)
    : HOUR_MS
  if (livesMs > 0) return { ...failure, delayMs: Math.min(livesMs, longestMs) }
  return {
    ...failure,
    delayMs: BACKOFF_MS[reason][attempts - FIRST_ATTEMPT_AFTER_EXPIRY] ?? HOUR_MS,
  }
}

export interface RefusalView {
  /** The network of this device. Null if it isn't known. */
  readonly network: string | null
  /** The user insists on an attempt. */
  readonly force: boolean
  /** Until when the newest report asks to wait, by the server's time. */
  readonly pausedUntilMs: number
  /** The server's time. */
  readonly nowMs: number
}

/**
 * Returns until when this device makes no attempt because of earlier rejections, by the server's
 * time, unless its network changes or the user insists. Null if there were no rejections.
 */
export function refusedUntilMs(state: ClusterState, view: RefusalView): number | null {
  const refusals = state.failureDetails?.refusals
  const { pair } = state
  if (refusals === undefined || pair === null) return null
  const { isOlder, reason } = refusals
  const { force, network, nowMs, pausedUntilMs } = view
  if (isOfReplacedSettings(state)) return isOlder ? pausedUntilMs : -Infinity
  const expiredMs = expiresAtMs(pair) + AFTER_TOKEN_END_MS
  const endMs = isRetriedBeforeExpiry(state) ? Math.min(pausedUntilMs, expiredMs) : expiredMs
  // Applications can force a refresh too, so forced attempts have a rate limit.
  const forcedMs = (): number =>
    isOlder ? pausedUntilMs : earliestRefreshTimes(pair, state, FORCED_MAX).onDemandMs
  if (force && nowMs >= endMs) return forcedMs()
  if (reason !== "early" && isOtherNetwork(refusals, network))
    return isOlder || refusals.networks.length > 1 ? pausedUntilMs : -Infinity
  if (force) return Math.max(endMs, forcedMs())
  return Math.max(
    endMs,
    pausedUntilMs + (isRetriedDaily(refusals, state.lastFailure) ? DAY_MS - HOUR_MS : 0),
  )
}

/** The state keeps such a rejection, because all releases must apply new settings alike. */
export function isOfReplacedSettings({ auditLog, failureDetails }: ClusterState): boolean {
  const reason = failureDetails?.refusals?.reason
  return reason !== undefined && reason !== "early" && hasSettingsSinceFailure(auditLog)
}

/** A firewall locks no account, and nothing on this device may show that it has stopped denying. */
function isDeniedByFirewall(cause: CauseCode | null): boolean {
  return cause !== null && meaningOfCause(cause) === "forbidden"
}

export function isRetriedDaily(
  { attempts, hasLaterCause, reason }: Refusals,
  cause: CauseCode | null,
): boolean {
  // A later cause replaces only that of a rejection which isn't retried daily (`later-failure.ts`).
  if (hasLaterCause === true || isDeniedByFirewall(cause)) return false
  return attempts - FIRST_ATTEMPT_AFTER_EXPIRY >= BACKOFF_MS[reason].length
}

/**
 * True if the newest rejection blames the network, and its backoff ends while the token is valid.
 */
function isRetriedBeforeExpiry(state: ClusterState): boolean {
  const { failureDetails, failures, lastFailure, pair, retry } = state
  if (pair === null || failureDetails?.refusals?.reason !== "place") return false
  // A token may live for weeks, and hourly rejections for that long could get the account locked.
  const mayGoOn = failures <= GROWING_MS.length || isDeniedByFirewall(lastFailure)
  return mayGoOn && (retry?.notBeforeMs ?? -Infinity) < expiresAtMs(pair)
}

/**
 * Returns until when callers keep a valid token that they want replaced, because the server has
 * rejected a refresh. By the server's time, and null if it hasn't.
 */
export function keptAfterRefusalUntilMs(state: ClusterState): number | null {
  const { failureDetails, pair, retry } = state
  if (pair === null || failureDetails?.refusals === undefined) return null
  if (isOfReplacedSettings(state)) return null
  return isRetriedBeforeExpiry(state) ? (retry?.notBeforeMs ?? 0) : expiresAtMs(pair)
}

/** The most forced attempts in a minute. */
const FORCED_MAX = 3

/** True if the server hasn't rejected a request from this network yet. */
function isOtherNetwork({ networks }: Refusals, network: string | null): boolean {
  return network !== null && networks.length > 0 && !networks.includes(network)
}

/**
 * True if the server has rejected this network only. Then a device in another network should try at
 * once.
 */
export function isRefusedHereOnly(
  { failureDetails }: ClusterState,
  network: string | null,
): boolean {
  const refusals = failureDetails?.refusals
  if (refusals === undefined || refusals.reason === "early") return false
  return refusals.networks.length === 1 && refusals.networks[0] === network
}

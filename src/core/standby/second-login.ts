/**
 * Decides what the server does with a second login of the same user and client, from the table of
 * known servers and from what happened to the two logins.
 *
 * A rejection alone proves nothing: a standby login is often made during an outage, in which the
 * shared login may expire, and a new password revokes both.
 */

import type { GrantFinding } from "../oauth/grant-finding.ts"
import type { SecondLoginEffect } from "../oauth/servers/known-server.ts"
import type { LoginSpan } from "./login-history.ts"

/** A login that was unused for longer than this may simply have expired. In ms. */
const IDLE_MS_MAX = 86_400_000

export interface LoginHistories {
  /** The shared logins, oldest first. */
  readonly shared: readonly LoginSpan[]
  readonly standby: LoginSpan
  /** True if the shared login worked until the standby login was made, and was tried at once. */
  readonly isImmediate: boolean
}

/** Returns null if the histories show nothing. */
export function inferSecondLoginFinding({
  isImmediate,
  shared,
  standby,
}: LoginHistories): GrantFinding | null {
  // Each log has its own estimate of the server's time, so moments this close can't be compared.
  const immediateAtMs = isImmediate ? (shared.at(-1)?.rejectedAtMs ?? null) : null
  if (immediateAtMs !== null) return { type: "single", atMs: immediateAtMs }
  const earlier = shared.findLast(({ createdAtMs }) => createdAtMs < standby.createdAtMs)
  const later = shared.find(({ createdAtMs }) => createdAtMs > standby.createdAtMs)
  if (later !== undefined && standby.usedAtMs > later.createdAtMs)
    return { type: "coexist", atMs: standby.usedAtMs }
  if (earlier === undefined) return null
  if (earlier.usedAtMs > standby.createdAtMs) return { type: "coexist", atMs: earlier.usedAtMs }
  const atMs = rejectionAfter(earlier, standby)
  if (atMs === null) return null
  const wasOutlived = standby.usedAtMs > atMs
  // The next shared login then did the same to the standby login.
  const againAtMs = later === undefined ? null : rejectionAfter(standby, later)
  const isMutual = againAtMs !== null && againAtMs - standby.usedAtMs < IDLE_MS_MAX
  if (isMutual && (wasOutlived || atMs - earlier.usedAtMs < IDLE_MS_MAX))
    return { type: "single", atMs: againAtMs }
  return wasOutlived ? { type: "suspected", atMs } : null
}

/** Returns when the first login was rejected, if that was after the second had been made. */
function rejectionAfter({ rejectedAtMs }: LoginSpan, second: LoginSpan): number | null {
  return rejectedAtMs !== null && rejectedAtMs > second.createdAtMs ? rejectedAtMs : null
}

/** True if `news` replaces `known`. A suspicion never replaces proof. */
export function supersedes(news: GrantFinding, known: GrantFinding | null): boolean {
  if (known === null) return true
  if (news.type === known.type) return false
  if (news.type === "coexist" || known.type === "coexist") return news.atMs > known.atMs
  return news.type === "single"
}

/** See `ClusterStatus.standbyRisk`. */
export type StandbyRisk = "setting" | "limit" | "suspected"

export interface StandbyAssessment {
  readonly singleGrant?: true
  readonly standbyRisk?: StandbyRisk
}

/** @param devices how many members could have a standby login. */
export function assessStandbyRisk(
  server: {
    readonly loginsMax?: number
    readonly secondLogin?: SecondLoginEffect | undefined
  } | null,
  finding: GrantFinding["type"] | null,
  devices: number,
): StandbyAssessment {
  const { loginsMax = Infinity, secondLogin } = server ?? {}
  if (secondLogin === "evicts" || finding === "single") return { singleGrant: true }
  if (devices + 1 > loginsMax) return { standbyRisk: "limit" }
  if (finding === "suspected") return { standbyRisk: "suspected" }
  return secondLogin === "may-evict" && finding === null ? { standbyRisk: "setting" } : {}
}

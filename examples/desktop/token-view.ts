/** Shows the access token: its number, how long it lasts, and which device has refreshed it. */

import type { ClusterStatus } from "quorate"

/** What a device has seen of its token. The status names a device only while it refreshes. */
export interface TokenHistory {
  readonly epoch: number
  readonly generation: number
  readonly sinceMs: number
  /** The name of the device that brought this token. Null if that wasn't seen. */
  readonly refreshedBy: string | null
  /** The name of the last device that began to replace it. */
  readonly replacedBy: string | null
}

export interface TokenView {
  /** `good` only if the login would survive the crash of any other device. */
  readonly tone: "good" | "busy" | "warning"
  readonly title: string
  readonly countdown: string
  /** The share of the token's life that is left, from 0 to 1. */
  readonly left: number
  readonly origin: string
  readonly text: string
}

export function historyAfter(
  before: TokenHistory | null,
  { epoch, generation, holder, members }: ClusterStatus,
  nowMs: number,
): TokenHistory {
  const replacedBy = members.find(({ id }) => id === holder)?.name ?? null
  if (before?.epoch === epoch && before.generation === generation)
    return { ...before, replacedBy: replacedBy ?? before.replacedBy }
  const isNext = before?.epoch === epoch && before.generation + 1 === generation
  const refreshedBy = isNext ? before.replacedBy : null
  return { epoch, generation, sinceMs: nowMs, refreshedBy, replacedBy }
}

export function tokenViewOf(
  status: ClusterStatus | null,
  history: TokenHistory | null,
  nowMs: number,
): TokenView {
  if (status?.expiresAt == null || history === null)
    return { tone: "busy", title: "", countdown: "", left: 0, origin: "", text: "" }
  const leftMs = Math.max(status.expiresAt - nowMs, 0)
  const { isSafe, text } = sharingOf(status)
  return {
    tone: leftMs === 0 || status.stage === "relogin" ? "warning" : isSafe ? "good" : "busy",
    title: `Token ${status.generation}`,
    countdown: leftMs === 0 ? "Expired" : `Expires in ${durationText(leftMs)}`,
    left: leftMs && Math.min(leftMs / (status.expiresAt - history.sinceMs), 1),
    origin: originOf(status, history),
    text,
  }
}

function durationText(ms: number): string {
  return ms < 120_000 ? `${Math.ceil(ms / 1_000)} s` : `${Math.floor(ms / 60_000)} min`
}

function originOf({ generation, standby }: ClusterStatus, { refreshedBy }: TokenHistory): string {
  if (standby === "active") return "From this device's standby login"
  if (refreshedBy !== null) return `Refreshed by ${refreshedBy}`
  return generation === 1 ? "From the login" : "Refreshed earlier"
}

function sharingOf(status: ClusterStatus): { readonly isSafe: boolean; readonly text: string } {
  const { irreplaceable, members, quorum } = status
  if (members.length === 1) return { isSafe: true, text: "Add a device to share this login." }
  const shared = `${members.length} devices share one login.`
  if (!quorum || irreplaceable === undefined) return { isSafe: false, text: shared }
  const needed = members.filter(({ id }) => irreplaceable.includes(id)).map(({ name }) => name)
  return needed.length === 0
    ? { isSafe: true, text: `${shared} Any one of them may fail.` }
    : { isSafe: false, text: `${shared} It needs ${needed.join(" and ")}.` }
}

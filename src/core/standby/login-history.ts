/** Reads from the audit log when each login was made, last refreshed and rejected. */

import { auditRows } from "../refresh/state/audit-log.ts"
import type { ClusterState, Epoch } from "../refresh/types.ts"

/** The life of one login. All times are the server's, in ms since 1970. */
export interface LoginSpan {
  readonly epoch: Epoch
  readonly createdAtMs: number
  /** When it last got tokens. */
  readonly usedAtMs: number
  /**
   * When the server rejected it. Null if it didn't, or if a lost response or the announced expiry
   * explains the rejection.
   */
  readonly rejectedAtMs: number | null
}

/** Returns the logins that the audit log still shows, oldest first. */
export function loginHistory({
  auditLog,
  pair,
}: Pick<ClusterState, "auditLog" | "pair">): readonly LoginSpan[] {
  const spans: LoginSpan[] = []
  let isInDoubt = false
  for (const { atMs, epoch, what } of auditRows([...auditLog.older, ...auditLog.lines])) {
    const last = spans.at(-1)
    if (what === "in-doubt") isInDoubt = true
    else if (what === "rejected" && last !== undefined && !isInDoubt)
      spans[spans.length - 1] = { ...last, rejectedAtMs: last.rejectedAtMs ?? atMs }
    else if (epoch !== null && PAIR_LINES.has(what)) {
      isInDoubt = false
      const createdAtMs = last?.epoch === epoch ? (spans.pop() ?? last).createdAtMs : atMs
      spans.push({ epoch, createdAtMs, usedAtMs: atMs, rejectedAtMs: null })
    }
  }
  const endsAtMs = pair?.refreshLifetimeMs == null ? null : pair.issuedAtMs + pair.refreshLifetimeMs
  const hasExpired = ({ epoch, rejectedAtMs }: LoginSpan): boolean =>
    epoch === pair?.epoch && endsAtMs !== null && (rejectedAtMs ?? 0) >= endsAtMs
  return spans.map((span) => (hasExpired(span) ? { ...span, rejectedAtMs: null } : span))
}

const PAIR_LINES: ReadonlySet<string> = new Set(["login", "result", "inherit"])

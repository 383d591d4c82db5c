/**
 * Remembers this member's in-doubt reports until the log has them. The failure that puts a refresh
 * in doubt often takes the quorum too, and the holder must then act on what only it knows.
 */

import { rankOfSends } from "../send-count.ts"
import { doubtOf } from "../state/apply.ts"
import type { ClockReadings, LockNumber, RefreshLock, Report, ReportEntry } from "../types.ts"
import type { LockWithGiveUpTime } from "./resend-rules.ts"
import { requestDateMs } from "./retry-times.ts"

/** Its times are in uptime, because the server's time may be corrected. */
interface OwnReport {
  readonly lock: LockNumber
  readonly report: Extract<Report, { type: "in-doubt" }>
  readonly endedMs: number
  /** When the lock's first request left. Null if that isn't known. */
  readonly sentMs: number | null
}

export class UncommittedDoubt {
  /** Those for the newest lock, oldest first. */
  #reports: readonly OwnReport[] = []

  reported({ lock, report }: ReportEntry, sentAgoMs: number | null, at: ClockReadings): void {
    if (report.type !== "in-doubt") return
    const endedMs = at.uptime ?? at.now
    const sentMs = sentAgoMs === null ? null : endedMs - sentAgoMs
    // The first report dates the doubt, and the newest one describes it.
    const first = this.#reports.filter((one) => one.lock === lock).slice(0, 1)
    this.#reports = [...first, { lock, report, endedMs, sentMs }]
  }

  isAbout(lock: RefreshLock | null): boolean {
    return this.#reports.some((one) => one.lock === lock?.number)
  }

  /** Returns the lock as it will be once the reports are committed. */
  addTo(logged: LockWithGiveUpTime | null, at: ClockReadings): LockWithGiveUpTime | null {
    if (logged === null) return null
    const bootMs = at.wall - (at.uptime ?? at.now)
    return this.#reports.reduce((known, { endedMs, lock, report, sentMs }) => {
      if (lock !== known.number || isInLog(report, known)) return known
      const times = { atMs: bootMs + endedMs, sentAtMs: requestDateMs(sentMs, at) }
      return { ...known, doubt: doubtOf(known, { ...report, ...times }), givenUpMs: times.atMs }
    }, logged)
  }
}

/**
 * True if the log already has this in-doubt state, or has one that this report can't resolve. In
 * the second case this disk knows less than the log, as a restored backup does: its journal doesn't
 * mention the first request.
 */
export function isInLog(report: Report, { doubt }: RefreshLock): boolean {
  if (doubt === null || report.type === "rejected") return false
  return report.type !== "in-doubt" || rankOfSends(doubt.sends) >= rankOfSends(report.sends)
}

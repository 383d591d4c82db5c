/**
 * Handles an attempt that fails for another reason after the server has rejected a refresh
 * (`refusals.ts`). Its report repeats the count of rejections, so that the next one continues it.
 */

import { serverCodeFromTargetCause } from "../../oauth/answers/refused-target.ts"
import type { ClusterState, ReportEntry } from "../types.ts"
import { isRetriedDaily } from "./refusals.ts"

/**
 * Returns the entry to propose for this member's failed attempt.
 *
 * @param nowMs the server's time.
 */
export function withEarlierRefusals(
  entry: ReportEntry,
  { failureDetails, lastFailure }: ClusterState,
  nowMs: number,
): ReportEntry {
  const { report } = entry
  const earlier = failureDetails?.refusals
  if (report.type !== "unspent" && report.type !== "retry-later") return entry
  if (lastFailure === null || earlier === undefined || report.refusals !== undefined) return entry
  if (serverCodeFromTargetCause(report.cause) !== null) return entry
  const refusals = { ...earlier, isOlder: true }
  // One lost connection must not hide the advice for a rejection for a whole day.
  const failure = isRetriedDaily(earlier, lastFailure)
    ? { cause: lastFailure, refusals }
    : { cause: report.cause, refusals: { ...refusals, hasLaterCause: true } }
  const wait = report.type === "retry-later" ? report : { delayMs: 0, notBeforeMs: nowMs }
  return { ...entry, report: { ...wait, type: "retry-later", ...failure } }
}

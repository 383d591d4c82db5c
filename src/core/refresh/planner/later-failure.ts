/**
 * Handles an attempt that fails for another reason after the server has rejected a refresh
 * (`refusals.ts`). The log has room for one cause. It keeps that of the rejection, so that the next
 * rejection continues the count. Only the member that made the attempt knows the other cause.
 */

import { serverCodeFromTargetCause } from "../../oauth/answers/refused-target.ts"
import type { CauseCode } from "../../oauth/types.ts"
import type { ClusterState, ReportEntry } from "../types.ts"
import { earlierRefusals, isRetriedDaily } from "./refusals.ts"

export class LaterFailure {
  /** `failures` has the log's counts for which the cause holds. */
  #last: { readonly cause: CauseCode; readonly failures: readonly number[] } | null = null

  /**
   * Returns the entry to propose for this member's failed attempt.
   *
   * @param nowMs the server's time.
   */
  reported(entry: ReportEntry, state: ClusterState, nowMs: number): ReportEntry {
    const { report } = entry
    const earlier = earlierRefusals(state)
    if (report.type !== "unspent" && report.type !== "retry-later") return entry
    if (earlier === null || report.refusals !== undefined) return entry
    if (serverCodeFromTargetCause(report.cause) !== null) return entry
    this.#last = { cause: report.cause, failures: [state.failures, state.failures + 1] }
    const wait = report.type === "retry-later" ? report : { delayMs: 0, notBeforeMs: nowMs }
    return { ...entry, report: { ...wait, type: "retry-later", ...earlier } }
  }

  /**
   * Returns the cause to show in place of the rejection's, or null. A rejection that is only
   * retried daily stays, because one lost connection would hide its advice for a day.
   */
  causeIn({ failureDetails, failures }: ClusterState): CauseCode | null {
    const refusals = failureDetails?.refusals
    if (refusals?.isOlder !== true || isRetriedDaily(refusals)) return null
    return this.#last?.failures.includes(failures) === true ? this.#last.cause : null
  }

  currentPairChanged(): void {
    this.#last = null
  }
}

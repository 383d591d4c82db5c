/** What the planner remembers between steps. Its rules in this folder share these parts. */

import type { RefreshLock } from "../types.ts"
import type { ConnectionRetry } from "./connection-retry.ts"
import type { LocalFallbackRefresh } from "./offline.ts"
import type { OwnLock } from "./own-lock.ts"
import type { RetryTimes } from "./retry-times.ts"
import type { RefreshNeeds } from "./needs.ts"
import type { StepOutput } from "./step-output.ts"
import type { PlannerOptions } from "./types.ts"
import type { PairInUse } from "./pair-in-use.ts"
import type { UncommittedDoubt } from "./uncommitted-doubt.ts"
import type { UncommittedPairs } from "./uncommitted.ts"
import type { PendingTakeoverConsent } from "./unused-consent.ts"

export interface PlannerParts {
  readonly options: PlannerOptions
  readonly output: StepOutput
  readonly needs: RefreshNeeds
  readonly own: OwnLock
  readonly offline: LocalFallbackRefresh
  readonly uncommitted: UncommittedPairs
  readonly uncommittedDoubt: UncommittedDoubt
  readonly pairInUse: PairInUse
  readonly retryTimes: RetryTimes
  readonly connection: ConnectionRetry
  readonly consent: PendingTakeoverConsent
}

/** Until when another process of this member handles the refresh lock. See `PlannerOptions`. */
export function handledElsewhereUntil({ options }: PlannerParts, lock: RefreshLock | null): number {
  return lock === null ? -Infinity : options.elsewhereUntil(lock)
}

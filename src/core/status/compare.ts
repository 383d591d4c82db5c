/** Decides whether two statuses say the same. */

import type { StageStatus } from "./advice-types.ts"

/** These times are derived from two clocks at each read, so they vary a little. */
const TIMES: ReadonlySet<string> = new Set([
  "clockOffsetMs",
  "expiresAt",
  "from",
  "inDoubtSince",
  "loginEndsAt",
  "nextAttemptAt",
  "since",
  "stopsAt",
  "waitingSince",
])
const SAME_TIME_MS = 1_000

/** These times follow each heartbeat, or are the clock itself. Only their absence matters. */
const SIGNS_OF_LIFE: ReadonlySet<string> = new Set(["lastSeen", "leaderSeenAt"])

/** True if subscribers have to be told. */
export function isStatusNews(before: StageStatus | null, now: StageStatus): boolean {
  return !isSame(before, now)
}

export function isSameStage(
  a: Pick<StageStatus, "cause" | "stage"> | null,
  b: Pick<StageStatus, "cause" | "stage">,
): boolean {
  return a?.stage === b.stage && a.cause === b.cause
}

function isSame(a: unknown, b: unknown, name = ""): boolean {
  if (a === b) return true
  if (hasFields(a) && hasFields(b))
    return (
      Object.keys(a).every((field) => isSame(a[field], b[field], field)) &&
      Object.keys(b).every((field) => field in a || b[field] === undefined)
    )
  if (typeof a !== "number" || typeof b !== "number") return false
  return SIGNS_OF_LIFE.has(name) || (TIMES.has(name) && Math.abs(a - b) < SAME_TIME_MS)
}

function hasFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null
}

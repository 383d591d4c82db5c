/** What a member keeps of the time, as JSON in the blob `clock`, and how a process resumes it. */

import { TIME_MS_MAX } from "../oauth/answers/headers.ts"
import { readDisagreement } from "./disagreement.ts"
import { adjustDatesAfterReboot, readDates } from "./future-dates.ts"
import {
  isNear,
  noticeJump,
  nowMs,
  type Reading,
  type SavedTime,
  type ServerTime,
  wallBaseOf,
} from "./server-time.ts"

/**
 * A wall clock that was further behind than this wasn't just slow. It had never been set. In ms.
 */
const AHEAD_MS_MAX = 24 * 3_600_000
/** Smaller changes are not written, in ms. */
const WRITE_CHANGE_MS_MIN = 1_000

/** The time with which a process starts. @param boot see `Clock.bootId`. */
export function restoreTime(saved: SavedTime | null, at: Reading, boot: string | null): ServerTime {
  const first = firstTime(at)
  if (saved === null) return first
  const isSteady = isNear(saved.wallBaseMs, first.wallBaseMs)
  // Windows and macOS don't identify the machine's current run. There, the machine counts as not
  // restarted if the wall clock's time at uptime 0 is still the same. A restart moves that time by
  // as long as the machine ran and was off.
  const isSameBoot = saved.boot === boot && (boot !== null || isSteady)
  const { boot: _, ...lasting } = saved
  const time = isSameBoot
    ? { ...first, ...lasting, saved, wallSinceMs: isSteady ? saved.wallSinceMs : at.uptimeMs }
    : afterReboot(first, saved)
  if (time.sure || time.guessedAtMs !== null) return time
  const guess = noticeJump(time, at)
  return { ...guess, guessedAtMs: nowMs(guess, at) }
}

function firstTime(at: Reading): ServerTime {
  return {
    source: "wall",
    // No earlier run had waits that could be misjudged, and the times of this run are consistent.
    sure: true,
    baseMs: wallBaseOf(at),
    wallBaseMs: wallBaseOf(at),
    wallSinceMs: at.uptimeMs,
    movedAtMs: null,
    guessedAtMs: null,
    aheadMs: 0,
    futureDates: [],
    disagreement: undefined,
    jumpedAtUptimeMs: null,
    saved: null,
    learntAtMs: -Infinity,
    settledByPeersMs: 0,
    peerBaseMs: -Infinity,
    pairMs: undefined,
    revision: 0,
  }
}

/**
 * If the machine's clock is an hour fast, the guess keeps the correction. Otherwise each restart
 * would cost an early refresh. But the clock may have been corrected meanwhile, so another member
 * that knows better is believed.
 */
function afterReboot(first: ServerTime, saved: SavedTime): ServerTime {
  const wasTold = saved.source !== "wall"
  const offsetMs = saved.baseMs - saved.wallBaseMs
  const aheadMs = wasTold ? offsetMs : 0
  return {
    ...first,
    saved,
    source: wasTold ? "peer" : "wall",
    sure: false,
    baseMs: first.wallBaseMs + aheadMs,
    // The log still has entries that were dated by the earlier time.
    movedAtMs: saved.movedAtMs,
    aheadMs: aheadMs > 0 && aheadMs < AHEAD_MS_MAX ? aheadMs : 0,
    futureDates: adjustDatesAfterReboot(saved.futureDates, aheadMs - offsetMs),
    // The correction that is kept may be what is left of a pause.
    disagreement: wasTold ? saved.disagreement : undefined,
  }
}

export interface PreparedSave {
  readonly time: ServerTime
  /** Null if no change is worth a write. */
  readonly toWrite: SavedTime | null
}

export function prepareSave(before: ServerTime, at: Reading, boot: string | null): PreparedSave {
  const { saved, sure } = before
  const wallBaseMs = wallBaseOf(at)
  const wasSet = saved !== null && !isNear(saved.wallBaseMs, wallBaseMs)
  const time = wasSet ? { ...before, wallSinceMs: at.uptimeMs } : before
  const next: SavedTime = {
    source: time.source,
    boot,
    sure,
    baseMs: time.baseMs,
    wallBaseMs,
    wallSinceMs: time.wallSinceMs,
    movedAtMs: time.movedAtMs,
    guessedAtMs: sure ? null : time.guessedAtMs,
    aheadMs: sure ? 0 : time.aheadMs,
    futureDates: time.futureDates,
    disagreement: time.disagreement,
    jumpedAtUptimeMs: time.jumpedAtUptimeMs,
  }
  return { time, toWrite: saved !== null && isAlike(saved, next) ? null : next }
}

function isAlike(a: SavedTime, b: SavedTime): boolean {
  const near = (left: number, right: number): boolean =>
    Math.abs(left - right) < WRITE_CHANGE_MS_MIN
  const same = a.source === b.source && a.boot === b.boot && a.sure === b.sure
  if (a.movedAtMs !== b.movedAtMs || a.guessedAtMs !== b.guessedAtMs) return false
  const [dateA, dateB] = [a.futureDates.at(-1), b.futureDates.at(-1)]
  if (dateA?.issuedAtMs !== dateB?.issuedAtMs) return false
  if (!near(dateA?.seenAtMs ?? 0, dateB?.seenAtMs ?? 0)) return false
  if (a.disagreement !== b.disagreement || a.jumpedAtUptimeMs !== b.jumpedAtUptimeMs) return false
  return same && near(a.baseMs, b.baseMs) && near(a.wallBaseMs, b.wallBaseMs)
}

/** Leaves out the fields that old profiles lack too, if they are empty. */
export function serializeSavedTime(saved: SavedTime): string {
  const { aheadMs, futureDates, jumpedAtUptimeMs } = saved
  return JSON.stringify({
    ...saved,
    aheadMs: aheadMs > 0 ? aheadMs : undefined,
    futureDates: futureDates.length > 0 ? futureDates : undefined,
    jumpedAtUptimeMs: jumpedAtUptimeMs ?? undefined,
  })
}

/** Returns null if the text can't be read. The time is then learned again. */
export function parseSavedTime(text: string): SavedTime | null {
  try {
    const saved = JSON.parse(text) as Record<string, unknown>
    const { source, boot, sure, baseMs, wallBaseMs, wallSinceMs } = saved
    if (source !== "wall" && source !== "peer" && source !== "server") return null
    if (boot !== null && typeof boot !== "string") return null
    if (![baseMs, wallBaseMs, wallSinceMs].every(Number.isFinite)) return null
    if (Number(baseMs) > TIME_MS_MAX) return null
    return {
      source,
      boot,
      sure: sure === true,
      baseMs: Number(baseMs),
      wallBaseMs: Number(wallBaseMs),
      wallSinceMs: Number(wallSinceMs),
      movedAtMs: numberOrNull(saved["movedAtMs"]),
      guessedAtMs: numberOrNull(saved["guessedAtMs"]),
      aheadMs: numberOrNull(saved["aheadMs"]) ?? 0,
      futureDates: readDates(saved["futureDates"]),
      disagreement: readDisagreement(saved["disagreement"]),
      jumpedAtUptimeMs: numberOrNull(saved["jumpedAtUptimeMs"]),
    }
  } catch {
    return null
  }
}

function numberOrNull(value: unknown): number | null {
  return typeof value === "number" ? value : null
}

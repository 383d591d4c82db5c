/**
 * The authorization server's time, as a member knows it. Members use it for all times that they
 * tell each other. The wall clock is only for showing times to users.
 *
 * Between two responses from the server, this time follows the machine's uptime, which counts
 * sleep, and never the wall clock. If the user changes the wall clock by four hours, a request
 * that left a second ago doesn't count as lost. The waits in core/refresh/planner/resend-rules.ts
 * rely on this: they go on while the machine sleeps, and don't end early when a clock is set
 * forward. But the uptime stands still while a virtual machine is paused, so tokens also respect a
 * clock that says it is later (`disagreement.ts`).
 *
 * After a restart of the machine, the uptime doesn't help. The time is then guessed from the wall
 * clock, which may be wrong: a board without a battery boots with the time at which it was shut
 * down. Until the server or another member tells the time, the guess is the latest time for which
 * there is evidence. So no token is returned after it has expired. Waits start again whenever the
 * guess changes, so that none of them ends early.
 *
 * Each rule of this folder takes a {@link ServerTime} and a {@link Reading}, and returns the next
 * value. {@link noticeJump} comes before any rule that changes the time.
 */

import { CLOCK_JUMP_THRESHOLD_MS } from "../base/wall-jumps.ts"
import { CLOCK_UNCERTAINTY_MS } from "../refresh/timings.ts"
import type { Disagreement } from "./disagreement.ts"
import { applyClockCorrection, type FutureDate } from "./future-dates.ts"

/** Both clocks at one moment. */
export interface Reading {
  readonly wallMs: number
  readonly uptimeMs: number
}

/** What the next process needs to know of the time. */
interface LastingTime {
  /** Where the time comes from: this machine's wall clock, a peer, or the server itself. */
  readonly source: "wall" | "peer" | "server"
  /**
   * False if the time is a guess, because neither the server nor another member has told the time
   * since the machine was restarted.
   */
  readonly sure: boolean
  /** The server's time at uptime 0. */
  readonly baseMs: number
  /** The wall clock's time at uptime 0, when it was last noticed to be set, or was saved. */
  readonly wallBaseMs: number
  /** The uptime since which the wall clock was not set. */
  readonly wallSinceMs: number
  /** When the server's time was last corrected, by the server's time. Null if it never was. */
  readonly movedAtMs: number | null
  /**
   * When the first run since the machine's start guessed the time, by the server's time. Counts
   * only while the time is a guess. Null in old profiles.
   */
  readonly guessedAtMs: number | null
  /** How far the server's time was ahead of the wall clock before the machine's restart, in ms. */
  readonly aheadMs: number
  readonly futureDates: readonly FutureDate[]
  /** Also one that is too small to count, because small jumps add up. */
  readonly disagreement: Disagreement | undefined
  /** See `ClockReadings.jumpedAtUptimeMs`. Null if there was no jump since the machine's start. */
  readonly jumpedAtUptimeMs: number | null
}

/** See `saved-time.ts`. */
export interface SavedTime extends LastingTime {
  readonly boot: string | null
}

export interface ServerTime extends LastingTime {
  /** What the disk has. Null if nothing was written yet. */
  readonly saved: SavedTime | null
  /** The uptime at which the server last told its time to this process. */
  readonly learntAtMs: number
  /** The disagreements that peers' pairs have settled since the server last told its time, in ms. */
  readonly settledByPeersMs: number
  /** The latest time at uptime 0 that a peer has claimed against the server's. */
  readonly peerBaseMs: number
  /** The date of the pair that was last opened. */
  readonly pairMs: number | undefined
  /** Changes when tokens have to be dated again, although no time was learnt or accepted. */
  readonly revision: number
}

/** The wall clock's time at uptime 0. It changes when the wall clock is set. */
export function wallBaseOf({ uptimeMs, wallMs }: Reading): number {
  return wallMs - uptimeMs
}

/** The two clocks are read one after the other, and are coarse. */
export function isNear(a: number, b: number): boolean {
  return Math.abs(a - b) < CLOCK_JUMP_THRESHOLD_MS
}

/** The server's time at that reading. Epoch ms, whole. */
export function nowMs({ baseMs }: ServerTime, { uptimeMs }: Reading): number {
  return Math.round(baseMs + uptimeMs)
}

/** See `ClockReadings.knownSinceMs`. */
export function knownSinceMs({ movedAtMs, sure }: ServerTime): number {
  return sure ? (movedAtMs ?? -Infinity) : Infinity
}

/** See `ClockReadings.disputedMs`. 0 if the clocks differ no more than clocks may. */
export function disputedMs({ disagreement }: ServerTime): number {
  const aheadMs = disagreement?.aheadMs ?? 0
  return aheadMs > CLOCK_UNCERTAINTY_MS ? aheadMs : 0
}

/** Like {@link disputedMs}, but a peer's pair doesn't end it. See `isSettledBy`. */
export function unconfirmedMs(time: ServerTime): number {
  return disputedMs(time) + time.settledByPeersMs
}

/**
 * True if the wall clock was neither set nor restarted since it showed that time. It isn't enough
 * to ask whether it was set since the last write: the clock may be set forward, then a request is
 * recorded, then the clock is set back, and only then the time is saved.
 */
export function isSteadySince(time: ServerTime, at: Reading, wallMs: number): boolean {
  const wallBaseMs = wallBaseOf(at)
  if (time.saved === null || !isNear(time.saved.wallBaseMs, wallBaseMs)) return false
  const uptimeMs = wallMs - wallBaseMs
  const aheadMs = uptimeMs - at.uptimeMs
  return uptimeMs > time.wallSinceMs - CLOCK_JUMP_THRESHOLD_MS && aheadMs < CLOCK_JUMP_THRESHOLD_MS
}

/**
 * Notices that the wall clock was set, for example by NTP after the start, and corrects a guess.
 * If the server was ahead of the wall clock before the restart, it still is.
 *
 * For example, the cluster's time is four hours ahead, and so are the dates of its token. The
 * machine boots with a wrong clock and guesses the time at which the token was issued. Without
 * this correction it would keep that guess when the clock is set right, and give out a token that
 * has expired.
 *
 * @returns the same value if the wall clock wasn't set.
 */
export function noticeJump(time: ServerTime, at: Reading): ServerTime {
  const wallBaseMs = wallBaseOf(at)
  if (isNear(wallBaseMs, time.wallBaseMs)) return time
  const { aheadMs: knownAheadMs = 0, jumpedMs = 0 } = time.disagreement ?? {}
  // A backward jump only takes back earlier forward jumps, because a clock that is behind must
  // still show a pause. A correction of that clock looks the same, and counts too.
  const jumpMs = Math.max(wallBaseMs - time.wallBaseMs, -jumpedMs)
  const jumpedAtUptimeMs = jumpMs > 0 ? at.uptimeMs : time.jumpedAtUptimeMs
  const seen = { ...time, wallBaseMs, jumpedAtUptimeMs, revision: time.revision + 1 }
  const aheadMs = knownAheadMs + jumpMs
  // If the time comes from the wall clock, there is no evidence of a later time than it shows.
  const mostMs = time.source === "wall" ? wallBaseMs - time.baseMs : Infinity
  const canDisagree = time.sure || time.disagreement !== undefined
  const next =
    canDisagree && (jumpMs !== 0 || mostMs < aheadMs)
      ? disagree(seen, at, Math.min(aheadMs, mostMs), jumpedMs + jumpMs)
      : seen
  return notBefore(next, at, at.wallMs + time.aheadMs)
}

/**
 * Something is known to have happened at this time of the server. If the guessed time is earlier
 * than that, the guess is wrong. The new guess is this time or the wall clock's, whichever is
 * later.
 */
export function notBefore(time: ServerTime, at: Reading, serverMs: number): ServerTime {
  if (time.sure || serverMs - (time.baseMs + at.uptimeMs) < CLOCK_JUMP_THRESHOLD_MS) return time
  const moved = move(time, at, Math.max(serverMs, at.wallMs) - at.uptimeMs)
  const next = disagree(moved, at, latestBaseMs(time) - moved.baseMs)
  return { ...next, guessedAtMs: nowMs(next, at), revision: next.revision + 1 }
}

/** The server's time at uptime 0 by the clock that is furthest ahead. */
export function latestBaseMs({ baseMs, disagreement }: ServerTime): number {
  return baseMs + (disagreement?.aheadMs ?? 0)
}

/** Another clock is this far ahead now. 0 ends a disagreement. */
export function disagree(time: ServerTime, at: Reading, aheadMs: number, jumpedMs = 0): ServerTime {
  if (aheadMs < 1 && time.disagreement === undefined) return time
  const since = { sinceMs: nowMs(time, at), pairMs: time.pairMs }
  const size = { aheadMs: Math.round(aheadMs), jumpedMs: Math.round(Math.min(jumpedMs, aheadMs)) }
  const disagreement = aheadMs < 1 ? undefined : { ...size, ...since }
  return { ...time, disagreement, revision: time.revision + 1 }
}

/** Corrects the time. */
export function move(time: ServerTime, at: Reading, baseMs: number): ServerTime {
  const futureDates = applyClockCorrection(time.futureDates, baseMs - time.baseMs)
  const next = { ...time, baseMs, futureDates }
  return isNear(baseMs, time.baseMs) ? next : { ...next, movedAtMs: nowMs(next, at) }
}

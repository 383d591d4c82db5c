/** Decides what a member believes when the server or a peer tells the time. */

import { CLOCK_JUMP_THRESHOLD_MS } from "../base/wall-jumps.ts"
import { type ClockOffset, clockOffsetOf } from "../oauth/answers/headers.ts"
import type { Exchange } from "../oauth/types.ts"
import { CLOCK_UNCERTAINTY_MS, PEER_CLOCK_ERROR_MS } from "../refresh/timings.ts"
import {
  disagree,
  isSteadySince,
  latestBaseMs,
  move,
  type Reading,
  type ServerTime,
  wallBaseOf,
} from "./server-time.ts"

/**
 * A clock drifts by seconds a day. After this time without a response from the server, a peer's
 * time is accepted, in ms.
 */
const ACCEPT_PEER_AFTER_MS = 24 * 3_600_000

/**
 * Returns what the `Date` of a response says about this machine's wall clock. Null if it says
 * nothing. If the wall clock was set since the request started, the recorded times mean nothing.
 *
 * @param startedAt when the request started in this run. Null if an earlier run recorded it.
 */
export function believedOffset(
  time: ServerTime,
  at: Reading,
  exchange: Exchange,
  startedAt: Reading | null,
): ClockOffset | null {
  const offset = clockOffsetOf(exchange)
  if (offset === null || offset.uncertaintyMs > CLOCK_UNCERTAINTY_MS) return null
  if (startedAt === null) return isSteadySince(time, at, exchange.startedAtMs) ? offset : null
  if (Math.abs(wallBaseOf(at) - wallBaseOf(startedAt)) > CLOCK_JUMP_THRESHOLD_MS) return null
  // If another process with another wall clock sent the request, its times are not those of this
  // machine.
  const isWithin =
    exchange.startedAtMs > startedAt.wallMs - CLOCK_JUMP_THRESHOLD_MS &&
    exchange.finishedAtMs < at.wallMs + CLOCK_JUMP_THRESHOLD_MS
  return isWithin ? offset : null
}

/**
 * True if a `Date` is further behind the member's time than clocks may differ. One of the two is
 * wrong, so it refutes no pause. Believing it makes the current tokens younger.
 */
export function isBehind(time: ServerTime, at: Reading, { offsetMs }: ClockOffset): boolean {
  return time.baseMs - wallBaseOf(at) - offsetMs > CLOCK_UNCERTAINTY_MS
}

/** The server told how far its clock is from the wall clock here. */
export function learn(time: ServerTime, at: Reading, offset: ClockOffset): ServerTime {
  const baseMs = wallBaseOf(at) + offset.offsetMs
  // Keep the known time if both are right within the uncertainty, because a steady clock is worth
  // more than one that is right to the second.
  const isWrong = Math.abs(baseMs - time.baseMs) > offset.uncertaintyMs
  const next = disagree(isWrong ? move(time, at, baseMs) : time, at, 0)
  return { ...next, settledByPeersMs: 0, source: "server", sure: true, learntAtMs: at.uptimeMs }
}

export interface HeardTime {
  readonly time: ServerTime
  /** True if the time was corrected or disputed. */
  readonly isChanged: boolean
}

/** Accepts a peer's time, unless this member knows better. Tokens expire by the later one. */
export function hearPeer(before: ServerTime, at: Reading, serverMs: number): HeardTime {
  // A member opens its pair before it hears a peer.
  const time = { ...before, sure: true, pairMs: before.pairMs ?? 0 }
  const knows = time.source === "server" && at.uptimeMs - time.learntAtMs < ACCEPT_PEER_AFTER_MS
  const peerBaseMs = serverMs - at.uptimeMs
  const aheadMs = serverMs - (time.baseMs + at.uptimeMs)
  if (!knows && Math.abs(aheadMs) > PEER_CLOCK_ERROR_MS) {
    const knownAheadMs = time.disagreement?.aheadMs ?? 0
    const next = disagree(move(time, at, peerBaseMs), at, knownAheadMs - aheadMs)
    return { time: { ...next, source: "peer" }, isChanged: true }
  }
  // A peer repeats its time after each refresh. If that counted again once the server has refuted
  // it, it would cause the next refresh.
  const isLater = peerBaseMs - Math.max(latestBaseMs(time), time.peerBaseMs) > CLOCK_UNCERTAINTY_MS
  if (!knows || !isLater) return { time, isChanged: false }
  return { time: disagree({ ...time, peerBaseMs }, at, aheadMs), isChanged: true }
}

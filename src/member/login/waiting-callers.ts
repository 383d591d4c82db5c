/**
 * Remembers that callers can't use the current access token although it may not have expired, so
 * that the stage says what they get. A member hears only demands and uses, and not when a caller
 * stops waiting, which may be in another process.
 */

import { keyOfTarget } from "../../core/oauth/targets.ts"
import {
  type CurrentToken,
  isTargetOfLogin,
  targetRejectionReason,
  tokenFor,
} from "../../core/ports/coordinator.ts"
import { type Demand, isOlder } from "../../core/refresh/types.ts"
import type { CallerWait } from "../../core/status/status.ts"

/** A caller that still waits repeats its demand at this interval, in ms. */
export const REMINDER_MS = 12_000
/** Without a reminder for this long, in ms, no caller waits any more. */
const FORGET_MS = REMINDER_MS + 4_000
/** A caller that can't use a newer token either demands the next one within this time, in ms. */
const NEXT_DEMAND_MS = 1_000

interface OpenWait extends CallerWait {
  readonly demand: Demand
  /** False if callers only want a newer token or another target's, and this one may be good. */
  readonly rejectsToken: boolean
  readonly isReminded: boolean
}

export class WaitingCallers {
  /** One wait for each target. */
  readonly #waits = new Map<string, OpenWait>()
  /** The waits that have brought a newer token, until a caller takes one. */
  readonly #answered = new Map<string, CallerWait>()

  get isEmpty(): boolean {
    return this.#waits.size === 0
  }

  /** @param token the newest token that callers get. */
  demanded(demand: Demand, token: CurrentToken | null, nowMs: number): void {
    if (!isDemandUnmet(demand, token)) return
    this.#dropEnded(token, nowMs)
    const key = keyOfTarget(demand.target ?? {})
    const { force, keepsToken = false, target } = demand
    const open = this.#waits.get(key)
    const rejectsToken =
      open?.rejectsToken === true || (!force && !keepsToken && target === undefined)
    const answered = this.#answered.get(key)
    const goesOn = answered !== undefined && nowMs < answered.untilMs
    const sinceMs = open?.sinceMs ?? (goesOn ? answered.sinceMs : nowMs)
    // A token that an API has rejected stays unusable after its caller has given up.
    const untilMs = rejectsToken ? Infinity : nowMs + FORGET_MS
    // After a newer token the reminders start again, so the next one would come too late.
    const isReminded = goesOn || open?.isReminded === true || nowMs - sinceMs >= REMINDER_MS / 2
    this.#waits.set(key, { demand, isReminded, rejectsToken, sinceMs, untilMs })
  }

  /** A caller has taken the token. If no demand follows, the API accepts it after all. */
  used(nowMs: number): void {
    this.#answered.clear()
    for (const [key, wait] of this.#waits)
      this.#waits.set(key, { ...wait, untilMs: Math.min(wait.untilMs, nowMs + FORGET_MS) })
  }

  /** Returns null if callers can use the token, as far as this member knows. */
  current(token: CurrentToken | null, nowMs: number): CallerWait | null {
    this.#dropEnded(token, nowMs)
    const waits = [...this.#waits.values()].filter((wait) => wait.rejectsToken || wait.isReminded)
    if (waits.length === 0) return null
    return {
      sinceMs: Math.min(...waits.map(({ sinceMs }) => sinceMs)),
      untilMs: Math.max(...waits.map(({ untilMs }) => untilMs)),
    }
  }

  #dropEnded(token: CurrentToken | null, nowMs: number): void {
    for (const [key, { demand, sinceMs, untilMs }] of this.#waits) {
      if (nowMs < untilMs && isDemandUnmet(demand, token)) continue
      this.#waits.delete(key)
      if (nowMs < untilMs) this.#answered.set(key, { sinceMs, untilMs: nowMs + NEXT_DEMAND_MS })
    }
  }
}

/** True if the caller has seen the newest token for its target, and a refresh may bring another. */
export function isDemandUnmet(demand: Demand, newest: CurrentToken | null): boolean {
  const target = demand.target ?? null
  if (newest?.epoch !== demand.epoch) return false
  if (!isTargetOfLogin(newest, target) || targetRejectionReason(newest, target) !== null)
    return false
  const token = tokenFor(newest, target)
  return token === null || !isOlder(demand, token)
}

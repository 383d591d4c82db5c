/**
 * How much the user is told about a problem that may pass by itself. That depends only on how long
 * the wait has lasted: first nothing, then "Connecting...", then the cause and what to do.
 *
 * A member reports what it knows at once, because errors and commands need that. A session applies
 * {@link statusAfter} to whatever its coordinator reports.
 */

import type { Advice, StageStatus } from "./advice-types.ts"
import { advise } from "./advice.ts"
import { isInTrouble } from "./stage.ts"
import { hasTrait } from "./traits.ts"

/** Nothing is shown for this long, in ms. That covers an election, or a network that comes up. */
export const SILENT_MS = 5_000
/** The cause and the actions follow after this time, in ms, so that they are on screen by 15 s. */
export const EXPLAIN_MS = 14_000
/** Only after this time, in ms, is it suggested that other devices may be lost. */
export const LONG_WAIT_MS = 30_000

const TRANSIENT_STORAGE: ReadonlySet<string | null> = new Set([null, "unreachable", "unavailable"])

/** False once a call has failed permanently, or only the user's consent would bring a token. */
export function mayPassByItself(status: StageStatus): boolean {
  if (awaitsDecision(status)) return false
  const { reason, storageProblem } = advise(status)
  return hasTrait(reason, "may-pass") && TRANSIENT_STORAGE.has(storageProblem)
}

function awaitsDecision({ stage, standby, takeoverAdvised }: StageStatus): boolean {
  return stage === "relogin" || standby === "needed" || takeoverAdvised === true
}

/** See `StageDescription.needsUser`. */
export function needsPerson(status: StageStatus, { reason, storageProblem }: Advice): boolean {
  if (status.hasLeft === true || reason === "logged_out" || reason === "never_logged_in")
    return false
  if (awaitsDecision(status)) return true
  if (reason === null || reason === "idle" || !isInTrouble(status)) return false
  // A network that asks for a sign-in causes these, and they end in the next network.
  if (hasTrait(reason, "local") || reason === "misunderstood" || reason === "no_metadata")
    return false
  const isStorageBroken = !TRANSIENT_STORAGE.has(storageProblem) && storageProblem !== "untrusted"
  return isStorageBroken || !hasTrait(reason, "may-pass")
}

/** Returns the status for the user of an application, when its trouble has lasted `waitedMs`. */
export function statusAfter<T extends StageStatus>(status: T, waitedMs: number): T {
  if (waitedMs >= LONG_WAIT_MS) return { ...status, waitLength: "long" }
  if (waitedMs >= EXPLAIN_MS || !mayPassByItself(status)) return status
  if (waitedMs >= SILENT_MS) return { ...status, waitLength: "brief" }
  const { stage, stopsAt: _, ...rest } = status
  return { ...rest, stage: stage === "connecting" ? "retrying" : stage, waitLength: "brief" } as T
}

/** Returns the time until {@link statusAfter} may give another result, in ms. */
export function untilNextPhaseMs(waitedMs: number): number {
  return ([SILENT_MS, EXPLAIN_MS, LONG_WAIT_MS].find((ms) => ms > waitedMs) ?? Infinity) - waitedMs
}

/** The monotonic clock, and one that also advances during a sleep. */
interface Clock {
  nowMs(): number
  uptimeMs(): number
}

/** Measures one wait, whichever causes follow each other in it. */
export class WaitTimer {
  readonly #clock: Clock
  #start: { readonly nowMs: number; readonly uptimeMs: number } | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** A sleep ends the wait, because the machine may wake up in another network. */
  get isRunning(): boolean {
    if (this.#start === null) return false
    const awakeMs = this.#clock.nowMs() - this.#start.nowMs
    return this.#clock.uptimeMs() - this.#start.uptimeMs - awakeMs < SILENT_MS
  }

  /** Starts the wait unless it is running, and returns its length in ms. */
  run(): number {
    const nowMs = this.#clock.nowMs()
    if (this.#start === null || !this.isRunning)
      this.#start = { nowMs, uptimeMs: this.#clock.uptimeMs() }
    return nowMs - this.#start.nowMs
  }

  /** Like {@link run}, for a wait that has lasted at least this long, in ms. */
  runFrom(agoMs: number): number {
    const waitedMs = this.run()
    if (waitedMs >= agoMs) return waitedMs
    this.#start = { nowMs: this.#clock.nowMs() - agoMs, uptimeMs: this.#clock.uptimeMs() - agoMs }
    return agoMs
  }

  stop(): void {
    this.#start = null
  }
}

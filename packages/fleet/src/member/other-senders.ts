/**
 * Decides for how long another process counts as using the refresh token. Its claim is in the
 * record, but the process may be dead.
 */

import { REQUEST_LIFE_MS } from "#internal/core/refresh/timings"
import type { RefreshLock, LockNumber } from "#internal/core/refresh/types"
import type { SenderClaim } from "../wire/record.ts"
import type { FleetParts } from "./types.ts"
import { isClaimOutcomeUnknown, type RecordLog } from "./record-log.ts"
import type { StateMachine } from "#internal/member/state/state-machine"

interface OtherSendersOptions extends Pick<FleetParts, "claimant" | "slots" | "clock" | "server"> {
  /** The login's name in the store. */
  readonly name: string
  readonly log: Pick<RecordLog, "claim">
  readonly stateMachine: Pick<StateMachine, "state">
}

export class OtherSenders {
  readonly #options: OtherSendersOptions
  /** The newest attempt of another process, and when it started, on the monotonic clock. */
  #attempt: { readonly name: string; readonly sinceMs: number } | null = null

  constructor(options: OtherSendersOptions) {
    this.#options = options
  }

  /**
   * Returns true if another process made the newest attempt of that refresh lock, and this process
   * can't read its journal.
   */
  has(lock: LockNumber): boolean {
    const { claim } = this.#options.log
    return claim?.lock === lock && !this.#isOurs(claim)
  }

  /**
   * Returns until when another process may be using that refresh lock, on the monotonic clock, or
   * -Infinity if no other process is. Only the process that has sent the token several times may go
   * on with it.
   */
  until(lock: RefreshLock): number {
    const { clock, log, server, stateMachine } = this.#options
    const { claim } = log
    if (claim === null || this.#isOurs(claim)) return -Infinity
    const sends = lock.doubt?.sends ?? 0
    if (claim.lock === lock.number && sends !== "unknown" && sends > 1) return Infinity
    if (!isClaimOutcomeUnknown(claim, { ...stateMachine.state, lock })) return -Infinity
    // The process sends again, and its server may be out of reach for hours.
    if (lock.doubt !== null) return Infinity
    const name = `${claim.lock}.${claim.attempt}`
    if (this.#attempt?.name !== name) {
      const ageMs = Math.max(server.nowMs() - claim.atMs, 0)
      this.#attempt = { name, sinceMs: clock.nowMs() - ageMs }
    }
    return this.#attempt.sinceMs + REQUEST_LIFE_MS
  }

  /**
   * Returns true if this process has the claim's journal. Either the claim is its own, or an ended
   * run has left the journal on this machine.
   */
  #isOurs({ attempt, lock, run, spool }: SenderClaim): boolean {
    const { claimant, name: login, slots } = this.#options
    return spool === null ? run === claimant.run : slots.has(spool, { login, lock, attempt })
  }
}

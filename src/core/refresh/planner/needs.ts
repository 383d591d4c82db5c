/**
 * Keeps the reason why the current token must be refreshed: a caller needs a newer one, the user
 * insists, or it is due (`schedule.ts`). Decides when that need begins and ends. The planner asks
 * for the refresh lock.
 */

import type { ClockReadings, Demand, TokenPair, TokenVersion } from "../types.ts"
import { Schedule } from "./schedule.ts"
import type { QueueRank } from "./types.ts"

export interface RefreshNeed extends Omit<Demand, "target"> {
  /** Only a target other than the first needs a token. The current access token is still good. */
  readonly isForOther?: true
  /** No caller, peer or removal has asked for this refresh. */
  readonly isScheduled?: true
  /** When the planner abandons the need, on the monotonic clock. */
  readonly untilMs: number
}

type WantedPair = TokenVersion & { readonly force?: boolean; readonly isForOther?: boolean }

export class RefreshNeeds {
  readonly #schedule: Schedule
  #need: RefreshNeed | null = null

  /** The parameters are those of {@link Schedule}. */
  constructor(...options: ConstructorParameters<typeof Schedule>) {
    this.#schedule = new Schedule(...options)
  }

  get need(): RefreshNeed | null {
    return this.#need
  }

  /** A caller has used the newest pair, or needs the next. */
  get isInUse(): boolean {
    return this.#schedule.used || this.#need !== null
  }

  /**
   * When an unused login is due, on the monotonic clock. It is often days away and isn't urgent.
   * Null if it never is.
   */
  get renewsAt(): number | null {
    return this.#schedule.renewsAt
  }

  /** See {@link Schedule.postponedUntilMs}. */
  get postponedUntilMs(): number {
    return this.#schedule.postponedUntilMs
  }

  /**
   * Called after a sleep. A token in use that was due before the sleep is scheduled again. The
   * holder of a refresh lock resends and reports whether or not the token is due.
   */
  woke(nowMs: number): void {
    this.#schedule.woke(nowMs)
    if (this.#need?.isScheduled === true && this.#schedule.used) this.#need = null
  }

  use(nowMs: number): void {
    this.#schedule.use(nowMs)
  }

  /**
   * Called when a caller needs a newer pair than the one that is named. `force` means that the user
   * insists.
   */
  want({ epoch, force = false, generation, isForOther = false }: WantedPair): void {
    const insists = force || this.#need?.force === true
    const isForFirst = !isForOther || (this.#need !== null && !this.#need.isForOther)
    const need = { epoch, generation, force: insists, untilMs: Infinity }
    this.#need = isForFirst ? need : { ...need, isForOther: true }
  }

  /** Called in place of {@link plan} if this member can't meet any need. */
  clear(at: ClockReadings): void {
    this.#need = null
    this.#schedule.next(null, at)
  }

  /** Called when no caller needs a token for another target any more. */
  endForOther(): void {
    if (this.#need?.isForOther === true) this.#need = null
  }

  /**
   * Called when the attempt that the user insisted on is made. For another one, the user has to
   * insist again.
   */
  forcedAttemptMade(): void {
    if (this.#need?.force === true) this.#need = { ...this.#need, force: false }
  }

  /**
   * Called when the log's current pair changes. Clears a need that belongs to an earlier login.
   */
  currentPairChanged(currentPair: TokenPair | null): void {
    this.#schedule.renewed()
    if (currentPair?.epoch !== this.#need?.epoch) this.#need = null
  }

  /**
   * Clears the need once there is a newer pair. If the pair that the need names is gone, the need
   * applies to the newest pair that is left.
   */
  newestPairChanged(newest: TokenPair | null): void {
    const wanted = this.#need
    if (wanted === null || newest === null) return
    const { generation } = newest
    this.#need = wanted.generation < generation ? null : { ...wanted, generation }
  }

  /**
   * Begins a need when the pair is due. That is early enough to recover from a lost response before
   * a caller has to wait.
   *
   * @returns when to look again, on the monotonic clock.
   */
  plan(newest: TokenPair | null, at: ClockReadings, queueRank: QueueRank): number {
    if (this.#need !== null && this.#need.untilMs <= at.now) this.#need = null
    const dueMs = this.#schedule.next(this.#need === null ? newest : null, at, queueRank)
    if (newest !== null && dueMs <= at.now) {
      const { epoch, generation } = newest
      const untilMs = this.#schedule.triesUntilMs
      this.#need = { epoch, generation, force: false, isScheduled: true, untilMs }
    }
    return this.#need?.untilMs ?? dueMs
  }
}

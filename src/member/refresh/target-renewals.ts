/**
 * Refreshes the tokens of a login's targets before they expire: those that a caller has used since
 * they came, after 60 to 75 % of their own life. The others are left to expire. The login's first
 * token is refreshed by the planner (`core/refresh/planner/schedule.ts`).
 */

import type { Random } from "../../core/base/random.ts"
import { isSameTarget, keyOfTarget, type TokenTarget } from "../../core/oauth/targets.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { OtherTargetToken } from "../../core/ports/coordinator.ts"
import { refreshLifetimeFraction } from "../../core/refresh/planner/schedule.ts"
import type { QueueRank } from "../../core/refresh/planner/types.ts"
import type { Demand, Generation } from "../../core/refresh/types.ts"
import type { StateMachine } from "../state/state-machine.ts"

export interface TargetRenewalOptions {
  readonly clock: Clock
  readonly random: Random
  readonly stateMachine: StateMachine
  /**
   * The order in which members refresh a token. Usually the first one does it, and the others find
   * the new token.
   */
  readonly rank: () => QueueRank
  /** See `RefreshPlanner.postponedUntilMs`. */
  readonly postponedUntilMs: () => number
  readonly demand: (demand: Demand) => void
}

interface Used {
  readonly target: TokenTarget
  /** The generation that brought the token in use. */
  readonly since: Generation
  /** On the machine's uptime clock. */
  readonly dueMs: number
}

/** The shortest wait for a refresh, in ms: the two clocks may differ on when one is due. */
const RENEWAL_WAIT_MS_MIN = 1_000

export class TargetRenewals {
  readonly #options: TargetRenewalOptions
  readonly #used = new Map<string, Used>()
  #cancel: () => void = () => {}

  constructor(options: TargetRenewalOptions) {
    this.#options = options
  }

  /** A caller has used the token of this target. */
  used(target: TokenTarget): void {
    const token = this.#tokenOf(target)
    const key = keyOfTarget(target)
    if (token === undefined || this.#used.get(key)?.since === token.since) return
    this.#used.set(key, { target, since: token.since, dueMs: this.#dueMs(token) })
    this.#wait()
  }

  stop(): void {
    this.#cancel()
    this.#used.clear()
  }

  #tokenOf(target: TokenTarget): OtherTargetToken | undefined {
    const { others = [] } = this.#options.stateMachine.tokens.current ?? {}
    return others.find((token) => isSameTarget(token.target, target))
  }

  #dueMs({ endsAtUptimeMs, lifetimeMs }: OtherTargetToken): number {
    const { random, rank: rankOf } = this.#options
    const share = refreshLifetimeFraction(rankOf(), lifetimeMs, random)
    return endsAtUptimeMs - lifetimeMs * (1 - share)
  }

  /** Without a token in use there is no timer. */
  #wait(): void {
    const { clock } = this.#options
    this.#cancel()
    const nextMs = Math.min(...[...this.#used.values()].map(({ dueMs }) => dueMs))
    if (nextMs === Infinity) return
    const atMs = clock.nowMs() + Math.max(RENEWAL_WAIT_MS_MIN, nextMs - clock.uptimeMs())
    this.#cancel = clock.timer(atMs, () => this.#renew())
  }

  #renew(): void {
    const { clock, demand, postponedUntilMs, stateMachine } = this.#options
    if (postponedUntilMs() > clock.nowMs()) {
      this.#cancel = clock.timer(postponedUntilMs(), () => this.#renew())
      return
    }
    for (const [key, { dueMs, since, target }] of this.#used) {
      if (dueMs > clock.uptimeMs()) continue
      this.#used.delete(key)
      const { epoch } = stateMachine.state
      // Another member may have refreshed it.
      if (this.#tokenOf(target)?.since === since)
        demand({ epoch, generation: since, force: false, target })
    }
    this.#wait()
  }
}

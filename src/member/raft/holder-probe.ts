/**
 * Checks that the holder of the refresh lock is still there. A machine that loses power closes no
 * connection, and nothing is sent to a holder while it refreshes. Without a probe it would count as
 * connected, and the status would blame the authorization server for the delay. The same holds for
 * the member whose shown pair this one waits for.
 */

import type { Clock } from "../../core/ports/clock.ts"
import type { Transport } from "../../core/ports/transport.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { Peers } from "./peers.ts"

export interface HolderProbeOptions {
  readonly clock: Clock
  readonly peers: Peers
  readonly stateMachine: StateMachine
  readonly transport: Transport
  /** See `LogListener.awaitedMember`. */
  readonly awaitedMember: () => MemberId | null
}

/** The first probe ends before the status reports a slow response, which it does after 15 s. */
const PROBE_EVERY_MS = 10_000
/**
 * Enough for the longest request. A lock that is held for longer must not cause traffic forever.
 */
const PROBES_MAX = 18

export class HolderProbe {
  readonly #options: HolderProbeOptions
  #cancel: (() => void) | null = null
  #probes = 0

  constructor(options: HolderProbeOptions) {
    this.#options = options
  }

  /** Called after each batch of inputs. */
  update(): void {
    const { awaitedMember, clock, peers, stateMachine, transport } = this.#options
    const { lock } = stateMachine.state
    // An in-doubt refresh can last for days, and an idle cluster sends nothing.
    const holder = awaitedMember() ?? (lock?.doubt === null ? lock.holder : null)
    if (holder === null || !peers.isConnected(holder)) return this.stop()
    if (this.#probes >= PROBES_MAX) return
    this.#cancel ??= clock.timer(clock.nowMs() + PROBE_EVERY_MS, () => {
      this.#cancel = null
      this.#probes += 1
      transport.kick()
      this.update()
    })
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = null
    this.#probes = 0
  }
}

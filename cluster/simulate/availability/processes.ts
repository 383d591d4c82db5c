/**
 * Decides which process of a simulated device runs the member: its application, or a committer
 * that the application has left behind. The committer's rules are the production code.
 */

import { pause } from "../../../src/core/base/wait.ts"
import type { Coordinator } from "../../../src/core/ports/coordinator.ts"
import type { Watchdog } from "../../../src/core/ports/refresh-worker.ts"
import {
  DEFAULT_REFRESH_POLICY,
  type RefreshPolicy,
} from "../../../src/core/refresh/planner/refresh-policy.ts"
import {
  type CommitterMember,
  type CommitterRole,
  runCommitter,
} from "../../../src/session/process/committer/committer-life.ts"
import type { MemberClock } from "../world/clock.ts"
import type { AdaptOptions, SimulatedMember } from "../world/watch.ts"

/** How long a process takes to start, in ms. */
const START_MS = 300

export interface ProcessesOptions {
  readonly member: SimulatedMember
  /** False if the application runs without a watchdog. */
  readonly hasCommitter: boolean
  readonly adapt: AdaptOptions
  readonly newClock: () => MemberClock
  /** True while the application waits for the result of a command. */
  readonly awaitsResult: () => boolean
  /** The application has lost its primary process. */
  readonly disconnect: () => void
}

export class Processes {
  readonly #options: ProcessesOptions
  readonly #marker = { exists: false, wasSet: false }
  /** The clock of the committer. Null if none runs. */
  #committer: MemberClock | null = null
  /** Null unless the committer is the primary process. */
  #role: CommitterRole | null = null
  #hasApplication = false
  #isEnding = false
  #policy: RefreshPolicy = DEFAULT_REFRESH_POLICY

  constructor(options: ProcessesOptions) {
    this.#options = options
  }

  get committerClock(): MemberClock | null {
    return this.#committer
  }

  /** @returns the primary process's coordinator. */
  applicationStarts(): Coordinator | null {
    if (this.#role === null) this.#startMember(null)
    this.#hasApplication = true
    return this.#options.member.coordinator
  }

  async applicationCloses(): Promise<void> {
    if (this.#role === null) await this.#options.member.coordinator?.close()
  }

  applicationEnded(): void {
    this.#hasApplication = false
    if (this.#role !== null) return
    this.#options.member.crash()
    const isOwed = this.#marker.exists && (this.#marker.wasSet || this.#committer !== null)
    this.#endCommitter()
    if (isOwed) void this.#runCommitter()
  }

  /** What SIGTERM and `quorate down` do. */
  askCommitterToEnd(): void {
    this.#isEnding = true
  }

  machineStopped(): void {
    this.#hasApplication = false
    this.#endCommitter()
  }

  #endCommitter(): void {
    this.#committer?.stop()
    this.#committer = null
    this.#role = null
  }

  async #runCommitter(): Promise<void> {
    const { member, newClock } = this.#options
    const clock = (this.#committer = newClock())
    this.#isEnding = false
    do await pause(clock, START_MS)
    while (member.carrying)
    await runCommitter({
      clock,
      policy: this.#policy,
      open: async (role) => this.#open(role),
      owes: () => this.#marker.exists,
      isEnding: () => this.#isEnding,
    })
    this.#committer = null
  }

  #open(role: CommitterRole): CommitterMember {
    const { awaitsResult, disconnect, member } = this.#options
    if (!member.running) this.#startMember(role)
    const primary = (): Coordinator => member.coordinator as Coordinator
    const close = async (): Promise<void> => {
      if (this.#role === null) return
      disconnect()
      await primary().close()
      member.crash()
      this.#role = null
      if (this.#hasApplication) this.applicationStarts()
    }
    return {
      coordinator: { status: () => primary().status(), used: () => primary().used(), close },
      clients: () => (this.#role !== null && this.#hasApplication ? 1 : 0),
      isAnswering: () => this.#role !== null && awaitsResult(),
    }
  }

  #startMember(role: CommitterRole | null): void {
    const { adapt, hasCommitter, member } = this.#options
    this.#role = role
    this.#marker.wasSet = false
    member.start(false, (options) => {
      if (!hasCommitter) return adapt(options)
      this.#policy = options.refreshPolicy
      const worker = { ...options.worker, watchdog: this.#watchdog(role) }
      return adapt({ ...options, worker, refreshPolicy: role?.policy ?? options.refreshPolicy })
    })
  }

  #watchdog(role: CommitterRole | null): Watchdog {
    const marker = this.#marker
    return {
      get isArmed() {
        return marker.exists
      },
      arm: () => void (marker.exists = marker.wasSet = true),
      disarm: () => void (marker.exists = false),
      starting: () => null,
      limits: role?.limits,
    }
  }
}

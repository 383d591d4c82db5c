/**
 * Checks that a member with a quorum says what its caller waits for. `token_pending` names nothing,
 * so it must not last. A member reports that cause only once a caller has had to wait.
 */

import type { ClusterStatus } from "../../../src/core/ports/coordinator.ts"
import { TODAY } from "../world/member-release.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { Checking } from "./checking.ts"
import { nameOf } from "./invariants.ts"

const PENDING_MS_MAX = 600_000
/** No event reports a sleep, so the member is also looked at this often. */
const LOOK_MS = 30_000

export class PendingTokens {
  readonly #checking: Checking
  readonly #waits = new Map<SimulatedMember, { readonly sinceMs: number }>()

  constructor(checking: Checking) {
    this.#checking = checking
  }

  reported(member: SimulatedMember, status: ClusterStatus): void {
    if (member.program !== TODAY || !isPending(status)) return this.forget(member)
    if (this.#waits.has(member)) return
    const { scheduler } = this.#checking.world()
    const wait = { sinceMs: scheduler.nowMs }
    const look = (): void => {
      if (this.#waits.get(member) !== wait) return
      const now = member.coordinator?.status()
      if (now === undefined || !isPending(now)) return this.forget(member)
      if (scheduler.nowMs - wait.sinceMs < PENDING_MS_MAX)
        return void scheduler.schedule(scheduler.nowMs + LOOK_MS, look)
      this.#checking.complain(
        `${nameOf(member)} has a quorum, and names no cause but token_pending for ten minutes`,
      )
    }
    this.#waits.set(member, wait)
    scheduler.schedule(scheduler.nowMs + LOOK_MS, look)
  }

  forget(member: SimulatedMember): void {
    this.#waits.delete(member)
  }
}

function isPending({ cause, quorum, waitingSince }: ClusterStatus): boolean {
  return quorum && cause === "token_pending" && waitingSince !== undefined
}

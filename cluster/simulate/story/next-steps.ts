/** Checks that a member without a new token never leaves its user without a next step for long. */

import { TODAY } from "../world/member-release.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { Checking } from "./checking.ts"
import { hasNextStep } from "./invariants.ts"

/** A member may need this long to find out what comes next, for example after its start. */
const STUCK_MS = 10_000

export class NextSteps {
  readonly #checking: Checking
  /** Since when members neither have a token that is renewed nor know what comes next. */
  readonly #stuckSince = new Map<SimulatedMember, number>()

  constructor(checking: Checking) {
    this.#checking = checking
  }

  /** Called again and again, because a status also changes when time passes. */
  check(): void {
    const { members, scheduler } = this.#checking.world()
    for (const member of members) {
      const status = member.program === TODAY ? member.coordinator?.status() : undefined
      const wrong = status === undefined ? null : hasNextStep(member, status)
      const sinceMs = this.#stuckSince.get(member) ?? scheduler.nowMs
      if (wrong === null) this.#stuckSince.delete(member)
      else if (scheduler.nowMs - sinceMs > STUCK_MS) this.#checking.complain(wrong)
      else this.#stuckSince.set(member, sinceMs)
    }
  }

  died(member: SimulatedMember): void {
    this.#stuckSince.delete(member)
  }
}

/**
 * Raft's properties hold within one history of the log. A recovery begins another history, and so
 * does a sole voter that is restored and can't know that the others have a longer log. Whoever
 * takes an entry from another history breaks the properties of its own.
 */

import type { MemberId } from "../../../src/core/refresh/types.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { RaftChecker } from "./raft-checker.ts"

export class Histories {
  readonly #members: readonly SimulatedMember[]
  readonly #recoveries = new Map<number, RaftChecker>()
  /** A restored voter leaves its history when it is admitted again, under another ID. */
  readonly #forks = new Map<MemberId, RaftChecker>()

  constructor(members: readonly SimulatedMember[]) {
    this.#members = members
  }

  fork(id: MemberId): void {
    this.#forks.set(id, new RaftChecker(this.#members))
  }

  of({ id, incarnation }: SimulatedMember): RaftChecker {
    let checker = this.#forks.get(id) ?? this.#recoveries.get(incarnation)
    if (checker === undefined) {
      checker = new RaftChecker(this.#members)
      this.#recoveries.set(incarnation, checker)
    }
    return checker
  }
}

/**
 * Raft's properties hold within one history of the log. A recovery begins another history, and so
 * does a sole voter that is restored and can't know that the others have a longer log. Whoever
 * takes an entry from another history breaks the properties of its own.
 */

import { lastIndexOf } from "../../../src/core/raft/durability.ts"
import type { Write } from "../../../src/core/raft/types.ts"
import type { MemberId } from "../../../src/core/refresh/types.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { persistedOf, votersOf } from "./log-reader.ts"
import { RaftChecker } from "./raft-checker.ts"

export class Histories {
  readonly #members: readonly SimulatedMember[]
  readonly #recoveries = new Map<number, RaftChecker>()
  /** A restored voter leaves its history when it is admitted again, under another ID. */
  readonly #forks = new Map<MemberId, RaftChecker>()
  /** The last index that each member had before its image was restored without a sign. */
  readonly #lostUpTo = new Map<MemberId, number>()

  constructor(members: readonly SimulatedMember[]) {
    this.#members = members
  }

  fork(id: MemberId): void {
    this.#forks.set(id, new RaftChecker(this.#members))
  }

  /** Called before the disk changes. */
  restoredUnnoticed(member: SimulatedMember): void {
    const known = this.#lostUpTo.get(member.id) ?? 0
    this.#lostUpTo.set(member.id, Math.max(known, lastIndexOf(persistedOf(member))))
  }

  /**
   * While such a member catches up, it may pass a configuration in which it was the only voter.
   *
   * @returns true if it elects itself there, which begins another history.
   */
  forksWith(member: SimulatedMember, { hard }: Write): boolean {
    const lostUpTo = this.#lostUpTo.get(member.id)
    if (lostUpTo === undefined || hard?.votedFor !== member.id || this.#forks.has(member.id))
      return false
    const disk = persistedOf(member)
    const isFork = lastIndexOf(disk) < lostUpTo && votersOf(disk).every((id) => id === member.id)
    if (isFork) this.fork(member.id)
    return isFork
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

/**
 * Withholds the log from members whose version cannot read it, and decides when its level may be
 * raised (test/released/README.md). Such a member would skip what it cannot read and continue with
 * a different state: it could use a refresh token that another member has used.
 *
 * Before the entry that raises the level is written, every member has said that it can read it. A
 * user may still go back to an older program at that moment. Then the member gets neither the entry
 * nor anything after it, and takes no part in votes. On every other member, the write that stores
 * the entry also closes the disk to older programs (`src/io/storage/sqlite.ts`).
 */

import type { Entry, RaftMessage, Write } from "../../core/raft/types.ts"
import { levelOfProposal } from "../../io/wire/proposal-name.ts"
import { LEVEL_MAX, levelOf } from "../../core/refresh/state/levels.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import { snapshotLogLevel } from "../../io/wire/entries.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { AddressBook } from "./address-book.ts"
import type { Peers } from "./peers.ts"

export interface LogLevelsOptions {
  readonly addressBook: AddressBook
  readonly peers: Peers
  readonly stateMachine: StateMachine
}

export class LogLevels {
  readonly #options: LogLevelsOptions

  constructor(options: LogLevelsOptions) {
    this.#options = options
  }

  /**
   * Returns false if the member's program can't read the log as it is now. No Raft message from it
   * or to it counts then.
   */
  canRead(id: MemberId): boolean {
    const { peers, stateMachine } = this.#options
    return peers.canRead(id, stateMachine.state)
  }

  /**
   * Returns false if the message has an entry that the member can't read. Raft sends it no later
   * entry before that one.
   */
  maySend(to: MemberId, message: RaftMessage): boolean {
    const level = this.#options.peers.levelOf(to)
    if (!this.canRead(to)) return false
    if (level >= LEVEL_MAX) return true
    if (message.type === "forward") return (levelOfProposal(message.id) ?? 0) <= level
    return message.type !== "append" || levelIn(message.entries) <= level
  }

  /**
   * Returns the members that need an update before the log may have this level. A member that was
   * never heard from counts as one of them.
   */
  behind(level: number): readonly MemberId[] {
    const { addressBook, peers, stateMachine } = this.#options
    const ids = addressBook.allMembers(stateMachine.state).map(({ id }) => id)
    return ids.filter((id) => peers.levelOf(id) < level)
  }

  /**
   * The leader's rule. Returns true for every proposal, except one that raises the level before all
   * members can read it.
   */
  mayAppend(proposal: string): boolean {
    const level = levelOfProposal(proposal) ?? 0
    return level <= levelOf(this.#options.stateMachine.state) || this.behind(level).length === 0
  }

  /**
   * Returns the level to which the write takes this member's disk, or undefined if the level stays.
   * An entry that this program can't read stops the program when it is applied, and at each start.
   * The program may still open the disk to report the reason.
   */
  levelOfWrite({ append = [], snapshot }: Write): number | undefined {
    // If this member took the snapshot itself, its disk has the level already, because the entry
    // that raised it came first.
    const isOwn = snapshot === undefined || this.#options.stateMachine.isOwnSnapshot(snapshot.value)
    const level = Math.max(levelIn(append), isOwn ? 0 : snapshotLogLevel(snapshot.value.data))
    return level > 1 ? Math.min(level, LEVEL_MAX) : undefined
  }
}

function levelIn(entries: readonly Entry[]): number {
  const levels = entries.map((entry) =>
    entry.type === "app" ? (levelOfProposal(entry.id) ?? 0) : 0,
  )
  return Math.max(0, ...levels)
}

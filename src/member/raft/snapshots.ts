/**
 * Decides when a snapshot is taken. That is 50 ms after each refresh, because it removes the old
 * refresh token from the disk, and otherwise every 32 entries. After a refresh, the listener also
 * announces the new version to the peers and cleans up the refresh worker's journal. All of that
 * writes to the disk, so it waits until callers have the new token.
 */

import type { Clock } from "../../core/ports/clock.ts"
import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import { levelOf } from "../../core/refresh/state/levels.ts"
import { isFullMember, wasRemoved } from "../../core/refresh/state/members.ts"
import { hasNewRoster } from "../../core/refresh/state/roster.ts"
import type { ClusterState, MemberId } from "../../core/refresh/types.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { ServerClock } from "../time/server-clock.ts"
import type { LogListener } from "./log-listener.ts"
import type { Peers } from "./peers.ts"
import type { Proposer } from "./proposals.ts"
import type { RaftRunner } from "./runner.ts"
import { PreviousTokens } from "../state/previous-tokens.ts"
import { isConfirmedBy, keysOfMembers } from "../state/roster-check.ts"
import { readAuditLine } from "../../io/wire/signed.ts"

export interface SnapshotsOptions {
  readonly clock: Clock
  readonly crypto: Crypto
  readonly identity: Identity
  readonly self: MemberId
  readonly server: ServerClock
  readonly stateMachine: StateMachine
  readonly listener: LogListener
  readonly peers: Peers
  readonly proposer: Proposer
  readonly runner: RaftRunner
}

/** How long after a refresh the clean-up begins, in ms. */
const CLEAN_UP_AFTER_MS = 50
/** After how many entries a snapshot is taken without a refresh. */
const SNAPSHOT_AFTER_ENTRIES = 32

export class Snapshots {
  readonly previousTokens: PreviousTokens
  readonly #options: SnapshotsOptions
  #currentPairChanged = false
  /** The members, their keys or the server changed since the last clean-up. */
  #hasNewRoster = false
  /** True if a member that was away might reject the last snapshot, so that another is due. */
  #isUnconfirmed = false
  #cancel: () => void = () => {}

  constructor(options: SnapshotsOptions) {
    this.#options = options
    const { crypto, identity, self, stateMachine } = options
    this.previousTokens = new PreviousTokens({ crypto, identity, self, stateMachine })
  }

  /**
   * Only a newer pair postpones the clean-up of a pair, because a crash before it loses the pair.
   *
   * @param currentPairChanged true if there is a new current pair since the last clean-up.
   */
  scheduleCleanUp(currentPairChanged = false): void {
    const { clock } = this.#options
    if (this.#currentPairChanged && !currentPairChanged) return
    this.#currentPairChanged = currentPairChanged
    this.#cancel()
    this.#cancel = clock.timer(clock.nowMs() + CLEAN_UP_AFTER_MS, () => this.cleanUp())
  }

  cleanUp(): void {
    const { listener, peers, runner, server, stateMachine } = this.#options
    if (runner.isClosed) return
    try {
      server.save()
      // Until a leader is heard, the state may lack members that the configuration has.
      const { learners, voters } = runner.status.config
      const ids = stateMachine.state.members.map(({ id }) => id)
      peers.save([...new Set([...ids, ...voters, ...learners])], stateMachine.state.auditLog)
      if (this.#hasNewRoster) this.#confirmChanges()
      if (!this.#currentPairChanged) return
      this.#currentPairChanged = false
      listener.pairSettled()
      // If there is no snapshot, the journal stays as it is. The next run finds the old refresh
      // lock in the log, and only the journal tells its outcome.
      if (this.#takeSnapshot()) listener.compacted()
      else if (!runner.isClosed) runner.saveCommit()
    } catch (error) {
      listener.failed(error)
    }
  }

  /**
   * Called after each applied entry. Also replaces a current pair that turned out to be unusable.
   * See `PreviousTokens`.
   */
  applied(before: ClusterState, index: number): void {
    const { listener, runner, stateMachine } = this.#options
    const { state } = stateMachine
    this.#hasNewRoster ||= levelOf(state) >= 2 && hasNewRoster(before, state)
    const isNeeded = this.#isUnconfirmed || this.#hasNewRoster
    if (isNeeded && !this.#currentPairChanged) this.scheduleCleanUp(this.#isUnconfirmed)
    const result = this.previousTokens.applied(before)
    if (result !== null) listener.replacementFound(result)
    const { applied, snapshotIndex } = runner.status
    if (index === applied && applied - snapshotIndex >= SNAPSHOT_AFTER_ENTRIES) this.#takeSnapshot()
  }

  /**
   * Called when a caller gets the token. After it was in use for a while, the previous pair is
   * dropped.
   */
  tokenUsed(): void {
    const { clock } = this.#options
    if (!this.previousTokens.tokenUsed(clock.nowMs())) return
    // Later, so that the caller gets the token first.
    clock.timer(clock.nowMs() + CLEAN_UP_AFTER_MS, () => this.#takeSnapshot(true))
  }

  stop(): void {
    this.#cancel()
  }

  /**
   * Proposes an entry whose signature vouches for what this member has changed. The next refresh
   * would do so too, but may be hours away.
   */
  #confirmChanges(): void {
    const { crypto, proposer, self, stateMachine } = this.#options
    const { state } = stateMachine
    // An entry that is on its way vouches too. The next applied entry repeats this check.
    if (proposer.hasJustProposed) return
    this.#hasNewRoster = false
    const author = readAuditLine(state.auditLog.lines.at(-1)?.text ?? "")?.by
    if (author !== self || isConfirmedBy(keysOfMembers(state).full, state, crypto)) return
    const entry = { type: "level", level: levelOf(state) } as const
    proposer.propose(proposer.name(entry), entry)
  }

  /**
   * @param isForced takes a snapshot even without new entries. The previous pair was dropped, so
   *   the snapshot holds less.
   * @returns false if the log couldn't be replaced. The member has stopped. Or it isn't a full
   *   member and no full one vouches for the newest change of the members yet, so that a member
   *   that was away would reject its snapshot.
   */
  #takeSnapshot(isForced = false): boolean {
    const { crypto, runner, self, stateMachine } = this.#options
    const { state } = stateMachine
    const { applied, snapshotIndex } = runner.status
    // The state after its own removal lacks the keys that open the pair it may have to hand in.
    if (runner.isClosed || wasRemoved(state, self)) return false
    if (applied <= snapshotIndex && !isForced) return true
    // A full member is believed without that confirmation, but only by those that know it.
    this.#isUnconfirmed = !isConfirmedBy(keysOfMembers(state).full, state, crypto)
    if (this.#isUnconfirmed && !isFullMember(state, self)) return false
    runner.input({ type: "compact", index: applied, data: stateMachine.snapshot() })
    return !runner.isClosed
  }
}

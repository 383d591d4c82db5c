/**
 * Carries the newest token pair of this member over to a cluster that lost its quorum and was
 * recovered without it. The old state stays on the disk from the moment the old log is given up
 * until the new log has taken the pair, or rejected it. Which of two histories counts is decided by
 * core/refresh/state/apply.ts. If the old state ends with a logout, the logout record takes that
 * over (state/saved-logout.ts).
 */

import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import type { Storage } from "../../core/ports/storage.ts"
import {
  findMemberWithSameKey,
  isFullMember,
  findMemberById,
} from "../../core/refresh/state/members.ts"
import {
  type ClusterState,
  isOlder,
  type LogEntry,
  type MemberId,
  type ResultEntry,
  type TokenPair,
  type TokenVersion,
} from "../../core/refresh/types.ts"
import { decodeState, encodeState } from "../../io/wire/entries.ts"
import type { Proposals } from "../raft/proposals.ts"
import type { LogViews } from "../raft/views.ts"
import { reencrypted } from "../state/encrypted-tokens.ts"
import { signResult } from "../state/signed-entries.ts"
import { StateMachine } from "../state/state-machine.ts"
import type { ServerClock } from "../time/server-clock.ts"

export interface CarryOverOptions {
  /** Called when the new log has decided. */
  readonly carriedOver: () => void
  readonly crypto: Crypto
  readonly identity: Identity
  readonly refreshesMax: number | undefined
  readonly self: MemberId
  readonly server: ServerClock
  readonly storage: Storage
  readonly stateMachine: StateMachine
  readonly views: LogViews
}

const NOTHING = new Uint8Array()

export class CarryOver {
  readonly #options: CarryOverOptions
  #oldCluster: StateMachine | null
  #isOffering = false

  /** @throws QuorateError kind `store`. */
  constructor(options: CarryOverOptions) {
    this.#options = options
    const bytes = options.storage.readBlob("estate") ?? NOTHING
    this.#oldCluster = bytes.length === 0 ? null : this.#openedCluster(bytes)
  }

  /**
   * True while the old log may hold a newer pair than the new log. Until the new log has decided,
   * this member refreshes nothing.
   */
  get isPending(): boolean {
    return this.#oldCluster !== null
  }

  /**
   * Called before this member gives up its log. An older state that was not carried over yet is
   * replaced only by a newer one.
   * @throws QuorateError kind `store`.
   */
  keepForNewCluster(): void {
    const { state } = this.#options.views.written()
    if (this.#oldCluster !== null && !isOlder(versionOf(this.#oldCluster.state), versionOf(state)))
      return
    this.#options.storage.writeBlob("estate", encodeState(state))
  }

  /**
   * Called after each batch of inputs.
   *
   * @param isCaughtUp there is a leader, and this member has applied an entry of its term.
   */
  progress(proposals: Proposals, isCaughtUp: boolean): void {
    const { stateMachine, self } = this.#options
    const oldCluster = this.#oldCluster
    if (oldCluster === null || this.#isOffering || !isCaughtUp) return
    if (
      findMemberById(stateMachine.state, self) === undefined ||
      stateMachine.state.keys.length === 0
    )
      return
    this.#isOffering = true
    void this.#offer(oldCluster, proposals)
  }

  async #offer(oldCluster: StateMachine, proposals: Proposals): Promise<void> {
    try {
      const entry = this.#entryOf(oldCluster)
      if (entry !== null) await proposals.submit(entry)
      this.#options.storage.writeBlob("estate", NOTHING)
      this.#oldCluster = null
      this.#options.carriedOver()
    } catch {
      // There is no quorum, or the store failed. The state is kept and offered again.
    } finally {
      this.#isOffering = false
    }
  }

  /** Returns null if the new log lacks nothing, or if this member can't open the pair. */
  #entryOf(oldCluster: StateMachine): LogEntry | null {
    const { stateMachine, self, server } = this.#options
    if (!isFullMember(stateMachine.state, self)) return null
    const { pair: currentPair } = stateMachine.state
    const { pair, lock } = oldCluster.state
    if (pair === null) return null
    const holder = lock === null ? null : this.#currentIdOf(lock.holder)
    const mayBeSpent = holder !== null && pair.lineage === currentPair?.lineage
    if (
      oldCluster.tokens.current === null ||
      !(mayBeSpent || isOlder(versionOf(stateMachine.state), pair))
    )
      return null
    return {
      type: "inherit",
      result: this.#reencrypted(oldCluster, pair),
      holder,
      atMs: server.nowMs(),
    }
  }

  /** The id that the member has in the new cluster. */
  #currentIdOf(id: MemberId): MemberId {
    return findMemberWithSameKey(this.#options.stateMachine.state, id)?.id ?? id
  }

  #reencrypted(oldCluster: StateMachine, pair: TokenPair): ResultEntry {
    const { identity, stateMachine, self } = this.#options
    const { clusterId } = stateMachine.state
    const tokens = reencrypted(
      clusterId,
      pair,
      oldCluster.secrets.keyring,
      pair,
      stateMachine.secrets.keyring,
    )
    const brought = { ...pair, ...tokens, by: self }
    return signResult(brought, null, clusterId, identity)
  }

  /** Opens the old state with the keys that were wrapped for this member's old id. */
  #openedCluster(bytes: Uint8Array): StateMachine {
    const self =
      findMemberWithSameKey(decodeState(bytes), this.#options.self)?.id ?? this.#options.self
    const { crypto, identity, refreshesMax, server } = this.#options
    const options = { crypto, identity, refreshesMax, self, server }
    const former = new StateMachine(options, this.#options.stateMachine.state.clusterId, [])
    former.restore(bytes)
    return former
  }
}

export function versionOf({ epoch, pair }: ClusterState): TokenVersion {
  return { epoch, generation: pair?.generation ?? 0 }
}

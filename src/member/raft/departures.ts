/**
 * The leader's rule for entries with which a member leaves, is removed or becomes a witness. Two of
 * them can each be harmless in the state that its author saw, so the leader checks each against the
 * end of its own log. The rule isn't part of applying an entry, because members of all releases
 * must derive the same state. The author of a refused entry proposes it again.
 */

import type { Config, PersistedState } from "../../core/raft/types.ts"
import { isStorageWitness } from "../../core/refresh/state/member-id.ts"
import { applyRemove, applyRenounce, isFullMember } from "../../core/refresh/state/members.ts"
import type { ClusterState, EntryOf, MemberId } from "../../core/refresh/types.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { Peers } from "./peers.ts"
import type { LogViews } from "./views.ts"

export interface DeparturesOptions {
  readonly peers: Peers
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly views: LogViews
}

type Departure = EntryOf<"remove" | "renounce">

export class Departures {
  readonly #options: DeparturesOptions

  constructor(options: DeparturesOptions) {
    this.#options = options
  }

  /** @param log that of the storage witness, if it leads. */
  mayAppend(data: Uint8Array, config: Config, log?: PersistedState): boolean {
    const read = this.#options.stateMachine.read({ data })
    if (read?.entry.type !== "remove" && read?.entry.type !== "renounce") return true
    return this.refusal(read.entry, read.mark.by, config, log) === null
  }

  /** Null also for an entry without effect, whose author learns the reason from the log. */
  refusal(
    entry: Departure,
    by: MemberId,
    config: Config,
    log?: PersistedState,
  ): "holds-lock" | "last-voter" | null {
    const before = this.#options.views.written(log).state
    const after =
      entry.type === "remove" ? applyRemove(before, entry) : applyRenounce(before, entry)
    if (typeof after === "string") return null
    // Even if the server tolerates a replay, the response may have the only valid pair.
    if (entry.member === by && before.lock?.holder === by) return "holds-lock"
    const isLast = this.#canContinue(before, config) && !this.#canContinue(after, config)
    return isLast ? "last-voter" : null
  }

  /**
   * Only a full member with a vote has a quorum with the storage witness. Without a storage, a
   * removed voter keeps running until a connected member has its vote.
   */
  #canContinue(state: ClusterState, { voters }: Config): boolean {
    const { peers, self } = this.#options
    if (voters.some(isStorageWitness)) return voters.some((id) => isFullMember(state, id))
    return state.members.some(
      ({ id }) => !isStorageWitness(id) && (id === self || peers.isConnected(id)),
    )
  }
}

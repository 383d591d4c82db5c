/** The log in the object of the storage witness, as this device has last read or written it. */

import { tryOrNull } from "../../core/base/errors.ts"
import type { PersistedState } from "../../core/raft/types.ts"
import { wasRemoved } from "../../core/refresh/state/members.ts"
import { hasLoginEndedIn, isReplacedIn } from "../../core/refresh/state/stored-use.ts"
import type { ClusterState, MemberId, TokenPair } from "../../core/refresh/types.ts"
import type { LogViews } from "../raft/views.ts"

export class KnownLog {
  readonly disk: PersistedState
  /** Undefined until it is needed. */
  #state: ClusterState | null | undefined

  constructor(disk: PersistedState) {
    this.disk = disk
  }

  /** Null if this program can't apply the log. */
  state(views: LogViews): ClusterState | null {
    if (this.#state === undefined) this.#state = tryOrNull(() => views.written(this.disk).state)
    return this.#state
  }

  /** See `hasLoginEndedIn`. */
  hasLoginEnded(views: LogViews): boolean {
    const state = this.state(views)
    return state !== null && hasLoginEndedIn(state, views.applied)
  }

  /** True if the member is removed and has no vote, so that the witness would send it nothing. */
  hasDropped(id: MemberId, views: LogViews): boolean {
    const { entries, snapshot } = this.disk
    const { config } = entries.findLast((entry) => entry.type === "config") ?? snapshot
    const state = config.voters.includes(id) ? null : this.state(views)
    return state !== null && wasRemoved(state, id)
  }

  /** See `isReplacedIn`. */
  hasReplaced(pair: TokenPair, views: LogViews): boolean {
    const state = this.state(views)
    return state !== null && isReplacedIn(state, pair, views.applied.incarnation ?? 0)
  }
}

/** The log in the object of the storage witness, as this device has last read or written it. */

import { tryOrNull } from "../../core/base/errors.ts"
import type { PersistedState } from "../../core/raft/types.ts"
import { hasLoginEndedIn, isReplacedIn } from "../../core/refresh/state/stored-use.ts"
import type { ClusterState, TokenPair } from "../../core/refresh/types.ts"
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

  /** See `isReplacedIn`. */
  hasReplaced(pair: TokenPair, views: LogViews): boolean {
    const state = this.state(views)
    return state !== null && isReplacedIn(state, pair, views.applied.incarnation ?? 0)
  }
}

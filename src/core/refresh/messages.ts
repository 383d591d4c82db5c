/** What members send each other besides the messages of Raft. */

import type { ResultEntry } from "./log-entries.ts"
import type { Epoch, Generation } from "./cluster-state.ts"

export type PeerMessage =
  /**
   * To the leader, or to the lock holder of an in-doubt refresh: the sender needs a newer pair than
   * the one that is named here.
   */
  | { readonly type: "demand"; readonly epoch: Epoch; readonly generation: Generation }
  /**
   * From the leader: the receiver may ask for the refresh lock. By then another member may already
   * have it.
   */
  | { readonly type: "offer"; readonly epoch: Epoch; readonly generation: Generation }
  /** The newest pair that the sender has. Sent when it changes, and to each new connection. */
  | {
      readonly type: "newest"
      readonly epoch: Epoch
      readonly generation: Generation
      /** The server's time. Null if the sender isn't sure of it. */
      readonly serverMs: number | null
      /** The epoch of a login that the sender has made for itself after a logout. */
      readonly ownLoginEpoch?: Epoch | undefined
    }
  /** The sender has no leader, and asks for a newer pair than the one that is named here. */
  | { readonly type: "ask"; readonly epoch: Epoch; readonly generation: Generation }
  /** The response: a newer pair with its holder's signature. The log may not have it yet. */
  | { readonly type: "show"; readonly result: ResultEntry }

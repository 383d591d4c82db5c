/** Tells a peer about a login that this device has made for itself after a logout. */

import type { Epoch, MemberId } from "../../core/refresh/types.ts"
import type { Peers } from "../raft/peers.ts"

/** Returns the fields to add to a message. 0.1.0 rejects unknown fields, so it gets none. */
export function ownLoginFor(
  peer: MemberId,
  options: { readonly ownLoginEpoch: (() => Epoch | undefined) | undefined; readonly peers: Peers },
): { readonly ownLoginEpoch?: Epoch } {
  const ownLoginEpoch = options.ownLoginEpoch?.()
  return ownLoginEpoch !== undefined && options.peers.isUpdated(peer) ? { ownLoginEpoch } : {}
}

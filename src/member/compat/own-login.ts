/**
 * Tells a peer about a login that this device has made for itself after a logout, unless the peer
 * would close the connection because of the unknown field.
 *
 * Last release that needs this: 0.1.0.
 */

import type { Epoch, MemberId } from "../../core/refresh/types.ts"
import type { Peers } from "../raft/peers.ts"

/** Returns the fields to add to a message. */
export function ownLoginFor(
  peer: MemberId,
  options: { readonly ownLoginEpoch: (() => Epoch | undefined) | undefined; readonly peers: Peers },
): { readonly ownLoginEpoch?: Epoch } {
  const ownLoginEpoch = options.ownLoginEpoch?.()
  return ownLoginEpoch !== undefined && options.peers.isUpdated(peer) ? { ownLoginEpoch } : {}
}

/**
 * Decides whether a stored log proves that a token is outdated. A device can read the log of
 * a storage witness, or its own last entries, long before a quorum lets it apply them.
 */

import { isSameClient } from "../../oauth/provider.ts"
import { type ClusterState, isOlder, type TokenPair } from "../types.ts"

export type StoredState = Pick<ClusterState, "epoch" | "incarnation" | "pair">

/**
 * True if the pair has been refreshed, or its login has ended. A refresh lock proves nothing,
 * because its holder may not have sent the token. Neither does a later version with the same token,
 * which a server without rotation returns.
 *
 * @param incarnation that of this device's own log.
 */
export function isReplacedIn(stored: StoredState, pair: TokenPair, incarnation: number): boolean {
  const { epoch, pair: newest } = stored
  if (newest?.lineage === pair.lineage) return false
  // Since a recovery, the two logs have counted their versions separately.
  if ((stored.incarnation ?? 0) < incarnation) return newest?.parent === pair.lineage
  return isOlder(pair, { epoch, generation: newest?.generation ?? 0 })
}

/** True if the stored log has a later logout, or a later login that may be another account's. */
export function hasLoginEndedIn(stored: ClusterState, own: ClusterState): boolean {
  const { incarnation = 0, pair, provider } = own
  if (pair === null || stored.epoch <= pair.epoch) return false
  const isSameServer =
    provider !== null &&
    stored.provider !== null &&
    isSameClient(provider.settings, stored.provider.settings)
  const isSameAccount =
    isSameServer && pair.subject !== null && stored.pair?.subject === pair.subject
  return !isSameAccount && isReplacedIn(stored, pair, incarnation)
}

/**
 * Decides whether the log in a storage witness proves that a refresh token is outdated. A device
 * can read that log long before it can apply it, because applying may need a write, or a vote.
 */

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

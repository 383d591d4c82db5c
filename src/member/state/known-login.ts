/**
 * Recognises tokens that were given to `login` before. For example, a tool keeps its old login
 * file, and each of its processes gives the tokens in it to `login`. The first process has
 * refreshed them, so their refresh token has been used, and a server that receives it again revokes
 * the grant.
 */

import type { ClusterState, Lineage, TokenPair } from "../../core/refresh/types.ts"
import type { LoginTokens } from "../../core/ports/commands.ts"
import type { AccessBox } from "./access-box.ts"

/** A login remembers this many refresh tokens that were given to `login`. */
const GIVEN_MAX = 8

/**
 * Returns the refresh tokens that a pair shows to have belonged to its login, or an earlier one.
 */
export function knownLineages(pair: TokenPair | null, box: AccessBox | null): readonly Lineage[] {
  return [pair?.lineage, pair?.parent, ...(box?.given ?? [])].filter((one) => one != null)
}

/**
 * Returns true if the given refresh token is that of the current login, or one that was replaced
 * since.
 *
 * @param lineage of the given refresh token.
 * @param box of the current pair.
 */
export function isKnownLogin(
  { pair, lock }: ClusterState,
  box: AccessBox | null,
  lineage: Lineage,
  { isOwn = false, target, targets, terms: refreshParameters, tokens }: LoginTokens,
): boolean {
  // The response to a login that quorate itself made is always new, even if the server repeats its
  // refresh token in it.
  if (pair === null || isOwn) return false
  if (lineage !== pair.lineage) return knownLineages(pair, box).includes(lineage)
  // Some servers respond to a new login with the same refresh token. The access token shows that it
  // is a new login.
  if (tokens.accessToken !== "" && tokens.accessToken !== box?.accessToken) return false
  // The same tokens may be given again with other refresh parameters, but not while their refresh
  // token may be on its way to the server. The client and the format come with every import.
  const { clientKey, dpopKey, parameters = [] } = refreshParameters ?? {}
  const hasRefreshParameters =
    parameters.length > 0 || (clientKey ?? dpopKey ?? target ?? targets) !== undefined
  return lock !== null || !hasRefreshParameters
}

/**
 * Returns the refresh tokens that a new login has to remember: those that were given to `login` and
 * may be spent, and its own.
 *
 * @param isMove true if it has another client, to which no earlier token may be given again.
 */
export function lineagesToRemember(
  { pair, lock }: ClusterState,
  box: AccessBox | null,
  lineage: Lineage,
  { isOwn = false }: LoginTokens,
  isMove = false,
): readonly Lineage[] {
  const isUnspent = (one: Lineage): boolean => one === pair?.lineage && lock === null && !isMove
  const spent = (box?.given ?? []).filter((one) => !isUnspent(one) && one !== lineage)
  return (isOwn ? spent : [...spent, lineage]).slice(-GIVEN_MAX)
}

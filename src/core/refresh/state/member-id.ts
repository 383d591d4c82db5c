/** What a member ID tells without the cluster's state. */

import type { MemberId } from "../types.ts"

/** Returns the public key in a member ID, which is everything before the last dot. */
export function publicKeyFromMemberId(id: MemberId): string {
  const dot = id.lastIndexOf(".")
  return dot === -1 ? id : id.slice(0, dot)
}

/**
 * The lower twelve digits of a recovery's number are random. If two members recover at the same
 * time, the numbers differ. So neither member takes the other's cluster for its own, and the higher
 * number wins.
 */
export const RANDOM_SPAN = 1_000_000_000_000

/**
 * Returns how often the cluster of these members was recovered. An ID ends with a log index, and a
 * recovered log begins at the recovery's number. Token versions from before a recovery can't be
 * compared with later ones.
 */
export function recoveryCount(members: readonly { readonly id: MemberId }[]): number {
  const indexes = members.map(({ id }) => Number(id.slice(id.lastIndexOf(".") + 1)) || 0)
  return Math.floor(Math.max(0, ...indexes) / RANDOM_SPAN)
}

/**
 * The key of every storage witness. It is the SHA-256 hash of "quorate storage witness", so no peer
 * can prove it on the network, and nothing can be signed with it.
 */
export const STORAGE_WITNESS_KEY = "z6MkgoACatCwrhaVEAPzWWxa839pdcseKSKo7wTXUtJYT9QJ"

export function isStorageWitness(id: MemberId): boolean {
  // The first test is only a shortcut, and V8 runs it faster than `startsWith`.
  return id.includes(STORAGE_WITNESS_KEY) && publicKeyFromMemberId(id) === STORAGE_WITNESS_KEY
}

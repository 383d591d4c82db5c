/** What a member ID tells without the cluster's state. */

import type { MemberId } from "../types.ts"

/** Returns the public key in a member ID, which is everything before the last dot. */
export function publicKeyFromMemberId(id: MemberId): string {
  const dot = id.lastIndexOf(".")
  return dot === -1 ? id : id.slice(0, dot)
}

/**
 * The key of every storage witness. It is the SHA-256 hash of "quorate storage witness", so no peer
 * can prove it on the network, and nothing can be signed with it.
 */
export const STORAGE_WITNESS_KEY = "z6MkgoACatCwrhaVEAPzWWxa839pdcseKSKo7wTXUtJYT9QJ"

export function isStorageWitness(id: MemberId): boolean {
  return id.startsWith(STORAGE_WITNESS_KEY) && publicKeyFromMemberId(id) === STORAGE_WITNESS_KEY
}

/**
 * Keeps the pairs that this member has received but the log may not have yet. `pair-in-use.ts`
 * decides which of them callers get while no leader can be reached.
 */

import {
  type ClusterState,
  isOlder,
  isSameVersion,
  type ResultEntry,
  type TokenPair,
} from "../types.ts"

export class UncommittedPairs {
  #links: readonly ResultEntry[] = []

  /** Adds a pair, unless it is already here. */
  keep(result: ResultEntry): void {
    const isThere = this.#links.some(({ pair }) => isSamePair(pair, result.pair))
    if (!isThere) this.#links = [...this.#links, result]
  }

  /**
   * Called when the log has rejected the pair. It stays in the journal, but isn't proposed again.
   */
  drop({ pair }: ResultEntry): void {
    this.#links = this.#links.filter((link) => !isSamePair(link.pair, pair))
  }

  /** Removes the pairs that aren't newer than the current one. */
  prune({ pair: currentPair, epoch }: ClusterState): void {
    const generation = currentPair?.generation ?? Infinity
    this.#links = this.#links.filter(({ pair }) => isOlder({ epoch, generation }, pair))
  }

  /**
   * Returns the pair that came from a refresh of `pair`. If there are several, returns the one that
   * was added last.
   */
  successorOf(pair: TokenPair | null): ResultEntry | null {
    if (pair === null) return null
    const next = this.#links.findLast(
      // Compare the generation too. If a server doesn't rotate refresh tokens, a pair has the same
      // lineage as its parent.
      ({ pair: link }) =>
        link.epoch === pair.epoch &&
        link.generation === pair.generation + 1 &&
        link.parent === pair.lineage,
    )
    return next ?? null
  }

  /**
   * Returns all pairs that follow this one, each of which came from a refresh of the one before.
   */
  successorsOf(from: TokenPair | null): readonly ResultEntry[] {
    const next = this.successorOf(from)
    return next === null ? [] : [next, ...this.successorsOf(next.pair)]
  }
}

/**
 * True if both are the same pair. Two results of one attempt are encrypted differently, so their
 * bytes can't be compared.
 */
export function isSamePair(a: TokenPair, b: TokenPair): boolean {
  return isSameVersion(a, b) && a.lineage === b.lineage
}

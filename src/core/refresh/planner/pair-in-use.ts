/**
 * Decides which pair callers get while no leader can be reached: the log's current pair, or a newer
 * one that this member has received or that a peer has shown. `core/refresh/state/apply.ts` decides
 * which pair the log accepts in the end.
 */

import {
  type ClusterState,
  type PeerMessage,
  type ResultEntry,
  type TokenPair,
  type TokenVersion,
} from "../types.ts"
import { isSamePair, type UncommittedPairs } from "./uncommitted.ts"

export class PairInUse {
  #inUse: ResultEntry | null = null
  /**
   * Two of the pairs that peers have shown: the one from which the pair in use may come, and the
   * newest one.
   */
  #shown: readonly ResultEntry[] = []

  /** The newer pair that callers get. Null if they get the log's current pair. */
  get pair(): TokenPair | null {
    return this.#inUse?.pair ?? null
  }

  /**
   * Returns the shown pair that the pair in use is, or comes from, if this member can't propose it.
   * The member then refreshes nothing under a lock until the log has that pair, or another instead.
   */
  awaited(currentPair: TokenPair | null, chain: UncommittedPairs): TokenPair | null {
    const inUse = this.pair
    if (inUse === null) return null
    const isInUse = ({ pair }: ResultEntry): boolean => isSamePair(pair, inUse)
    if (chain.successorsOf(currentPair).some(isInUse)) return null
    const origin = this.#shown.find((one) => [one, ...chain.successorsOf(one.pair)].some(isInUse))
    return origin?.pair ?? null
  }

  /**
   * Adds a pair that a peer has shown. Its signature was already checked. It is only used while no
   * leader can be reached, because the log may not have it.
   */
  addShownPair(result: ResultEntry, currentPair: TokenPair | null): void {
    if (!isNewerPair(result.pair, this.#shown.at(-1)?.pair ?? currentPair)) return
    this.#shown = [...this.#shown.slice(0, 1), result]
  }

  /**
   * Chooses the pair in use again. `alone` means that no leader could be reached for long enough. A
   * pair stays in use until the log has it, or has another one instead.
   */
  update(currentPair: TokenPair | null, chain: UncommittedPairs, alone: boolean): void {
    this.#shown = this.#shown.filter(({ pair }) => isNewerPair(pair, currentPair))
    const own = chain.successorsOf(currentPair)
    // Include the pairs that came from a refresh of a shown pair. Otherwise the shown pair would
    // still count as the newest, and be refreshed again.
    const shown = this.#shown.flatMap((one) => [one, ...chain.successorsOf(one.pair)])
    const inUse = this.#inUse
    if (alone) {
      const last = shown.at(-1)
      const tail = own.at(-1) ?? null
      this.#inUse =
        last !== undefined && isNewerPair(last.pair, tail?.pair ?? currentPair) ? last : tail
      this.#shown = this.#shown.slice(-1)
    } else if (
      inUse !== null &&
      ![...own, ...shown].some(({ pair }) => isSamePair(pair, inUse.pair))
    ) {
      // The log has this pair now, or another one instead. The pair had to stay in use until then,
      // because a leader that can be reached again may not have sent it to this member's log yet.
      this.#inUse = null
    }
  }

  /**
   * Returns the response to a member that has the pair `asked` and wants to refresh it. It contains
   * a newer pair, even one that callers don't get yet. Returns null if this member has none.
   */
  answerTo(state: ClusterState, asked: TokenVersion, chain: UncommittedPairs): PeerMessage | null {
    const result = this.#inUse ?? chain.successorsOf(state.pair).at(-1)
    return result === undefined ? answerFromLog(state, asked) : showIfNewer(result, asked)
  }
}

/** Returns the response that shows a log's pair. Null if that pair isn't newer than `asked`. */
export function answerFromLog(
  { pair, proof }: ClusterState,
  asked: TokenVersion,
): PeerMessage | null {
  if (pair === null || proof === null) return null
  return showIfNewer({ type: "result", pair, ...proof }, asked)
}

function showIfNewer(result: ResultEntry, asked: TokenVersion): PeerMessage | null {
  return isNewerPair(result.pair, asked) ? { type: "show", result } : null
}

/** True if `pair` belongs to the same login as `than` and is newer. */
function isNewerPair(pair: TokenPair, than: TokenVersion | null): boolean {
  return than !== null && pair.epoch === than.epoch && pair.generation > than.generation
}

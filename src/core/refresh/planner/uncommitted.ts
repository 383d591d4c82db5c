/**
 * Keeps the pairs that this member has received but the log may not have yet. `PairInUse`, in the
 * second half of this file, decides which of them callers get while no leader can be reached.
 */

import {
  type ClusterState,
  isOlder,
  isSameVersion,
  type PeerMessage,
  type ResultEntry,
  type TokenPair,
  type TokenVersion,
} from "../types.ts"
import { randomIntBelow, type Random } from "../../base/random.ts"
import type { ProposalEnd } from "../../raft/types.ts"

export class UncommittedPairs {
  #links: readonly ResultEntry[] = []

  get isEmpty(): boolean {
    return this.#links.length === 0
  }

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

// Decides which pair callers get while no leader can be reached: the log's current pair, or a newer
// one that this member has received or that a peer has shown. `core/refresh/state/apply.ts` decides
// which pair the log accepts in the end.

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
    const { pair, proof } = state
    const currentPair: ResultEntry | null =
      pair === null || proof === null ? null : { type: "result", pair, ...proof }
    const result = this.#inUse ?? chain.successorsOf(pair).at(-1) ?? currentPair
    const newer = result?.pair.epoch === asked.epoch && result.pair.generation > asked.generation
    return newer ? { type: "show", result } : null
  }
}

/** True if `pair` belongs to the same login as `than` and is newer. */
function isNewerPair(pair: TokenPair, than: TokenPair | null): boolean {
  return than !== null && pair.epoch === than.epoch && pair.generation > than.generation
}

// Remembers which of the planner's proposals are in progress, and when a failed one may be
// repeated.

interface ProposalState {
  readonly inFlight: boolean
  readonly retryAtMs: number
}

/** If an entry was committed but had no effect, propose it again after this time (ms). */
const NOOP_MS = 1_000

export class PendingProposals {
  readonly #random: Random
  readonly #proposals = new Map<string, ProposalState>()

  constructor(random: Random) {
    this.#random = random
  }

  /**
   * Asks whether a proposal may be made now.
   *
   * @returns 0 if it may. It then counts as being in progress. Infinity if it is already in
   *   progress. Otherwise the time to ask again, on the monotonic clock.
   */
  begin(key: string, now: number): number {
    const known = this.#proposals.get(key)
    if (known?.inFlight === true) return Infinity
    if (known !== undefined && known.retryAtMs > now) return known.retryAtMs
    this.#proposals.set(key, { inFlight: true, retryAtMs: 0 })
    return 0
  }

  ended(key: string, result: ProposalEnd, now: number): void {
    // The state shows whether a committed entry had an effect. If it didn't and is still needed, it
    // is proposed again, but not at once. Otherwise two rules that contradict each other could fill
    // the log.
    const pauseMs = result === "committed" ? NOOP_MS : 50 + randomIntBelow(this.#random, 250)
    this.#proposals.set(key, { inFlight: false, retryAtMs: now + pauseMs })
  }

  /**
   * Called when the current pair changes. Resets the backoff of proposals about the old one.
   */
  clear(): void {
    for (const [key, { inFlight }] of this.#proposals) if (!inFlight) this.#proposals.delete(key)
  }
}

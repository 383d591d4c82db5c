/** Makes writes for the storage suite: plain entries, and random writes that fit a given state. */

import { randomIntBelow, type Random } from "../../../src/core/base/random.ts"
import { lastIndexOf } from "../../../src/core/raft/durability.ts"
import { termOf } from "../world/persisted.ts"
import type { AppEntry, PersistedState, Write } from "../../../src/core/raft/types.ts"

/** Returns the entries `from` to `to` of one term. */
export function apps(from: number, to: number, term: number): AppEntry[] {
  return Array.from({ length: to - from + 1 }, (_, offset) => {
    const index = from + offset
    return { type: "app", index, term, id: `p${index}`, data: Uint8Array.of(index, term) }
  })
}

/** Returns a random write that fits `state`. */
export function randomWrite(random: Random, state: PersistedState, seq: number): Write {
  const term = state.hard.term + randomIntBelow(random, 2)
  const last = lastIndexOf(state)
  const first = state.snapshot.index + 1
  const at = first + randomIntBelow(random, last - first + 1)
  const compacts = last >= first && random() < 0.3
  const base = compacts ? at : state.snapshot.index
  const cut = base + 1 + randomIntBelow(random, last - base + 1)
  const truncates = random() < 0.3
  const from = truncates ? Math.min(cut, last + 1) : last + 1
  const value = {
    ...state.snapshot,
    index: at,
    term: termOf(state, at) ?? 0,
    data: Uint8Array.of(seq),
  }
  return {
    seq,
    hard: { term, votedFor: term > state.hard.term ? "b" : state.hard.votedFor },
    snapshot: compacts ? { value, keepTail: true } : undefined,
    truncateFrom: truncates ? cut : undefined,
    append: apps(from, from - 1 + randomIntBelow(random, 4), term),
  }
}

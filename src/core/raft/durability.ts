/**
 * Tracks how much of the log is on the disk while writes are in progress and truncations overtake
 * them.
 */

import { invariant } from "../base/assert.ts"
import type { Config, Index, PersistedState, Write, WriteSeq } from "./types.ts"

interface Pending {
  readonly seq: WriteSeq
  /**
   * Once this write is done, the log is on the disk up to this index. Every later truncation lowers
   * the index. Otherwise entries that were dropped and replaced in the meantime would count as
   * written (the ABA problem in etcd's tests).
   */
  lastIndex: Index
}

export class Durability {
  /** The newest write that the driver was given. */
  issued: WriteSeq = 0
  /** All writes up to this one are on the disk. */
  written: WriteSeq = 0
  /** Up to this index the log in memory and the log on the disk are the same. */
  index: Index
  #pending: Pending[] = []

  constructor(index: Index) {
    this.index = index
  }

  /**
   * The write that a message has to wait for if it depends on everything decided so far. 0 if there
   * is none.
   */
  get barrier(): WriteSeq {
    return this.issued > this.written ? this.issued : 0
  }

  issue(lastIndex: Index): WriteSeq {
    this.issued += 1
    this.#pending.push({ seq: this.issued, lastIndex })
    return this.issued
  }

  /**
   * Called when the entries after `index` were dropped. No write in progress can count for them any
   * more.
   */
  forgetAfter(index: Index): void {
    this.index = Math.min(this.index, index)
    for (const pending of this.#pending) pending.lastIndex = Math.min(pending.lastIndex, index)
  }

  complete(seq: WriteSeq): void {
    invariant(seq <= this.issued, "a write was reported that was never requested")
    for (
      let first = this.#pending[0];
      first !== undefined && first.seq <= seq;
      first = this.#pending[0]
    ) {
      this.index = Math.max(this.index, first.lastIndex)
      this.#pending.shift()
    }
    this.written = Math.max(this.written, seq)
  }
}

/**
 * The disk of a node that has never run. All members of a cluster start from the same `config` and
 * `data`.
 */
export function genesis(config: Config, data: Uint8Array): PersistedState {
  return {
    hard: { term: 0, votedFor: null },
    snapshot: { index: 0, term: 0, config, data },
    entries: [],
  }
}

export function lastIndexOf(disk: PersistedState): Index {
  return disk.snapshot.index + disk.entries.length
}

/** Returns the disk after a write. The order is fixed: snapshot, truncation, append, hard state. */
export function applyWrite(before: PersistedState, write: Write): PersistedState {
  let { snapshot, entries } = before
  if (write.snapshot !== undefined) {
    const { value, keepTail } = write.snapshot
    entries = keepTail ? entries.filter(({ index }) => index > value.index) : []
    snapshot = value
  }
  const cut = write.truncateFrom
  if (cut !== undefined) entries = entries.filter(({ index }) => index < cut)
  if (write.append !== undefined) entries = [...entries, ...write.append]
  return { hard: write.hard ?? before.hard, snapshot, entries }
}

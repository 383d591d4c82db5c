/**
 * The log in memory: the entries after a snapshot and the configurations among them. Decides which
 * entries match and which conflict. It writes nothing, because its owner records every change in
 * the write of the current step.
 */

import { invariant } from "../base/assert.ts"
import { isSingleVoterChange, isWellFormed } from "./quorum.ts"
import type { Config, Entry, Index, Snapshot, Term } from "./types.ts"

/**
 * Counted for each entry in addition to its payload. Without it, a message could hold any number of
 * empty entries.
 */
const ENTRY_OVERHEAD_BYTES = 64

interface PlacedConfig {
  readonly index: Index
  readonly config: Config
}

/** Holds the entries from `snapshot.index + 1` to `lastIndex`, without a gap. */
export class RaftLog {
  #snapshot: Snapshot
  #entries: Entry[]
  /** Oldest first, beginning with the snapshot's. The last one is in force, committed or not. */
  #configs: PlacedConfig[]

  /**
   * @throws {InvariantError} if the entries have a gap, a falling term or an illegal change of the
   *   configuration.
   */
  constructor(snapshot: Snapshot, entries: readonly Entry[]) {
    this.#snapshot = snapshot
    this.#entries = []
    this.#configs = [{ index: snapshot.index, config: snapshot.config }]
    this.append(entries)
  }

  get snapshot(): Snapshot {
    return this.#snapshot
  }
  get lastIndex(): Index {
    return this.#snapshot.index + this.#entries.length
  }
  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#snapshot.term
  }
  /** The newest configuration in the log, committed or not. */
  get config(): Config {
    return this.#newestConfig().config
  }
  /** The index of the entry that holds {@link config}. */
  get configIndex(): Index {
    return this.#newestConfig().index
  }

  /** The configuration that was in force when the log ended at `index`. */
  configAt(index: Index): Config {
    const placed = this.#configs.findLast((candidate) => candidate.index <= index)
    return placed?.config ?? this.#snapshot.config
  }

  /**
   * The term of the entry at `index`. Null if the entry doesn't exist yet or a snapshot has
   * replaced it.
   */
  termAt(index: Index): Term | null {
    if (index === this.#snapshot.index) return this.#snapshot.term
    return this.#entries[index - this.#snapshot.index - 1]?.term ?? null
  }

  matches(index: Index, term: Term): boolean {
    return this.termAt(index) === term
  }

  /**
   * True if a log that ends with `lastTerm` and `lastIndex` is at least as up to date as this one.
   * Compares the terms first, then the length (Raft §5.4.1).
   */
  isCoveredBy(lastTerm: Term, lastIndex: Index): boolean {
    if (lastTerm !== this.lastTerm) return lastTerm > this.lastTerm
    return lastIndex >= this.lastIndex
  }

  /** The entries from `from` to `to`, both included. All of them must exist. */
  slice(from: Index, to: Index): readonly Entry[] {
    invariant(from > this.#snapshot.index && to <= this.lastIndex, "slice outside the log")
    const base = this.#snapshot.index + 1
    return this.#entries.slice(from - base, to - base + 1)
  }

  /** The entries from `from` on that fit into `bytesMax`, and at least one if there is one. */
  batch(from: Index, bytesMax: number): readonly Entry[] {
    invariant(from > this.#snapshot.index, "batch before the log")
    const first = from - this.#snapshot.index - 1
    let end = first
    let bytes = 0
    for (let entry = this.#entries[end]; entry !== undefined; entry = this.#entries[end]) {
      bytes += ENTRY_OVERHEAD_BYTES + (entry.type === "app" ? entry.data.length : 0)
      if (end > first && bytes > bytesMax) break
      end += 1
    }
    return this.#entries.slice(first, end)
  }

  /**
   * The index of the first entry in `entries` that this log lacks or has with another term. Null if
   * it has them all.
   */
  firstMissing(entries: readonly Entry[]): Index | null {
    return entries.find((entry) => !this.matches(entry.index, entry.term))?.index ?? null
  }

  /**
   * The highest index up to `index` at which this log's term is at most `term`. This log can't
   * agree after that point with a log that has `term` at `index`.
   */
  agreeableUpTo(index: Index, term: Term): Index {
    for (let at = Math.min(index, this.lastIndex); at > this.#snapshot.index; at -= 1) {
      if ((this.termAt(at) ?? 0) <= term) return at
    }
    return Math.min(index, this.#snapshot.index)
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      invariant(entry.index === this.lastIndex + 1, "the log has a gap")
      invariant(entry.term >= this.lastTerm, "the log's terms decrease")
      if (entry.type === "config") {
        invariant(isWellFormed(entry.config), "the log holds a malformed configuration")
        this.#configs.push({ index: entry.index, config: entry.config })
      }
      this.#entries.push(entry)
    }
  }

  /**
   * Drops `from` and everything after it. If that removes configurations, the one before them is in
   * force again.
   */
  truncate(from: Index): void {
    invariant(from > this.#snapshot.index, "truncation into the snapshot")
    this.#entries.length = Math.min(this.#entries.length, from - this.#snapshot.index - 1)
    this.#configs = this.#configs.filter(({ index }) => index < from)
  }

  /**
   * Replaces the entries up to the snapshot's index by `snapshot`, which was made from this log.
   */
  compact(snapshot: Snapshot): void {
    invariant(
      this.matches(snapshot.index, snapshot.term),
      "compaction of a log it does not describe",
    )
    const later = this.#configs.filter(({ index }) => index > snapshot.index)
    this.#entries = this.#entries.slice(snapshot.index - this.#snapshot.index)
    this.#configs = [{ index: snapshot.index, config: snapshot.config }, ...later]
    this.#snapshot = snapshot
  }

  /**
   * False if a configuration differs from the one before it by more than one step. In that case
   * something other than this core has written the disk.
   */
  hasLegalSteps(): boolean {
    return this.#configs.every((placed, i) => {
      const before = this.#configs[i - 1]
      return before === undefined || isSingleVoterChange(before.config, placed.config)
    })
  }

  #newestConfig(): PlacedConfig {
    const newest = this.#configs.at(-1)
    invariant(newest !== undefined, "a log without a configuration")
    return newest
  }
}

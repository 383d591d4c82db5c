/**
 * Checks a stored Raft state, and each write to it. All storages use these rules. A broken rule
 * means that the caller has a bug or that the disk is damaged. It never happens in normal
 * operation.
 */

import { invariant } from "../../core/base/assert.ts"
import { isWellFormed } from "../../core/raft/quorum.ts"
import type {
  Entry,
  HardState,
  Index,
  PersistedState,
  Snapshot,
  Term,
  Write,
} from "../../core/raft/types.ts"

/** The part of the stored state that is needed to check a write. */
export interface LogView {
  readonly hard: HardState
  readonly snapshot: { readonly index: Index; readonly term: Term }
  /** The index of the last entry, or of the snapshot if the log is empty. */
  readonly lastIndex: Index
  /**
   * Returns the term of a stored entry. Only called for entries after the snapshot, up to
   * `lastIndex`.
   */
  termAt(index: Index): Term
}

/** Checks a whole state. @throws InvariantError that names the first contradiction. */
export function checkPersisted(persisted: PersistedState): void {
  const { hard, snapshot, entries } = persisted
  checkNumber(hard.term, "the term")
  checkSnapshot(snapshot)
  const lastTerm = checkAppend(entries, snapshot.index, snapshot.term)
  invariant(
    lastTerm <= hard.term,
    `the log is at term ${lastTerm}, but the node is at term ${hard.term}`,
  )
}

/**
 * Checks that `write` may follow the stored state.
 *
 * @throws InvariantError if not. Then nothing may be written.
 */
export function checkWrite(log: LogView, write: Write): void {
  let base = log.snapshot
  let lastIndex = log.lastIndex
  const termAt = (index: Index): Term => (index === base.index ? base.term : log.termAt(index))

  if (write.snapshot !== undefined) {
    const { value, keepTail } = write.snapshot
    checkSnapshot(value)
    invariant(value.index >= base.index, `snapshot ${value.index} is older than ${base.index}`)
    const joins = value.index <= lastIndex && termAt(value.index) === value.term
    invariant(!keepTail || joins, `no entry ${value.index} of term ${value.term} to keep a tail of`)
    if (!keepTail) lastIndex = value.index
    base = value
  }
  if (write.truncateFrom !== undefined) {
    checkNumber(write.truncateFrom, "the truncation")
    invariant(write.truncateFrom > base.index, "a truncation may not reach into the snapshot")
    lastIndex = Math.min(lastIndex, write.truncateFrom - 1)
  }
  const lastTerm = checkAppend(write.append ?? [], lastIndex, termAt(lastIndex))
  checkHard(log.hard, write.hard ?? log.hard)
  const term = (write.hard ?? log.hard).term
  invariant(
    lastTerm <= term,
    `the log would be at term ${lastTerm}, but the node is at term ${term}`,
  )
}

function checkHard(old: HardState, next: HardState): void {
  checkNumber(next.term, "the term")
  invariant(next.term >= old.term, `the term would decrease from ${old.term} to ${next.term}`)
  // Raft §5.2: a member votes only once in a term, also if it restarts in between.
  const keepsVote = next.term > old.term || old.votedFor === null || next.votedFor === old.votedFor
  invariant(keepsVote, `the vote of term ${old.term} would change`)
}

/** Returns the term of the last entry. */
function checkAppend(entries: readonly Entry[], lastIndex: Index, lastTerm: Term): Term {
  let term = lastTerm
  entries.forEach((entry, offset) => {
    const expected = lastIndex + 1 + offset
    invariant(entry.index === expected, `found entry ${entry.index} where ${expected} was expected`)
    checkNumber(entry.term, `the term of entry ${entry.index}`)
    invariant(
      entry.term >= term,
      `entry ${entry.index} has term ${entry.term}, but the previous entry has term ${term}`,
    )
    const isMalformed = entry.type === "config" && !isWellFormed(entry.config)
    invariant(!isMalformed, `the configuration of entry ${entry.index} is malformed`)
    term = entry.term
  })
  return term
}

/**
 * A member that has just joined begins with a snapshot without members, because it doesn't have the
 * cluster's log yet.
 */
function checkSnapshot({ index, term, config }: Snapshot): void {
  checkNumber(index, "the snapshot's index")
  checkNumber(term, "the snapshot's term")
  const isJoiner = index === 0 && config.voters.length === 0 && config.learners.length === 0
  invariant(isJoiner || isWellFormed(config), "the snapshot's configuration is malformed")
}

function checkNumber(value: number, what: string): void {
  invariant(Number.isSafeInteger(value) && value >= 0, `${what} is ${value}, not a natural number`)
}

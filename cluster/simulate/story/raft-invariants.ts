/**
 * Checks the five properties of Raft (figure 3) and the rules that they depend on. The checker gets
 * everything that the nodes store, send and apply, and throws at the first step that can't be
 * right. The simulator and the tests of the Raft core use it.
 */

import { invariant } from "../../../src/core/base/assert.ts"
import { lastIndexOf } from "../../../src/core/raft/durability.ts"
import { termOf } from "../world/persisted.ts"
import { majority } from "../../../src/core/raft/quorum.ts"
import type {
  Config,
  Entry,
  Index,
  NodeId,
  PersistedState,
  RaftMessage,
  RaftStatus,
  Term,
} from "../../../src/core/raft/types.ts"

/** The state of one node after a step. */
export interface NodeView {
  readonly status: RaftStatus
  /** The number of restarts. A node that led before a crash isn't the same leader afterwards. */
  readonly run: number
  /**
   * What the node's log would be if all writes so far were on the disk. The same object until there
   * is a new write.
   */
  readonly memory: PersistedState
}

interface Committed {
  readonly print: string
  readonly term: Term
  /** The term in which a leader committed it. Every later leader must have the entry. */
  readonly inTerm: Term
}

/**
 * Returns a text that is the same for equal entries. The ID of a proposal identifies its content.
 */
export function printEntry(entry: Entry): string {
  switch (entry.type) {
    case "noop":
      return `${entry.index}/${entry.term} noop`
    case "config":
      return `${entry.index}/${entry.term} ${printConfig(entry.config)}`
    case "app":
      return `${entry.index}/${entry.term} ${entry.id}`
    default:
      return entry satisfies never
  }
}

/**
 * Watches a whole cluster through all restarts. `diskOf` returns what a node would find on its disk
 * if it crashed now.
 */
export class SafetyChecker {
  readonly #diskOf: (id: NodeId) => PersistedState
  readonly #leaders = new Map<Term, string>()
  readonly #entries = new Map<string, { readonly print: string; readonly prevTerm: Term }>()
  readonly #committed = new Map<Index, Committed>()
  readonly #votes = new Map<string, NodeId>()
  readonly #acked = new Map<NodeId, { readonly term: Term; readonly index: Index }>()
  readonly #seen = new Map<NodeId, NodeView>()

  constructor(diskOf: (id: NodeId) => PersistedState) {
    this.#diskOf = diskOf
  }

  /**
   * Returns the committed entry at an index as text, to compare it with what a proposer was told.
   */
  committed(index: Index): string | undefined {
    return this.#committed.get(index)?.print
  }

  /** Call this with the state of a node after each step. */
  observe(view: NodeView): void {
    const { self, role } = view.status
    const seen = this.#seen.get(self)
    const before = seen?.run === view.run ? seen : undefined
    if (before !== undefined) checkMonotone(before, view)
    if (before?.memory !== view.memory) {
      checkMirror(view)
      this.#checkEntries(view, before)
    }
    this.#checkAcknowledged(view)
    this.#checkCommit(view, before)
    if (role === "leader") this.#checkLeader(view, before)
    this.#seen.set(self, view)
  }

  /**
   * Call this when a node sends a message. Everything that the message claims must be on that
   * node's disk.
   */
  released(from: NodeId, to: NodeId, message: RaftMessage): void {
    const disk = this.#diskOf(from)
    const promised = message.type === "vote-response" && message.pre && message.granted
    const term = message.type === "vote" && message.pre ? message.term - 1 : message.term
    invariant(promised || disk.hard.term >= term, `${from} speaks of term ${term} before saving it`)
    if (message.type === "vote" && !message.pre) this.#vote(from, message.term, from)
    if (message.type === "vote-response" && !message.pre && message.granted) {
      this.#vote(from, message.term, to)
    }
    if (message.type === "append-response" && message.ok && disk.hard.term === message.term) {
      invariant(lastIndexOf(disk) >= message.index, `${from} acknowledges what it has not saved`)
      const before = this.#acked.get(from)
      const index =
        before?.term === message.term ? Math.max(before.index, message.index) : message.index
      this.#acked.set(from, { term: message.term, index })
    }
  }

  /**
   * Call this when a node applies an entry. For state machine safety, all nodes must apply the same
   * entry, and the node must have it on its disk.
   */
  applied(id: NodeId, entry: Entry): void {
    const print = printEntry(entry)
    const committed = this.#committed.get(entry.index)?.print
    invariant(committed === print, `state machine safety: ${id} applies ${print}, not ${committed}`)
    const saved = holds(this.#diskOf(id), entry.index, entry.term)
    invariant(saved, `${id} applies ${print} before saving it`)
  }

  /** A node has one vote per term, even after a restart. A candidate votes for itself. */
  #vote(voter: NodeId, term: Term, candidate: NodeId): void {
    const key = `${term} ${voter}`
    const earlier = this.#votes.get(key) ?? candidate
    invariant(
      earlier === candidate,
      `${voter} votes for ${earlier} and ${candidate} in term ${term}`,
    )
    this.#votes.set(key, candidate)
    const { hard } = this.#diskOf(voter)
    invariant(
      hard.term > term || (hard.term === term && hard.votedFor === candidate),
      `${voter} votes before saving it`,
    )
  }

  /** Log matching: an index and a term identify one entry and the entry before it. */
  #checkEntries(view: NodeView, before: NodeView | undefined): void {
    const { memory } = view
    let prevTerm = memory.snapshot.term
    for (const entry of memory.entries) {
      const known = before === undefined ? undefined : entryAt(before.memory, entry.index)
      if (known !== entry) this.#checkEntry(view.status.self, entry, prevTerm)
      prevTerm = entry.term
    }
  }

  #checkEntry(id: NodeId, entry: Entry, prevTerm: Term): void {
    const print = printEntry(entry)
    const key = `${entry.index}/${entry.term}`
    const known = this.#entries.get(key)
    if (known === undefined) {
      this.#entries.set(key, { print, prevTerm })
      return
    }
    const same = known.print === print && known.prevTerm === prevTerm
    invariant(same, `log matching: ${id} has ${print}, another ${known.print}`)
  }

  /** A node doesn't remove an entry in the term in which it has acknowledged it. */
  #checkAcknowledged({ status, memory }: NodeView): void {
    const acked = this.#acked.get(status.self)
    if (acked === undefined || acked.term !== status.term) return
    invariant(lastIndexOf(memory) >= acked.index, `${status.self} cut what it had acknowledged`)
  }

  #checkCommit(view: NodeView, before: NodeView | undefined): void {
    const { status, memory } = view
    const { self, commit } = status
    invariant(commit <= lastIndexOf(memory), `${self} commits beyond its log`)
    const base = memory.snapshot.index
    invariant(commit >= base, `${self} has a snapshot of the uncommitted`)
    const from = Math.max(before?.status.commit ?? 0, base)
    for (const entry of memory.entries.slice(from - base, commit - base)) {
      const print = printEntry(entry)
      const known = this.#committed.get(entry.index)
      if (known === undefined) {
        this.#committed.set(entry.index, { print, term: entry.term, inTerm: status.term })
      } else {
        invariant(known.print === print, `${self} commits ${print}, another ${known.print}`)
      }
    }
    const grew = before !== undefined && commit > before.status.commit
    if (grew && status.role === "leader") this.#checkQuorum(view)
  }

  /**
   * A leader only commits an entry of its own term (figure 8), and only if a majority has it on the
   * disk.
   */
  #checkQuorum({ status, memory }: NodeView): void {
    const { commit, self, term } = status
    invariant(
      termOf(memory, commit) === term,
      `${self} commits an entry of an older term by counting`,
    )
    const holders = status.config.voters.filter((id) => holds(this.#diskOf(id), commit, term))
    const needed = majority(status.config.voters.length)
    invariant(holders.length >= needed, `${self} commits ${commit} held by ${holders.join()} only`)
  }

  #checkLeader(view: NodeView, before: NodeView | undefined): void {
    const { status, memory } = view
    const name = `${status.self}.${view.run}`
    const leader = this.#leaders.get(status.term) ?? name
    invariant(leader === name, `election safety: ${leader} and ${name} lead term ${status.term}`)
    if (before?.status.role === "leader" && before.status.term === status.term) {
      checkAppendOnly(before, view)
      checkConfigChange(before, view)
      return
    }
    this.#leaders.set(status.term, name)
    this.#checkElected(status.config, status.self, status.term)
    for (const [index, committed] of this.#committed) {
      if (committed.inTerm >= status.term || index <= memory.snapshot.index) continue
      const has = termOf(memory, index) === committed.term
      invariant(has, `leader completeness: ${status.self} lacks ${committed.print}`)
    }
  }

  /** A leader must have the saved votes of a majority of its own voters. */
  #checkElected(config: Config, leader: NodeId, term: Term): void {
    const votes = config.voters.filter((id) => this.#votes.get(`${term} ${id}`) === leader)
    const own =
      config.voters.includes(leader) && !votes.includes(leader) ? this.#ownVote(leader, term) : 0
    const enough = votes.length + own >= majority(config.voters.length)
    invariant(enough, `${leader} leads term ${term} with the votes of ${votes.join()} only`)
  }

  /** A node that is the only voter asks no other node. Its vote is only visible on its disk. */
  #ownVote(leader: NodeId, term: Term): number {
    const { hard } = this.#diskOf(leader)
    return hard.term === term && hard.votedFor === leader ? 1 : 0
  }
}

function entryAt(disk: PersistedState, index: Index): Entry | undefined {
  return disk.entries[index - disk.snapshot.index - 1]
}

/**
 * True if the entry is in the log, or if a snapshot covers it. Snapshots only contain committed
 * entries.
 */
function holds(disk: PersistedState, index: Index, term: Term): boolean {
  return disk.snapshot.index >= index || termOf(disk, index) === term
}

/** What the node reports about its log must match what it has written. */
function checkMirror({ status, memory }: NodeView): void {
  const { self, lastIndex, snapshotIndex, config } = status
  invariant(lastIndex === lastIndexOf(memory), `${self} has another log in memory than on disk`)
  invariant(snapshotIndex === memory.snapshot.index, `${self} has another snapshot on disk`)
  invariant(
    printConfig(config) === printConfig(newestConfig(memory)),
    `${self} follows another configuration`,
  )
}

/**
 * Changes of the voters follow §4.1 of the dissertation and its correction of 2015: one voter at a
 * time, one change at a time, and only after a commit in this term.
 */
function checkConfigChange(before: NodeView, after: NodeView): void {
  if (before.memory === after.memory) return
  const { self, commit, term } = before.status
  const added = after.memory.entries.filter(
    ({ type, index }) => type === "config" && index > lastIndexOf(before.memory),
  )
  if (added.length === 0) return
  const pending = before.memory.entries.some(
    ({ type, index }) => type === "config" && index > commit,
  )
  invariant(!pending && added.length === 1, `${self} changes an uncommitted configuration`)
  invariant(termOf(before.memory, commit) === term, `${self} changes members before it committed`)
  const safe = quorumsOverlap(before.status.config.voters, after.status.config.voters)
  invariant(safe, `${self} changes too many voters at once`)
}

/** True if every majority of `a` shares a voter with every majority of `b`. */
function quorumsOverlap(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  const common = a.filter((id) => b.includes(id)).length
  // Assume two majorities that share no voter. Each takes as many voters as possible that only its
  // own side has, and still needs this many of the common ones.
  const fromA = Math.max(0, majority(a.length) - (a.length - common))
  const fromB = Math.max(0, majority(b.length) - (b.length - common))
  return fromA + fromB > common
}

function newestConfig(disk: PersistedState): Config {
  const newest = disk.entries.findLast(({ type }) => type === "config")
  return newest?.type === "config" ? newest.config : disk.snapshot.config
}

function printConfig({ voters, learners }: Config): string {
  return `${voters.join()}|${learners.join()}`
}

function checkMonotone(before: NodeView, after: NodeView): void {
  const { self } = after.status
  invariant(after.status.term >= before.status.term, `the term of ${self} falls`)
  invariant(after.status.commit >= before.status.commit, `the commit index of ${self} falls`)
  invariant(after.status.applied >= before.status.applied, `${self} unapplies`)
  invariant(after.status.applied <= after.status.commit, `${self} applies the uncommitted`)
}

/** A leader only appends: its entries stay as they are within a term, except for compaction. */
function checkAppendOnly(before: NodeView, after: NodeView): void {
  if (before.memory === after.memory) return
  const kept = before.memory.entries.every(
    (entry) =>
      entry.index <= after.memory.snapshot.index || entryAt(after.memory, entry.index) === entry,
  )
  invariant(kept, `leader append-only: ${after.status.self} changed its log`)
}

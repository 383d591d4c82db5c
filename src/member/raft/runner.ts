/**
 * Does the I/O for the Raft core in core/raft: writes entries and votes to the disk, sends the
 * messages that waited for the write, passes committed entries on to be applied, and sets the
 * core's timer. It makes no decisions about votes or the log.
 */

import type { Random } from "../../core/base/random.ts"
import { RaftCore } from "../../core/raft/raft.ts"
import type {
  Effects,
  Entry,
  Index,
  Input,
  NodeId,
  PersistedState,
  ProposalEnd,
  RaftMessage,
  RaftOptions,
  RaftStatus,
  Snapshot,
  Term,
  Write,
  WriteSeq,
} from "../../core/raft/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { Log } from "../../core/ports/log.ts"
import type { Storage } from "../../core/ports/storage.ts"
import { logRaft } from "../log.ts"

export interface RaftRunnerHandlers {
  send(to: NodeId, message: RaftMessage): void
  /** The leader has sent this message. Called before anything in it is applied. */
  heardLeader(message: RaftMessage): void
  /**
   * Returns the level of the log to which the write takes the disk, or undefined if the level
   * stays.
   */
  levelOf(write: Write): number | undefined
  /**
   * The entry is on the disk and acknowledged, but may not be committed. This is a good moment to
   * decode it.
   */
  written(entry: Entry): void
  /** A snapshot replaces the whole state. */
  restore(snapshot: Snapshot): void
  /** The entry is committed and on the disk. Called in the order of the log. */
  apply(entry: Entry): void
  proposalEnded(id: string, result: ProposalEnd): void
  /** Called after each batch of inputs. */
  batchDone(): void
  /** The member has stopped permanently, because its store failed or an invariant broke. */
  stopped(error: unknown): void
}

export interface RaftRunnerOptions {
  readonly clock: Clock
  readonly log: Log | null | undefined
  readonly random: Random
  readonly storage: Storage
  readonly options: RaftOptions
}

export class RaftRunner {
  readonly #core: RaftCore
  readonly #self: NodeId
  readonly #storage: Storage
  readonly #clock: Clock
  readonly #log: Log | null
  readonly #handlers: RaftRunnerHandlers
  readonly #queue: Input[] = []
  /** Responses that no caller waits for. They are sent after the messages that callers wait for. */
  readonly #lateAnswers: { readonly to: NodeId; readonly message: RaftMessage }[] = []
  #busy = false
  #closed = false
  #written: WriteSeq = 0
  #lastApplied: Entry | null = null
  #wakeAt: number | null = null
  #cancelTimer: () => void = () => {}

  constructor(parts: RaftRunnerOptions, persisted: PersistedState, handlers: RaftRunnerHandlers) {
    this.#self = parts.options.self
    this.#storage = parts.storage
    this.#clock = parts.clock
    this.#log = parts.log ?? null
    this.#handlers = handlers
    this.#core = RaftCore.open(
      { ...persisted, committed: this.#savedCommit() },
      parts.options,
      parts.random,
      parts.clock.nowMs(),
    )
  }

  get status(): RaftStatus {
    return this.#core.status(this.#clock.nowMs())
  }

  /**
   * Persists that the log is committed as far as it was applied, so that the next run needs no
   * leader to apply it. Usually a snapshot does that.
   *
   * @throws QuorateError kind `store`.
   */
  saveCommit(): void {
    if (this.#lastApplied === null) return
    const { index, term } = this.#lastApplied
    this.#storage.writeBlob("committed", Buffer.from(`${this.#self} ${index} ${term}`))
  }

  /** A member that was admitted again has a new ID and a new log, for which the blob is void. */
  #savedCommit(): PersistedState["committed"] {
    const text = Buffer.from(this.#storage.readBlob("committed") ?? []).toString()
    const [, id, index, term] = /^(\S+) (\d+) (\d+)$/.exec(text) ?? []
    return id === this.#self ? { index: Number(index), term: Number(term) } : undefined
  }

  get isClosed(): boolean {
    return this.#closed
  }

  /** True if this member is the only voter. */
  get decidesAlone(): boolean {
    const { config } = this.status
    return config.voters.length === 1 && config.voters[0] === this.#self
  }

  holds(index: Index, term: Term): boolean {
    return this.#core.holds(index, term)
  }

  /** Returns true if the member has the leader's whole log. Only the leader knows. */
  isCaughtUp(id: NodeId): boolean {
    return this.#core.isCaughtUp(id)
  }

  /**
   * Returns true if the peer has left a message unanswered for an election timeout, connected or
   * not. Only the leader knows.
   */
  isSilent(id: NodeId): boolean {
    return this.#core.isSilent(id, this.#clock.nowMs())
  }

  /**
   * When the core acts next without an input, on the monotonic clock. Null if it waits for an
   * input.
   */
  get wakeAt(): number | null {
    return this.#closed ? null : this.#wakeAt
  }

  /**
   * Passes the input to the core and performs what follows, until nothing is left. An input from
   * within a handler joins the same batch.
   */
  input(input: Input): void {
    if (this.#closed) return
    this.#queue.push(input)
    if (this.#busy) return
    this.#busy = true
    try {
      this.#drain()
    } catch (error) {
      // After a failed write it is unknown what is on the disk, so this member never acts again.
      this.close()
      this.#handlers.stopped(error)
    } finally {
      this.#busy = false
    }
  }

  close(): void {
    this.#closed = true
    this.#queue.length = 0
    this.#lateAnswers.length = 0
    this.#cancelTimer()
  }

  #drain(): void {
    for (let input = this.#queue.shift(); input !== undefined; input = this.#queue.shift()) {
      const effects = this.#core.step(input, this.#clock.nowMs())
      if (input.type === "message" && input.from === this.status.leader)
        this.#handlers.heardLeader(input.message)
      this.#perform(effects)
      this.#wakeAt = effects.nextWakeAt
      if (this.#queue.length === 0) this.#finishBatch()
      if (this.#closed) return
    }
    this.#cancelTimer()
    if (this.#wakeAt !== null)
      this.#cancelTimer = this.#clock.timer(this.#wakeAt, () => this.input({ type: "wake" }))
  }

  #finishBatch(): void {
    for (const { to, message } of this.#lateAnswers.splice(0)) this.#handlers.send(to, message)
    this.#handlers.batchDone()
  }

  #perform(effects: Effects): void {
    logRaft(this.#log, effects.events)
    const writtenBefore = this.#written
    // Callers wait for applied entries. Responses to a heartbeat or a commit index, and
    // confirmations of a proposal, can wait.
    const isCourtesy = ({ type }: RaftMessage): boolean =>
      type === "forward-response" || (effects.write === null && type === "append-response")
    // Messages that don't depend on this write are sent first, so that the followers' disks work at
    // the same time as this one.
    for (const { to, message, after } of effects.send) {
      if (after <= writtenBefore && !isCourtesy(message)) this.#handlers.send(to, message)
    }
    if (effects.write !== null) {
      this.#storage.commit({ ...effects.write, level: this.#handlers.levelOf(effects.write) })
      this.#written = effects.write.seq
      this.#queue.unshift({ type: "written", seq: effects.write.seq })
    }
    for (const { to, message, after } of effects.send) {
      if (after > writtenBefore && !isCourtesy(message)) this.#handlers.send(to, message)
    }
    if (effects.restore !== null) this.#handlers.restore(effects.restore)
    this.#lastApplied = effects.apply.at(-1) ?? this.#lastApplied
    for (const entry of effects.apply) this.#handlers.apply(entry)
    for (const { id, result } of effects.settled) this.#handlers.proposalEnded(id, result)
    for (const { to, message } of effects.send) {
      if (isCourtesy(message)) this.#lateAnswers.push({ to, message })
    }
    for (const entry of effects.write?.append ?? []) this.#handlers.written(entry)
  }
}

// Drops Raft messages that raise the term faster than elections can. A dishonest member could
// otherwise name the highest term there is: no election could follow, and nothing could undo it.
// Honest terms grow by one with each election, at most about one every second. A member that was
// away for years still rejoins at once. A member that may not lead cannot raise the term again and
// again, which would end each leader's term early.

/** A term that is higher by up to this number only means that a few elections were missed. */
const STEP_MAX = 1_000
/** A century of elections, one every second. No higher term is accepted at all. */
const LEAP_MAX = 2 ** 32
/**
 * How often a leap is accepted, in ms. At this pace the numbers last for two years, which is enough
 * time to remove the member.
 */
const LEAP_EVERY_MS = 60_000

/**
 * Returns a function that says whether a message of this term is accepted. If not, the message must
 * be dropped, as if the network had lost it.
 *
 * @param ownTerm returns the term of this member.
 */
export function createTermValidator(
  clock: { nowMs(): number },
  ownTerm: () => Term,
): (term: Term, mayLead: () => boolean) => boolean {
  let highestTerm: Term = 0
  let leapAtMs = -Infinity
  // Most messages have the known term, so `mayLead` is called only for a newer one.
  return (term, mayLead) => {
    highestTerm = Math.max(highestTerm, ownTerm())
    const by = term - highestTerm
    if (by <= 0) return true
    if (by > STEP_MAX || !mayLead()) {
      const nowMs = clock.nowMs()
      if (by > LEAP_MAX || nowMs - leapAtMs < LEAP_EVERY_MS) return false
      leapAtMs = nowMs
    }
    highestTerm = term
    return true
  }
}

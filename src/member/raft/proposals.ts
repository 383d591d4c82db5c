/**
 * Proposes an entry and waits until it is applied, for callers that need the result of a login, a
 * logout, an admission or a removal. If the entry was rejected, it is proposed again until the time
 * is up. Each of these entries takes effect only once, so a second copy does no harm.
 */

import { QuorateError, sessionClosed } from "../../core/base/errors.ts"
import type { ProposalEnd } from "../../core/raft/types.ts"
import type { ApplyResult, LogEntry } from "../../core/refresh/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import { PLAIN, type ProposalMeaning, proposalName } from "../../io/wire/proposal-name.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { RaftRunner } from "./runner.ts"

/** The log on which all devices or processes of a login agree: Raft's, or the record of a fleet. */
export interface SharedLog {
  /** Returns a name for the next proposal. */
  name(entry?: LogEntry): string
  propose(id: string, entry: LogEntry): void
  /** A caller waits for the log, so find out whether it can still decide. */
  check(): void
}

interface Waiting {
  readonly entry: LogEntry
  readonly meaning: ProposalMeaning
  readonly ids: Set<string>
  readonly resolve: (verdict: ApplyResult) => void
  readonly fail: (error: QuorateError) => void
  cancel: () => void
}

interface Condition {
  readonly holds: () => boolean
  readonly resolve: () => void
  readonly fail: (error: QuorateError) => void
  readonly cancel: () => void
}

/** How long a caller waits for a quorum, in ms. */
export const COMMIT_TIMEOUT_MS = 30_000
/** The delay before a rejected entry is proposed again, in ms. */
const RETRY_MS = 100

export class Proposals {
  readonly #clock: Clock
  readonly #log: SharedLog
  /** Returns the error for a caller that got no decision in time. */
  readonly #unanswered: () => QuorateError
  readonly #waiting = new Set<Waiting>()
  readonly #conditions = new Set<Condition>()
  #closed: QuorateError | null = null

  constructor(clock: Clock, log: SharedLog, unanswered: () => QuorateError = noQuorumError) {
    this.#clock = clock
    this.#log = log
    this.#unanswered = unanswered
  }

  /**
   * @param meaning what the proposal's name says beyond the entry.
   * @throws QuorateError `NO_QUORUM` when nothing could be committed in time, by default within 30
   *   s.
   */
  submit(
    entry: LogEntry,
    withinMs: number = COMMIT_TIMEOUT_MS,
    meaning: ProposalMeaning = PLAIN,
  ): Promise<ApplyResult> {
    return new Promise((resolve, reject) => {
      if (this.#closed !== null) return reject(this.#closed)
      const finish = (): void => {
        this.#waiting.delete(waiting)
        waiting.cancel()
        cancelDeadline()
      }
      const waiting: Waiting = {
        entry,
        meaning,
        ids: new Set(),
        resolve: (verdict) => (finish(), resolve(verdict)),
        fail: (error) => (finish(), reject(error)),
        cancel: () => {},
      }
      const cancelDeadline = this.#deadline(() => waiting.fail(this.#unanswered()), withinMs)
      this.#waiting.add(waiting)
      this.#propose(waiting)
    })
  }

  /**
   * Resolves when `holds` returns true. It is called after each batch of inputs.
   *
   * @throws QuorateError `NO_QUORUM` after `withinMs`.
   */
  until(holds: () => boolean, withinMs: number = COMMIT_TIMEOUT_MS): Promise<void> {
    if (holds()) return Promise.resolve()
    return new Promise((resolve, reject) => {
      if (this.#closed !== null) return reject(this.#closed)
      const finish = (): void => {
        this.#conditions.delete(condition)
        condition.cancel()
      }
      const condition: Condition = {
        holds,
        resolve: () => (finish(), resolve()),
        fail: (error) => (finish(), reject(error)),
        cancel: this.#deadline(() => condition.fail(this.#unanswered()), withinMs),
      }
      this.#conditions.add(condition)
      this.#log.check()
    })
  }

  applied(id: string, verdict: ApplyResult): void {
    for (const waiting of this.#waiting) if (waiting.ids.has(id)) waiting.resolve(verdict)
  }

  proposalEnded(id: string, result: ProposalEnd): void {
    if (result === "committed") return
    for (const waiting of this.#waiting) {
      if (!waiting.ids.has(id)) continue
      const at = this.#clock.nowMs() + RETRY_MS
      waiting.cancel = this.#clock.timer(at, () => this.#propose(waiting))
    }
  }

  progress(): void {
    for (const condition of this.#conditions) if (condition.holds()) condition.resolve()
  }

  close(error: QuorateError = sessionClosed()): void {
    this.#closed ??= error
    this.fail(this.#closed)
  }

  /** Ends all current waits. */
  fail(error: QuorateError): void {
    for (const waiting of this.#waiting) waiting.fail(error)
    for (const condition of this.#conditions) condition.fail(error)
  }

  #propose(waiting: Waiting): void {
    if (!this.#waiting.has(waiting)) return
    // Remember the name before the entry is proposed, because the only voter of a cluster applies
    // it within the call.
    const id = proposalName(this.#log.name(waiting.entry), waiting.meaning)
    waiting.ids.add(id)
    this.#log.propose(id, waiting.entry)
  }

  #deadline(expired: () => void, withinMs: number): () => void {
    return this.#clock.timer(this.#clock.nowMs() + withinMs, expired)
  }
}

export function noQuorumError(): QuorateError {
  return new QuorateError("NO_QUORUM", "retryable", "no quorum responded in time", {
    hint: "start more of the cluster's members, or check `status().members`",
  })
}

// Signs log entries and hands them to Raft, each with its own name. Raft uses that name to report
// whether the entry was committed. Commands that wait for the result use `Proposals`.

export class Proposer implements SharedLog {
  readonly #runner: RaftRunner
  readonly #stateMachine: StateMachine
  /**
   * New in each run of this profile, so no other member and no earlier run has used a name that
   * starts with it.
   */
  readonly #run: string
  #sequence = 0
  /** The index of the last applied entry at the newest proposal. */
  #proposedAfter = -1

  /** @param run random bytes that differ in each run. */
  constructor(run: Uint8Array, runner: RaftRunner, stateMachine: StateMachine) {
    this.#run = Buffer.from(run).toString("base64url")
    this.#runner = runner
    this.#stateMachine = stateMachine
  }

  /** Returns a name for the next proposal. */
  name(entry?: LogEntry): string {
    const unique = `${this.#run}.${(this.#sequence += 1)}`
    return proposalName(unique, entry?.type === "level" ? entry : PLAIN)
  }

  /** Returns true if this run of this member proposed the entry with that name. */
  isOurs(id: string): boolean {
    return id.startsWith(this.#run)
  }

  /** True if this member has proposed an entry, and has applied none since. */
  get hasJustProposed(): boolean {
    return this.#proposedAfter === this.#runner.status.applied
  }

  propose(id: string, entry: LogEntry): void {
    this.#proposedAfter = this.#runner.status.applied
    const data = this.#stateMachine.sign(entry)
    this.#runner.input({ type: "propose", id, data })
    // Decodes the entry while the leader writes it down, so that applying it takes less time.
    this.#stateMachine.read({ data })
  }

  /** A cluster without work may not have noticed that its leader is gone. */
  check(): void {
    this.#runner.input({ type: "demand" })
  }
}

/**
 * The log of a fleet's login: one record in a store, which every entry changes by compare-and-set.
 * This file decides what happens when another process was faster, when a response is lost, and when
 * the store has forgotten something that this process knows.
 *
 * A lock with a time-out would not be safe: if its holder is stopped for longer than that, the
 * refresh token is sent twice. Here, no refresh lock ends just because time has passed.
 */

import { QuorateError } from "#base/errors"
import { pause, withTimeoutOrNull } from "#base/wait"
import type { ProposalEnd } from "#internal/core/raft/types"
import type { ApplyResult, ClusterState, EntryOf, LogEntry } from "#internal/core/refresh/types"
import { isRefusedWrite, nullIfWithheld, STORE_REFUSED, throwWriteError } from "../stores/errors.ts"
import type { StoreRecord } from "../stores/fleet-store.ts"
import {
  type SenderClaim,
  decodeFleetRecord,
  encodeFleetRecord,
  type FleetRecord,
} from "../wire/record.ts"
import type { StateMachine } from "#internal/member/state/state-machine"
import type { FleetLoginOptions } from "./types.ts"
import {
  withLoginTime,
  emptyRecord,
  isRecordAhead,
  reuseEqualParts,
  withTrimmedAuditLog,
  withSuspectedTokenUser,
} from "./compare-records.ts"
import { readStoreRunId, LOST_RECORD_RUN_ID_PREFIX } from "./store-run.ts"

interface RecordLogOptions extends Pick<
  FleetLoginOptions,
  "store" | "name" | "records" | "clock" | "claimant" | "runIds" | "server" | "lockOrder"
> {
  /** The spool from which this process would send now. See `SenderClaim`. */
  readonly spool: () => string | null
  readonly stateMachine: StateMachine
  /**
   * Resolves when a refresh lock can be used at once, because the request is prepared and there is
   * a slot to send it from.
   */
  readonly readyToSend: () => Promise<void>
}

export interface RecordLogHandlers {
  /**
   * Another process has changed the state. `ours` is true if the state has the refresh lock that
   * this run asked for.
   */
  followed(state: ClusterState, ours: boolean): void
  /** An entry of this process took effect, or was ignored. */
  applied(id: string, entry: LogEntry, verdict: ApplyResult): void
  ended(id: string, result: ProposalEnd): void
  /** The store answers. */
  reached(): void
  /** The store doesn't answer, rejects a write, or its record can't be read. */
  failed(error: unknown): void
  /** An entry wasn't written, although the store answers reads. */
  writeFailed(error: unknown): void
  /** The store had forgotten something, and this process has put it back. */
  putBack(): void
}

/** How long callers wait for other processes to put the login back, in ms. */
const PUT_BACK_MS = 500
/**
 * How long it may take to secure a refresh lock, in ms. After that, the refresh lock isn't used.
 */
const SECURE_MS = 5_000
const SECURE_TRIES = 3

export class RecordLog {
  readonly #options: RecordLogOptions
  readonly #handlers: RecordLogHandlers
  #record: FleetRecord
  /**
   * The revision of {@link #record} in the store. Null if the store has no record, undefined before
   * the first read.
   */
  #revision: string | null | undefined
  /** The last piece of work on the record. The next one waits for it. */
  #lastWork: Promise<unknown> = Promise.resolve()
  #reading: Promise<void> | null = null
  /** The proposal for the refresh lock that this process asked for last. */
  #proposedLock: string | null = null
  #closed = false
  /** True while it is unknown whether there is a login, because another process may know it. */
  isAskingOthers = false

  constructor(options: RecordLogOptions, handlers: RecordLogHandlers) {
    this.#options = options
    this.#handlers = handlers
    this.#record = emptyRecord(options.name)
    options.stateMachine.replaceState(this.#record.state)
  }

  get claim(): SenderClaim | null {
    return this.#record.claim
  }

  /** True if the store has answered at least once. */
  get isRead(): boolean {
    return this.#revision !== undefined
  }

  /** True if the store had forgotten the record's refresh lock, and perhaps a later one. */
  get isPutBack(): boolean {
    return this.#record.runId?.startsWith(LOST_RECORD_RUN_ID_PREFIX) === true
  }

  /** True if the store has no record of this login, and this process knows none either. */
  get isMissing(): boolean {
    return this.#revision === null
  }

  /**
   * Asks the other processes for a login that the store doesn't have. The store may have forgotten
   * it, while another process still knows it. Resolves when the login is back, or when no other
   * process seems to know it.
   */
  async askOthers(): Promise<void> {
    const { clock, store, name } = this.#options
    if (store.notify === undefined) return
    this.isAskingOthers = true
    const untilMs = clock.nowMs() + PUT_BACK_MS
    // A store that rejects the notice still shows that it has no login.
    const asked = nullIfWithheld(store.notify(name)).catch((error: unknown) =>
      this.#handlers.failed(error),
    )
    await withTimeoutOrNull(clock, PUT_BACK_MS, asked)
    while (this.isMissing && clock.nowMs() < untilMs) await pause(clock, 20)
    this.isAskingOthers = false
  }

  /**
   * Reads the record again. Calls at the same time share one read.
   *
   * @throws QuorateError `KEY_UNUSABLE`, or the store's error.
   */
  read(): Promise<void> {
    this.#reading ??= this.#afterLastWork(() => {
      this.#reading = null
      return this.#readStore()
    })
    return this.#reading
  }

  /** Takes a record that the store sent along with a notice. It may be late. */
  receiveRecord(record: StoreRecord): Promise<void> {
    return this.#afterLastWork(() => this.#readStore(record))
  }

  async propose(id: string, entry: LogEntry): Promise<void> {
    try {
      if (entry.type === "lock") {
        await this.#options.readyToSend()
        // Another process was faster. The planner knows that, and asks again if necessary.
        if (!this.canBeTaken(entry)) return this.#handlers.ended(id, "refused")
      }
      for (let isFresh = false, isOver = false; !isOver; isFresh = true) {
        // Only logins and refresh locks note the store's run ID (`store-run.ts`).
        let runId: string | null = null
        if (entry.type === "lock") runId = await this.#runIdWhenLockAllowed()
        if (entry.type === "login") runId = await this.#options.store.runId()
        const from = this.#record.runId
        isOver = await this.#afterLastWork(() => {
          // This process has put back what the store had forgotten, so it has to look at the
          // store's life again.
          if (entry.type === "lock" && this.#record.runId !== from) return Promise.resolve(false)
          return this.#commit(id, entry, runId, isFresh)
        })
      }
    } catch (error) {
      this.#handlers.failed(error)
      this.#handlers.ended(id, "unknown")
    }
  }

  /** Returns true if the refresh lock can still be taken, as far as this process knows. */
  canBeTaken({ epoch, generation, replaces }: EntryOf<"lock">): boolean {
    const { pair, lock } = this.#record.state
    const isCurrent = pair?.epoch === epoch && pair.generation === generation
    return isCurrent && (lock?.number ?? null) === replaces
  }

  /**
   * Makes sure that only this process sends, before the first byte leaves: the claim is in the
   * record, and a failover can't forget it.
   *
   * @returns why the request must not be sent, or null if it may be sent.
   */
  async secure(lock: number, attempt: number): Promise<string | null> {
    try {
      if (attempt > 1) await this.#runIdWhenLockAllowed()
      // `within` returns null if there was no time, and that must not look like a permission.
      const securing = this.#afterLastWork(async () => ({
        refusal: await this.#secure(lock, attempt),
      }))
      const secured = await withTimeoutOrNull(this.#options.clock, SECURE_MS, securing)
      return secured === null ? "store_unsecured" : secured.refusal
    } catch (error) {
      if (!isRefusedWrite(error)) return "store_unreachable"
      this.#handlers.failed(error)
      return STORE_REFUSED
    }
  }

  close(): void {
    this.#closed = true
  }

  #afterLastWork<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#lastWork.then(work)
    this.#lastWork = done.catch(() => {})
    return done
  }

  async #secure(lock: number, attempt: number): Promise<string | null> {
    const { store, name } = this.#options
    for (let tries = 0; tries < SECURE_TRIES; tries += 1) {
      if (!(await this.#isClaimed(lock, attempt))) return "claimed_elsewhere"
      if (typeof this.#revision !== "string") return "store_unsecured"
      if (await store.secure(name, this.#revision).catch(throwWriteError)) return null
      const before = this.#revision
      await this.#readStore()
      // No other process has changed the record, so the store itself can't keep it safely now.
      if (this.#revision === before) break
    }
    return "store_unsecured"
  }

  /**
   * The first attempt is claimed together with its refresh lock. Each later attempt is claimed
   * separately, after the outcome of the previous one is known.
   */
  async #isClaimed(lock: number, attempt: number): Promise<boolean> {
    const { run } = this.#options.claimant
    for (;;) {
      const { claim, state } = this.#record
      if (claim === null || claim.lock !== lock || state.lock?.number !== lock) return false
      if (claim.attempt === attempt && claim.run === run) return true
      // If the journal is here, it has shown that the claimed attempt is over, or wasn't sent.
      const { spool } = claim
      const isHere = spool === null ? claim.run === run : spool === this.#options.spool()
      if (!isHere && (claim.attempt !== attempt - 1 || isClaimOutcomeUnknown(claim, state)))
        return false
      const next = {
        ...this.#record,
        index: this.#record.index + 1,
        claim: this.#newClaim(lock, attempt),
      }
      if (await this.#swap(next, false)) continue
      await this.#readStore()
    }
  }

  #newClaim(lock: number, attempt: number): SenderClaim {
    const { claimant, server, spool } = this.#options
    return { ...claimant, spool: spool(), lock, attempt, atMs: server.nowMs() }
  }

  /** Waits until a refresh lock may be taken, and returns the store's life at that time. */
  async #runIdWhenLockAllowed(): Promise<string | null> {
    const { clock } = this.#options
    for (;;) {
      const { fromMs, runId } = await readStoreRunId(this.#options, this.#record.runId)
      if (fromMs <= clock.nowMs() || this.#closed) return runId
      await pause(clock, fromMs - clock.nowMs())
      await this.read()
    }
  }

  /**
   * @param isFresh the record was read after the entry was proposed.
   * @returns false if another process was faster, or this one knew too little. The caller tries
   *   again.
   */
  async #commit(
    id: string,
    entry: LogEntry,
    runId: string | null,
    isFresh: boolean,
  ): Promise<boolean> {
    const isLock = entry.type === "lock"
    if (isLock) this.#proposedLock = id
    if (!this.isRead) await this.#readStore()
    if (this.#closed) {
      this.#handlers.ended(id, "refused")
      return true
    }
    const before = this.#record
    const isLogin = entry.type === "login"
    const nowMs = Math.floor(this.#options.server.nowMs())
    // Locks are numbered by time, because a refresh lock that the store has forgotten must not have
    // a higher number than a later one.
    const index = Math.max(before.index + 1, isLock ? nowMs : 0)
    const preview = this.#options.stateMachine.preview(id, index, entry)
    const { text, verdict } = preview
    const state = isLogin
      ? withLoginTime(preview.state, nowMs)
      : withSuspectedTokenUser(preview.state, before.claim, this.#options.claimant)
    // This process may only know an old state, and another process may have gone on.
    if (verdict.type === "ignored" && !isFresh) return this.#readAgain()
    if (verdict.type === "ignored") return this.#reportApplied(id, entry, verdict)
    const claim = isLock ? this.#newClaim(index, 1) : before.claim
    const next = {
      index,
      runId: isLock || isLogin ? runId : before.runId,
      claim,
      state: withTrimmedAuditLog(state),
    }
    try {
      // Other processes are always notified when a refresh lock ends, and rarely when it starts.
      const tell = !isLock || this.#options.lockOrder.isContested
      if (await this.#swap(next, tell)) return this.#reportApplied(id, entry, verdict)
    } catch (error) {
      await this.#readStore()
      const isDone = this.#record.state.auditLog.lines.some((line) => line.text === text)
      if (isDone) return this.#reportApplied(id, entry, verdict)
      this.#handlers.writeFailed(error)
      this.#handlers.ended(id, "unknown")
      return true
    }
    return this.#readAgain()
  }

  async #readAgain(): Promise<false> {
    await this.#readStore()
    return false
  }

  #reportApplied(id: string, entry: LogEntry, verdict: ApplyResult): true {
    this.#handlers.reached()
    this.#handlers.applied(id, entry, verdict)
    this.#handlers.ended(id, "committed")
    return true
  }

  /** Writes the record, unless another process was faster. */
  async #swap(
    next: FleetRecord,
    tell: boolean,
    from: string | null = this.#revision ?? null,
  ): Promise<boolean> {
    const { store, name, records, stateMachine } = this.#options
    const bytes = records.seal(encodeFleetRecord(next), name)
    const revision = await store.swap(name, from, bytes, tell).catch(throwWriteError)
    if (revision === null) return false
    this.#revision = revision
    this.#record = next
    stateMachine.replaceState(next.state)
    return true
  }

  /** Reads the store's record, or puts back what the store has forgotten. */
  async #readStore(notice: StoreRecord | null = null): Promise<void> {
    const { store, name, stateMachine } = this.#options
    for (let isNotice = notice !== null; ; isNotice = false) {
      const stored = isNotice ? notice : await store.read(name)
      const revision = stored?.revision ?? null
      const known = this.#record
      if (revision === this.#revision && revision !== null) return this.#handlers.reached()
      const theirs = stored === null ? emptyRecord(name) : this.#open(stored.bytes)
      if (!isRecordAhead(known, theirs)) {
        const before = known.state
        const state = reuseEqualParts(before, theirs.state)
        this.#revision = revision
        this.#record = { ...theirs, state }
        stateMachine.replaceState(state)
        this.#handlers.reached()
        const ours = this.#proposedLock !== null && state.lock?.proposal === this.#proposedLock
        return this.#handlers.followed(state, ours)
      }
      // The notice is probably late, and the store has forgotten nothing.
      if (isNotice) continue
      const index = Math.max(known.index, theirs.index) + 1
      // A refresh lock may be lost with the missing record, although the store reports the same
      // life. So all processes wait as after a failover. If this refresh lock is in doubt, only the
      // user decides.
      const lost =
        stored === null || known.state.lock?.doubt != null
          ? `${LOST_RECORD_RUN_ID_PREFIX} ${this.#options.claimant.run}.${index}`
          : theirs.runId
      const runId = lost?.startsWith(LOST_RECORD_RUN_ID_PREFIX) === true ? lost : known.runId
      // The store's revision isn't noted, so that the next read repeats this write if it fails.
      if (await this.#swap({ ...known, index, runId }, true, revision)) {
        this.#handlers.putBack()
        return this.#handlers.reached()
      }
    }
  }

  #open(bytes: Uint8Array): FleetRecord {
    const { name, records } = this.#options
    let plain
    try {
      plain = records.open(bytes, name)
    } catch (error) {
      const message = "the key cannot decrypt the login's record in the store"
      throw new QuorateError("KEY_UNUSABLE", "store", message, {
        cause: error,
        hint:
          "use the key that the fleet logged in with; during a key " +
          "rotation, list the new key first, then the old one",
      })
    }
    try {
      return decodeFleetRecord(plain)
    } catch (error) {
      // The key proves that a process of the fleet wrote the record, so that process must have a
      // newer quorate.
      const message = "a newer quorate has written the login's record in the store"
      const hint = "Update quorate on this machine, then start this program again."
      throw new QuorateError("OUTDATED", "store", message, { cause: error, hint })
    }
  }
}

/** Returns true while the outcome of the newest attempt is unknown. */
export function isClaimOutcomeUnknown(claim: SenderClaim, { lock }: ClusterState): boolean {
  if (lock === null || lock.number !== claim.lock) return false
  if (lock.doubt === null) return true
  const { sends } = lock.doubt
  return sends !== "unknown" && sends < claim.attempt
}

/**
 * Sends the refresh request from the primary process itself, where no refresh worker process can be
 * started. The lock, the claim and the record are the same, but the response is lost if the primary
 * is killed before it comes. Makes no decisions about tokens: it sends once, keeps the response
 * encrypted for the member, and tells whether an attempt was made.
 *
 * A request has these steps: take the lock, connect, persist the claim, send the first byte,
 * receive the response, persist the record, release the lock. An attempt without a row has
 * therefore sent no byte, and a row `answered` survives whatever happens to the process afterwards.
 */

import { InvariantError } from "../../core/base/assert.ts"
import { tryOrNull } from "../../core/base/errors.ts"
import type { Exchange } from "../../core/oauth/types.ts"
import { isObsolete } from "../../core/refresh/attempts.ts"
import type { AttemptKey, Lineage, TokenKey, LockKey } from "../../core/refresh/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type {
  RefreshWorker,
  Journal,
  AttemptVerdict,
  RecordedAnswer,
  RefreshRequest,
  SendResult,
} from "../../core/ports/refresh-worker.ts"
import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import type { MachineLock } from "../../core/ports/machine-lock.ts"
import type {
  PreopenedConnection,
  PreopenConnection,
  SendExchange,
} from "../../core/ports/token-endpoint.ts"
import { encodeExchange } from "../../io/wire/exchange-bytes.ts"
import { decodeExchange } from "../../io/wire/exchange.ts"
import {
  agoMs,
  type AnsweredRequest,
  iterateResponses,
  currentMoment,
  decryptResponse,
  responseEncryptionContext,
  sendRequest,
} from "./send-request.ts"

export interface InlineRefreshWorkerOptions {
  readonly journal: Journal
  readonly lock: MachineLock
  readonly send: SendExchange
  readonly dial: PreopenConnection
  readonly crypto: Crypto
  readonly identity: Identity
  readonly clock: Clock
}

/** Sends from this process. */
export class InlineRefreshWorker implements RefreshWorker {
  readonly #options: InlineRefreshWorkerOptions
  #sending: AttemptKey | null = null
  #aborter = new AbortController()
  /** True if nothing more may be claimed for the current order. */
  #isWithdrawn = false
  /** The responses that the journal hasn't taken yet. */
  #unrecorded: readonly AnsweredRequest[] = []
  #ahead: PreopenedConnection | undefined

  constructor(options: InlineRefreshWorkerOptions) {
    this.#options = options
  }

  get kind(): RefreshWorker["kind"] {
    return "inline"
  }

  standBy(): void {}

  dial(url: string): void {
    this.#ahead?.close()
    this.#ahead = this.#options.dial(url)
  }

  async send(
    key: AttemptKey,
    request: RefreshRequest,
    received: (exchange: Exchange) => void = () => {},
  ): Promise<SendResult> {
    if (!this.#acquire()) return { type: "unsent", cause: "courier_busy" }
    this.#sending = key
    this.#aborter = new AbortController()
    this.#isWithdrawn = false
    try {
      return await this.#sendLocked(key, request, received)
    } catch {
      // The journal failed. When it can be read again, its row will show whether a byte was sent.
      return { type: "in-doubt", cause: "journal_failed" }
    } finally {
      this.#sending = null
      this.#options.lock.release()
    }
  }

  intend(parent: Lineage, proposal: string): void {
    this.#options.journal.intend(parent, proposal)
  }

  judge(key: AttemptKey, proposal: string): AttemptVerdict {
    const { journal, lock } = this.#options
    if (!this.#acquire()) return { type: "busy" }
    try {
      // A restored backup doesn't know what this machine has sent since. Without the note of the
      // intended attempt, a missing row proves nothing, so the attempt counts as sent.
      if (key.attempt === 1 && !journal.intends(key.parent, proposal)) journal.claim(key)
      // Void the row first. A refresh worker that wakes up late must find the void row before any
      // member concludes that the worker never sent.
      const fenced = journal.void(key)
      return { type: "judged", record: fenced ? { type: "none" } : journal.read(key) }
    } finally {
      lock.release()
    }
  }

  sends(token: TokenKey): number | null {
    const { journal, lock } = this.#options
    if (!this.#acquire()) return null
    try {
      return journal.sends(token)
    } finally {
      lock.release()
    }
  }

  fence(key: AttemptKey): void {
    const { journal } = this.#options
    this.#isWithdrawn = true
    // Only the journal reaches the refresh worker of an earlier run. This doesn't need the lock,
    // which that worker holds. A later attempt's row blocks the earlier ones.
    journal.void({ ...key, attempt: Math.max(key.attempt, journal.latest(key)) + 2 })
  }

  abortReplaced(current: TokenKey): void {
    if (this.#sending !== null && isObsolete(this.#sending, current, this.#isWithdrawn))
      this.#aborter.abort()
  }

  latest(refreshLock: LockKey): number {
    return this.#options.journal.latest(refreshLock)
  }

  sentAgoMs(refreshLock: LockKey): number | null {
    const { clock, journal } = this.#options
    const claimed = journal.claimedAt?.({ ...refreshLock, attempt: 1 }) ?? null
    return claimed === null ? null : agoMs(claimed, currentMoment(clock))
  }

  kept(isWanted: (key: AttemptKey) => boolean = () => true): readonly RecordedAnswer[] {
    const answers = this.#options.journal.answered().filter(({ key }) => isWanted(key))
    return answers.flatMap(({ key, sealed }) => {
      const exchange = this.#open(key, sealed)
      return exchange === null ? [] : [{ key, exchange }]
    })
  }

  forgetAnswer(key: AttemptKey): void {
    this.#options.journal.settle(key)
  }

  holdsResponse(): boolean {
    if (this.#sending !== null) return true
    this.#record()
    const [waiting] = this.#unrecorded
    // Waiting helps only if the journal is locked or its disk is full. A failed one throws here.
    if (waiting !== undefined) this.#options.journal.read(waiting.key)
    return waiting !== undefined
  }

  close(): void {
    this.#record()
    this.#ahead?.close()
    this.#options.journal.close()
    this.#options.lock.close()
  }

  /** Records the response that a worker process has passed on, and may not have recorded. */
  protected recordForWorker(key: AttemptKey, request: RefreshRequest, exchange: Exchange): void {
    const { crypto, identity } = this.#options
    const context = responseEncryptionContext(key, request.hidesResponse)
    const sealed = crypto.sealerTo(identity.encryptionKey, context)(encodeExchange(exchange))
    this.#keep({ type: "answered", key, exchange, record: (to) => to.answer(key, sealed) })
  }

  /**
   * Like a worker process, this one is busy until its responses are recorded. Otherwise a later
   * pair could be in the journal without its parent, and no later run would find it.
   */
  #acquire(): boolean {
    return !this.holdsResponse() && this.#options.lock.tryAcquire()
  }

  async #sendLocked(
    key: AttemptKey,
    request: RefreshRequest,
    received: (exchange: Exchange) => void,
  ): Promise<SendResult> {
    const { clock, crypto, identity, journal, send } = this.#options
    const ahead = this.#ahead
    this.#ahead = undefined
    const { encryptionKey } = identity
    const isWithdrawn = (): boolean => this.#isWithdrawn
    const aborter = this.#aborter
    const options = { aborter, clock, crypto, encryptionKey, isWithdrawn, journal, send }
    const sent = await sendRequest(options, { key, request, atMs: clock.uptimeMs() }, ahead)
    if (sent.type === "unsent") return sent
    for await (const answer of iterateResponses(sent)) {
      this.#keep(answer)
      if (sent.others !== undefined) received(sent.exchange)
    }
    return { type: "answered", exchange: sent.exchange }
  }

  #keep(answer: AnsweredRequest): void {
    this.#unrecorded = [...this.#unrecorded, answer]
    this.#record()
  }

  /** Never throws, because the log may still accept a pair that can't be written to the disk. */
  #record(): void {
    this.#unrecorded = this.#unrecorded.filter((sent) => {
      try {
        sent.record(this.#options.journal)
        return false
      } catch (error) {
        // A row that is gone can never take its response.
        return !(error instanceof InvariantError)
      }
    })
  }

  /**
   * Returns null for a row that this identity can't open. The row stays, and the others are read
   * anyway.
   */
  #open(key: AttemptKey, sealed: Uint8Array): Exchange | null {
    return tryOrNull(() => decodeExchange(decryptResponse(this.#options.identity, key, sealed)))
  }
}

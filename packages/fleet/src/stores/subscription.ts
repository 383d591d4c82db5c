/**
 * The one subscription of a process, shared by all watchers. Decides when to subscribe again, and
 * when to check a connection that was silent for a long time: when the fleet store is used, never
 * at rest.
 */

import type { RecordChangeListener, StoreRecord } from "./fleet-store.ts"
import { retryPauseMs } from "#base/random"
import { withDeadline } from "./retry.ts"

const FIRST_MS = 50
/**
 * The longest pause before subscribing again, in ms. After a restore, a process that has newer data
 * must be back before others refresh. See `member/store-run.ts`.
 */
const PAUSE_MAX_MS = 3_000
/**
 * Check the connection before relying on it if it was silent for this long, in ms. Routers between
 * a process and its store forget a silent connection after some minutes.
 */
const QUIET_MS = 60_000
const ANSWER_MS = 2_000
/**
 * If a connection lasted longer than this (ms), it worked, and the pauses begin with the shortest
 * one again.
 */
const STABLE_MS = 5_000

/** A connection that reports changes. */
export interface ChangeConnection {
  /** Resolves when the connection has broken. */
  readonly ended: Promise<void>
  /** Resolves when the store has answered on this connection. */
  check(): Promise<unknown>
  close(): void
}

export interface SubscriptionOptions {
  /** Resolves when every later change will be reported. */
  readonly listen: (tell: RecordChangeListener) => Promise<ChangeConnection>
  /**
   * True if the store may close idle connections. A new connection would wake the store, at its
   * owner's expense, so the next use subscribes again.
   */
  readonly maySleep?: true
}

interface Watcher {
  readonly changed: RecordChangeListener
  readonly readAgain: () => void
}

export class Subscription {
  readonly #options: SubscriptionOptions
  readonly #closed: AbortSignal
  readonly #watchers = new Set<Watcher>()
  #connection: ChangeConnection | null = null
  #lastHeardAtMs = 0
  /** When the fleet store was last used, or a change was last reported. */
  #lastUseAtMs = 0
  #lastAttemptAtMs = 0
  #failures = 0
  #isConnecting = false
  #isChecking = false
  #retry: NodeJS.Timeout | undefined

  constructor(options: SubscriptionOptions, closed: AbortSignal) {
    this.#options = options
    this.#closed = closed
    closed.addEventListener("abort", () => this.#end())
  }

  watch(changed: RecordChangeListener, readAgain: () => void): () => void {
    const watcher = { changed, readAgain }
    this.#watchers.add(watcher)
    void this.#begin()
    return () => {
      this.#watchers.delete(watcher)
      if (this.#watchers.size === 0) this.#end()
    }
  }

  /** Call this when the store has answered a call of this process. */
  storeAnswered(): void {
    if (this.#watchers.size === 0) return
    this.#lastUseAtMs = performance.now()
    if (this.#connection === null) {
      if (performance.now() - this.#lastAttemptAtMs > STABLE_MS) void this.#begin()
      return
    }
    if (this.#isChecking || performance.now() - this.#lastHeardAtMs < QUIET_MS) return
    void this.#check(this.#connection)
  }

  async #begin(): Promise<void> {
    clearTimeout(this.#retry)
    if (this.#connection !== null || this.#isConnecting || this.#closed.aborted) return
    this.#isConnecting = true
    this.#lastAttemptAtMs = performance.now()
    const line = await this.#options
      .listen((name, record) => this.#reportChange(name, record))
      .catch(() => null)
    this.#isConnecting = false
    if (this.#watchers.size === 0 || this.#closed.aborted) return line?.close()
    if (line === null) return this.#beginLater()
    this.#connection = line
    this.#lastHeardAtMs = performance.now()
    void line.ended.then(() => this.#connectionBroke(line))
    // Changes may have been missed, so all watchers read again.
    for (const { readAgain } of this.#watchers) readAgain()
  }

  #connectionBroke(line: ChangeConnection): void {
    if (this.#connection !== line) return
    this.#connection = null
    const soundMs = this.#lastAttemptAtMs + STABLE_MS
    if (performance.now() > soundMs) this.#failures = 0
    // Watchers read their records again when the connection starts. That doesn't count as use of
    // the store.
    const isAtRest = performance.now() > soundMs && this.#lastUseAtMs < soundMs
    if (!isAtRest || this.#options.maySleep !== true) this.#beginLater()
  }

  #beginLater(): void {
    const ms = retryPauseMs(Math.random, this.#failures, FIRST_MS, PAUSE_MAX_MS)
    this.#failures += 1
    clearTimeout(this.#retry)
    this.#retry = setTimeout(() => void this.#begin(), ms).unref()
  }

  #reportChange(name: string, record: StoreRecord | null): void {
    this.#lastHeardAtMs = this.#lastUseAtMs = performance.now()
    for (const { changed } of this.#watchers) changed(name, record)
  }

  async #check(line: ChangeConnection): Promise<void> {
    this.#isChecking = true
    try {
      await withDeadline(ANSWER_MS, this.#closed, line.check())
      this.#lastHeardAtMs = performance.now()
    } catch {
      line.close()
      this.#connectionBroke(line)
    }
    this.#isChecking = false
  }

  #end(): void {
    clearTimeout(this.#retry)
    const line = this.#connection
    this.#connection = null
    line?.close()
  }
}

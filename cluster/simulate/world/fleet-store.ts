/**
 * A store in memory that the processes of a fleet share, for simulations and for the tests of
 * embedders. Decides what is left after a fault. The caller decides when faults happen. It is
 * deterministic: it uses no clock and no random numbers.
 */

import { QuorateError } from "../../../src/core/base/errors.ts"
import type {
  RecordChangeListener,
  FleetStore,
  StoreRecord,
} from "../../../packages/fleet/src/stores/fleet-store.ts"

/** The kind of message between a process and the store: a request, a response or a notification. */
export type EngineLeg = "request" | "answer" | "notice"

export interface MemoryEngineOptions {
  /**
   * Delivers requests, responses and notifications. Call `arrive` to deliver one, now or later.
   * Call `fail` to break the connection of a request or a response. Notifications may also be lost,
   * duplicated or delayed.
   * @defaultValue immediate delivery
   */
  readonly carry?: ((leg: EngineLeg, arrive: () => void, fail: () => void) => void) | undefined
  /** False if a failover can lose any write. `secure` then returns false. @defaultValue true */
  readonly secures?: boolean | undefined
}

/** An in-memory fleet store, which outlives the processes that use it. */
export interface MemoryEngine {
  /** Opens a connection for another process. */
  open(): FleetStore
  /**
   * Breaks all connections and restarts the store. As in a failover, it loses its last `forgotten`
   * writes, except those that `secure` has made durable.
   */
  restart(forgotten?: number): void
  /**
   * Deletes a record even if it is durable, like a store that is low on memory. Without a name,
   * deletes all records.
   */
  evict(name?: string): void
  /**
   * Sets whether the store is reachable. While it isn't, all calls fail and no notifications are
   * sent.
   */
  reach(isReachable: boolean): void
  /** The number of writes so far. */
  readonly writes: number
  /** The number of requests that have arrived so far. */
  readonly requests: number
}

interface Written {
  readonly name: string
  readonly before: StoreRecord | undefined
}

/** The subscription of one connection. */
interface Watcher {
  readonly changed: RecordChangeListener
  readonly again: () => void
}

/** Returns an empty store. */
export function memoryEngine(options: MemoryEngineOptions = {}): MemoryEngine {
  return new Store(options)
}

class Store implements MemoryEngine {
  writes = 0
  requests = 0
  readonly #records = new Map<string, StoreRecord>()
  /** The writes that a failover can still undo, oldest first. */
  #unsecured: Written[] = []
  readonly #watchers = new Set<Watcher>()
  readonly #carry: NonNullable<MemoryEngineOptions["carry"]>
  readonly #secures: boolean
  #runId = 1
  #isReachable = true

  constructor({ carry = (_, arrive) => arrive(), secures = true }: MemoryEngineOptions) {
    this.#carry = carry
    this.#secures = secures
  }

  open(): FleetStore {
    const own = new Set<Watcher>()
    let isClosed = false
    const ask = async <T>(work: () => T): Promise<T> => {
      if (isClosed) throw new QuorateError("CLOSED", "usage", "the engine is closed")
      return this.#ask(work)
    }
    return {
      read: (name) => ask(() => copyOf(this.#records.get(name))),
      swap: (name, from, bytes, tell) => {
        const copy = bytes.slice()
        return ask(() => this.#swap(name, from, copy, tell))
      },
      notify: (name) =>
        ask(() => {
          for (const watcher of this.#watchers)
            this.#notify(watcher, () => watcher.changed(name, null))
        }),
      secure: (name, revision) => ask(() => this.#secure(name, revision)),
      runId: () => ask(() => String(this.#runId)),
      signs: (noted) =>
        ask(() => {
          const run = String(this.#runId)
          return { run, text: run, isNew: noted !== run }
        }),
      watch: (changed, again) => {
        const watcher = { changed, again }
        own.add(watcher)
        this.#watchers.add(watcher)
        return () => {
          own.delete(watcher)
          this.#watchers.delete(watcher)
        }
      },
      close: () => {
        isClosed = true
        for (const watcher of own) this.#watchers.delete(watcher)
        return Promise.resolve()
      },
    }
  }

  restart(forgotten = 0): void {
    this.#runId += 1
    for (let at = 0; at < forgotten; at += 1) {
      const last = this.#unsecured.pop()
      if (last === undefined) break
      if (last.before === undefined) this.#records.delete(last.name)
      else this.#records.set(last.name, last.before)
    }
    // A restarted store has all its records on the disk, so it can't forget them any more.
    this.#unsecured = []
    if (this.#isReachable) this.#tellAgain()
  }

  evict(name?: string): void {
    if (name === undefined) this.#records.clear()
    else this.#records.delete(name)
    this.#unsecured = this.#unsecured.filter((one) => name !== undefined && one.name !== name)
  }

  reach(isReachable: boolean): void {
    if (isReachable && !this.#isReachable) this.#tellAgain()
    this.#isReachable = isReachable
  }

  #tellAgain(): void {
    for (const watcher of this.#watchers) this.#notify(watcher, () => watcher.again())
  }

  #notify(watcher: Watcher, tell: () => void): void {
    const arrive = (): void => {
      if (this.#watchers.has(watcher)) tell()
    }
    this.#carry("notice", arrive, () => undefined)
  }

  #ask<T>(work: () => T): Promise<T> {
    const runId = this.#runId
    return new Promise((resolve, reject) => {
      const fail = (): void =>
        reject(new QuorateError("TIMEOUT", "retryable", "the engine in memory gives no answer"))
      const isThere = (): boolean => this.#isReachable && this.#runId === runId
      const arrive = (): void => {
        if (!isThere()) return fail()
        this.requests += 1
        const answer = work()
        this.#carry("answer", () => (isThere() ? resolve(answer) : fail()), fail)
      }
      this.#carry("request", arrive, fail)
    })
  }

  #swap(name: string, from: string | null, bytes: Uint8Array, tell: boolean): string | null {
    const before = this.#records.get(name)
    if ((before?.revision ?? null) !== from) return null
    this.writes += 1
    const revision = String(this.writes)
    this.#records.set(name, { revision, bytes })
    this.#unsecured.push({ name, before })
    if (tell) {
      for (const watcher of this.#watchers)
        this.#notify(watcher, () => watcher.changed(name, { revision, bytes: bytes.slice() }))
    }
    return revision
  }

  #secure(name: string, revision: string): boolean {
    if (!this.#secures || this.#records.get(name)?.revision !== revision) return false
    this.#unsecured = []
    return true
  }
}

function copyOf(record: StoreRecord | undefined): StoreRecord | null {
  return record === undefined ? null : { ...record, bytes: record.bytes.slice() }
}

/**
 * The places from which a process sends refreshes for a fleet. A place is a directory in the
 * `spool`, with a courier that outlives the process. Without a spool, places exist only in memory.
 * Decides which directory a process uses, and when it takes over the directory of a process that
 * has ended.
 */

import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { DetachedCourier } from "../member/courier/detached.ts"
import { InlineCourier } from "../member/courier/inline.ts"
import { nodeCrypto } from "../io/crypto/node-crypto.ts"
import { connectEarly } from "../io/oauth/early-connection.ts"
import { sendExchange } from "../io/oauth/exchange.ts"
import { systemClock } from "../io/machine/clock.ts"
import { closeToGroup } from "../io/files/close-to-group.ts"
import { createKeyFile, readKeyFile } from "../io/machine/keys/key-file.ts"
import { machineLock } from "../io/machine/lock.ts"
import { openProfileDirectory } from "../io/machine/profile.ts"
import { loginIn } from "./member/claimed-courier.ts"
import { NO_ATTEMPT, type Place, createPlaces, type Places } from "./member/sending-places.ts"
import type { Identity } from "../core/ports/crypto.ts"
import type { Log } from "../core/ports/log.ts"
import type { MachineLock } from "../core/ports/machine-lock.ts"
import { memoryJournal, sqliteJournal } from "../io/storage/sqlite-journal.ts"

/** One process sends this many requests at once, at most. */
const SENDING_MAX = 8
/**
 * The processes that share a spool run this many couriers together, at most. Each takes about 15
 * MB.
 */
const COURIERS_MAX = 16
/** Keep a place and its courier this long for the next refresh, in ms. */
const KEEP_MS = 2_000
/** How often to check a courier that has outlived its process, in ms. */
const BUSY_CHECK_MS = 250

export interface SpoolPlaces extends Places {
  /**
   * Takes over the places of ended processes, one after the other, and hands in the answers in
   * them.
   */
  takeOverLeft(): Promise<void>
  /** Releases everything. A courier that waits for its answer goes on. */
  close(): void
}

interface SpoolOptions {
  /** Null if nothing is written to the disk. Then an answer is lost with its process. */
  readonly path: string | null
  readonly identity: Identity
  readonly log: Log | null
  /**
   * Called with the name of a login whose answer a killed process has left. Resolves when the
   * answer was handed in.
   */
  readonly handIn: (login: string) => Promise<void>
}

export function placesIn(options: SpoolOptions): SpoolPlaces {
  const { identity, path } = options
  return path === null ? inMemory(identity) : new Spool({ ...options, path }).places
}

const PARTS = { send: sendExchange, dial: connectEarly, crypto: nodeCrypto, clock: systemClock }
/** The journal is in memory, so no other process can use it. */
const NO_LOCK: MachineLock = { tryAcquire: () => true, release: () => {}, close: () => {} }

function inMemory(identity: Identity): SpoolPlaces {
  const journal = memoryJournal()
  const open = (): Place => {
    const courier = new InlineCourier({ ...PARTS, identity, journal, lock: NO_LOCK })
    return { courier, spool: null }
  }
  const places = createPlaces({ kind: "inline", most: SENDING_MAX, open, takeOver: () => null })
  return Object.assign(places, { close: () => {}, takeOverLeft: () => Promise.resolve() })
}

class Spool {
  readonly places: SpoolPlaces
  readonly #path: string
  readonly #options: SpoolOptions
  /** The locks of this process's places. */
  readonly #locks = new Map<Place, MachineLock>()
  /** Each promise settles when a place that was taken over is empty. By the name of the place. */
  readonly #emptying = new Map<string, Promise<void>>()
  #isClosed = false
  /** The names of places, by directory. A directory keeps its name. Null if it can't be read. */
  readonly #names = new Map<string, string | null>()

  constructor(options: SpoolOptions & { readonly path: string }) {
    // The spool itself may be a mount that belongs to the system, so only its directories are
    // closed to other users.
    this.#path = options.path
    this.#options = options
    const places = createPlaces({
      kind: "process",
      most: SENDING_MAX,
      open: () => this.#open(),
      takeOver: (name) => this.#adopt(name),
      later: (again) => void setTimeout(again, BUSY_CHECK_MS).unref(),
      unused: (place) => this.#releaseSoon(place),
    })
    this.places = Object.assign(places, {
      close: () => this.#close(),
      takeOverLeft: () => this.#takeOverLeft(),
    })
  }

  /**
   * Opens a free place. A place that holds an answer is left to the login that the answer belongs
   * to.
   *
   * @returns null if this machine already runs enough couriers.
   */
  #open(): Place | null {
    for (let at = 0, couriers = 0; couriers < COURIERS_MAX; at += 1) {
      const directory = String(at)
      if (this.#nameOf(directory) === null && this.#names.has(directory)) continue
      const place = this.#take(directory)
      const isIdle = place !== null && place.courier.sends(NO_ATTEMPT) !== null
      if (place !== null && isIdle && isEmpty(place)) return place
      if (place !== null) this.#release(place)
      if (!isIdle) couriers += 1
    }
    return null
  }

  /** Other processes of this machine may be waiting for the place. */
  #releaseSoon(place: Place): void {
    setTimeout(() => {
      if (this.#locks.has(place) && isEmpty(place)) this.#drop(place)
    }, KEEP_MS).unref()
  }

  #drop(place: Place): void {
    if (this.places.drop(place)) this.#release(place)
  }

  #release(place: Place): void {
    place.courier.close()
    this.#locks.get(place)?.close()
    this.#locks.delete(place)
  }

  #adopt(name: string): Place | null {
    const directory = this.#directories().find((each) => this.#nameOf(each) === name)
    if (directory === undefined) return null
    const place = this.#take(directory)
    if (place === null) return null
    // This must not start before the caller knows the place.
    const emptied = Promise.resolve()
      .then(() => this.#empty(place))
      .catch((error: unknown) => this.#passOver(directory, error))
      .finally(() => this.#emptying.delete(name))
    this.#emptying.set(name, emptied)
    return place
  }

  async #takeOverLeft(): Promise<void> {
    for (const directory of this.#directories()) {
      const name = this.#nameOf(directory)
      if (this.#isClosed) return
      // Skip directories that can't be read, and those that another process uses.
      if (name !== null && this.#has(directory, name)) await this.#emptying.get(name)
    }
  }

  #has(directory: string, name: string): boolean {
    try {
      return this.places.has(name)
    } catch (error) {
      this.#passOver(directory, error)
      return false
    }
  }

  /**
   * Hands in the answers in a place that was taken over. Then gives the place up, so that other
   * processes can read its journal.
   *
   * An example of what would go wrong if this process kept the place: this process takes it over
   * because of one login. Another process waits for the answer to a second login, which is in the
   * same place. This process has no reason to look for that answer.
   */
  async #empty(place: Place): Promise<void> {
    // The courier of this place may still be waiting for the answer.
    while (place.courier.sends(NO_ATTEMPT) === null) {
      await pause(BUSY_CHECK_MS, undefined, { ref: false })
      if (this.#isClosed) return
    }
    const logins = new Set(place.courier.kept().map(({ key }) => loginIn(key)))
    await Promise.all([...logins].map((login) => this.#options.handIn(login)))
    this.#releaseSoon(place)
  }

  /**
   * The directories of places have numbers as names. A volume may contain other directories too.
   */
  #directories(): readonly string[] {
    const names = existsSync(this.#path) ? readdirSync(this.#path) : []
    return names.filter((name) => /^\d+$/.test(name))
  }

  /**
   * Returns the name of the place in a directory, or null if it has no name yet or can't be read.
   */
  #nameOf(directory: string): string | null {
    const cached = this.#names.get(directory)
    const path = join(this.#path, directory)
    if (cached !== undefined || !existsSync(path)) return cached ?? null
    try {
      closeToGroup(path)
      const name = readKeyFile(nameFile(path))
      if (name !== null) this.#names.set(directory, base64Url(name))
    } catch (error) {
      this.#names.set(directory, null)
      this.#passOver(directory, error)
    }
    return this.#names.get(directory) ?? null
  }

  #passOver(directory: string, error: unknown): void {
    this.#options.log?.info("a directory of the spool is passed over", { directory, error })
  }

  /** Returns null if another process uses the directory. */
  #take(name: string): Place | null {
    const directory = openProfileDirectory(join(this.#path, name))
    const lock = machineLock(directory.hostLock)
    if (!lock.tryAcquire()) {
      lock.close()
      return null
    }
    const file = nameFile(directory.path)
    const spool = base64Url(readKeyFile(file) ?? createKeyFile(file))
    const courier = new DetachedCourier({
      ...PARTS,
      files: {
        journal: directory.courierDb,
        lock: directory.courierLock,
        hostLock: directory.hostLock,
      },
      // A courier doesn't have the fleet's key, so it can't write to the store. The next process
      // does that.
      committer: [],
      identity: this.#options.identity,
      journal: sqliteJournal(directory.courierDb),
      lock: machineLock(directory.courierLock),
      log: this.#options.log,
    })
    const place = { courier, spool }
    this.#locks.set(place, lock)
    return place
  }

  #close(): void {
    this.#isClosed = true
    for (const place of this.#locks.keys()) this.#release(place)
  }
}

function isEmpty({ courier }: Place): boolean {
  return courier.kept().length === 0
}

function nameFile(directory: string): string {
  return join(directory, "name")
}

function base64Url(name: Uint8Array): string {
  return Buffer.from(name).toString("base64url")
}

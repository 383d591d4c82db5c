/**
 * A member's disk in memory, for simulations and for the tests of programs that embed quorate. It
 * decides what survives which fault. The caller decides when faults happen. It is deterministic: it
 * uses no clock, no random numbers and no real disk.
 *
 * Every operation is on the disk when it returns, unless a fault says otherwise.
 */

import { QuorateError } from "../../../src/core/base/errors.ts"
import type { Journal } from "../../../src/core/ports/refresh-worker.ts"
import type { Storage } from "../../../src/core/ports/storage.ts"
import {
  copied,
  type DiskImage,
  type DiskOperation,
  type DiskPort,
  EMPTY,
  type File,
  framesOf,
  type Handle,
  perform,
  recovered,
} from "./disk.ts"
import { memoryJournalOn } from "./journal.ts"

/** A fault in one operation of a {@link MemoryDisk}. */
export type DiskFault =
  /**
   * The operation fails with EIO. `written` says whether the bytes were written anyway, which a
   * member can't know after a failed fsync.
   */
  | { readonly type: "io-error"; readonly written: boolean }
  /** The operation fails. Nothing is written, and the handle stays usable. */
  | { readonly type: "disk-full" }
  /** Another process has locked the file. Nothing is written, and the handle stays usable. */
  | { readonly type: "locked" }
  /**
   * The process crashes: after the operation if `written` is true, otherwise before it. Throws
   * {@link SimulatedCrash}.
   */
  | { readonly type: "crash"; readonly written: boolean }
  /**
   * The process crashes during the write. `share`, from 0 to 1, is the part that reaches the disk.
   */
  | { readonly type: "torn"; readonly share: number }
  /**
   * The process crashes between write and sync. The next process can read the bytes, but they are
   * lost if the machine crashes before that process has synced anything.
   */
  | { readonly type: "unsynced" }

/**
 * Thrown at the point where the process crashes. The simulator catches it, discards the member and
 * reopens the disk.
 */
export class SimulatedCrash extends Error {
  override readonly name: string = "SimulatedCrash"
}

/** A disk that outlives the processes that use it. */
export interface MemoryDisk {
  /**
   * Opens the storage as the primary process. Any storage that was opened earlier stops working.
   */
  openStorage(): Storage
  /** Opens the refresh worker's journal. Several handles can be open at once. */
  openJournal(): Journal
  /** Returns how many writes have been started, in the storage and the journal together. */
  operations(): number
  /**
   * Schedules `fault` for the `nth` write from now, where 1 is the next. Several faults can be
   * scheduled.
   */
  plan(nth: number, fault: DiskFault): void
  /** Cancels all scheduled faults. */
  unplan(): void
  /** Sets whether the disk is full. While it is, every write fails with an error. */
  fill(full: boolean): void
  /**
   * Crashes the machine, which loses only unsynced data. Every open storage and journal then throws
   * {@link SimulatedCrash}.
   */
  crash(): void
  /** The data that a process reads, synced or not. It isn't a copy, so don't modify it. */
  readonly content: DiskImage
  /**
   * Returns the data that would survive a crash of the machine. It isn't a copy, so don't modify
   * it.
   */
  durable(): DiskImage
  /** Returns a copy of the durable data, like a backup. */
  image(): DiskImage
  /** Restores an older image, as from a backup. Open handles stop working, as in a crash. */
  restore(image: DiskImage): void
}

/** Returns an empty disk. */
export function memoryDisk(): MemoryDisk {
  return new Disk()
}

/** Returns a storage on a new disk, or opens the one on `disk` as its next primary process. */
export function memoryStorage(disk: MemoryDisk = memoryDisk()): Storage {
  return disk.openStorage()
}

/** Returns a journal on a new disk, or on `disk`. */
export function memoryJournal(disk: MemoryDisk = memoryDisk()): Journal {
  return disk.openJournal()
}

class Disk implements MemoryDisk, DiskPort {
  content: DiskImage = EMPTY
  #synced: DiskImage = EMPTY
  readonly #plans = new Map<number, DiskFault>()
  /** What a torn commit left after the last whole commit of each file. */
  readonly #tails = new Map<File, Uint8Array>()
  #life = 0
  #operations = 0
  #fence = 0
  #full = false

  openStorage(): Storage {
    this.#recover("storage")
    // Opening the state writes a new fence. This also syncs what an earlier process left unsynced.
    this.#sync("storage")
    this.#fence += 1
    const own = this.#fence
    const handle: Handle = { file: "storage", life: this.#life, failure: null }
    return storageOn(this, handle, () => this.#fence === own)
  }

  openJournal(): Journal {
    this.#recover("journal")
    return memoryJournalOn(this, { file: "journal", life: this.#life, failure: null })
  }

  operations(): number {
    return this.#operations
  }

  plan(nth: number, fault: DiskFault): void {
    this.#plans.set(this.#operations + nth, fault)
  }

  unplan(): void {
    this.#plans.clear()
  }

  fill(full: boolean): void {
    this.#full = full
  }

  crash(): void {
    this.#life += 1
    this.content = this.#synced
  }

  durable(): DiskImage {
    return this.#synced
  }

  image(): DiskImage {
    return structuredClone(this.#synced)
  }

  restore(image: DiskImage): void {
    this.#life += 1
    this.#tails.clear()
    this.content = this.#synced = structuredClone(image)
  }

  check(handle: Handle): void {
    if (handle.life !== this.#life) throw new SimulatedCrash("the machine died")
    if (handle.failure !== null) throw handle.failure
  }

  sync(handle: Handle): void {
    this.check(handle)
    this.#sync(handle.file)
  }

  operate(handle: Handle, operation: DiskOperation): void {
    this.check(handle)
    // Checked before the fault happens, because a rejected write isn't an operation of the disk.
    const next = perform(this.content, operation)
    this.#operations += 1
    const fault: DiskFault | undefined = this.#full
      ? { type: "disk-full" }
      : this.#plans.get(this.#operations)
    this.#plans.delete(this.#operations)
    if (fault === undefined || ("written" in fault && fault.written)) {
      this.content = next
      this.#sync(handle.file)
    }
    if (fault === undefined) return
    if (fault.type === "unsynced") this.content = next
    if (fault.type === "torn") {
      const frames = framesOf(operation)
      this.#tails.set(handle.file, frames.slice(0, Math.floor(frames.length * fault.share)))
    }
    const failure = failureOf(fault)
    if (fault.type === "locked") throw failure
    if (fault.type !== "disk-full") handle.failure = failure
    if (failure instanceof QuorateError) handle.failed?.(failure)
    throw failure
  }

  /**
   * Syncs everything that was written to the file so far, over whatever a torn commit left there.
   */
  #sync(file: File): void {
    this.#tails.delete(file)
    const { persisted, level, blobs, attempts, intents } = this.content
    this.#synced =
      file === "storage"
        ? { ...this.#synced, persisted, level, blobs }
        : { ...this.#synced, attempts, intents }
  }

  #recover(file: File): void {
    const tail = this.#tails.get(file)
    this.#tails.delete(file)
    const operation = tail === undefined ? null : recovered(tail)
    if (operation === null) return
    this.content = perform(this.content, operation)
    this.#sync(file)
  }
}

function failureOf(fault: DiskFault): Error {
  switch (fault.type) {
    case "crash":
    case "torn":
    case "unsynced":
      return new SimulatedCrash("the process died")
    case "io-error":
      return unusable("met an input/output error of the disk")
    case "locked":
      return unusable("is locked by another process")
    case "disk-full":
      return new QuorateError("STORE_FULL", "store", "the disk in memory is full")
    default:
      return fault satisfies never
  }
}

function unusable(what: string): QuorateError {
  return new QuorateError("STORE_UNUSABLE", "store", `the disk in memory ${what}`)
}

function storageOn(disk: DiskPort, handle: Handle, isNewest: () => boolean): Storage {
  const operate = (operation: DiskOperation): void => {
    disk.check(handle)
    if (!isNewest()) {
      const fenced = new QuorateError("STORE_FENCED", "store", "a newer host took the disk over")
      handle.failure = fenced
      handle.failed?.(fenced)
      throw fenced
    }
    disk.operate(handle, operation)
  }
  return {
    load: () => {
      disk.check(handle)
      return copied(disk.content.persisted)
    },
    bootstrap: (persisted) => operate({ type: "bootstrap", persisted }),
    commit: (write) => operate({ type: "commit", write }),
    replace: (persisted, admission) => operate({ type: "replace", persisted, admission }),
    readBlob: (name) => {
      disk.check(handle)
      return disk.content.blobs.get(name)?.slice() ?? null
    },
    writeBlob: (name, bytes) => operate({ type: "blob", name, bytes }),
    onFailure: (listener) => void (handle.failed = listener),
    close: () => {
      handle.failure ??= new QuorateError("CLOSED", "usage", "the storage is closed")
    },
  }
}

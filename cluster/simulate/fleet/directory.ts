/**
 * One directory of a simulated spool: its journal, and a refresh worker that outlives the process
 * that uses the directory.
 */

import type { Clock } from "../../../src/core/ports/clock.ts"
import type { RefreshWorker } from "../../../src/core/ports/refresh-worker.ts"
import type { Crypto, Identity } from "../../../src/core/ports/crypto.ts"
import { NO_ATTEMPT, type WorkerSlot } from "../../../packages/fleet/src/member/worker-slots.ts"
import { SimulatedRefreshWorker } from "../world/refresh-worker.ts"
import type { RequestWorld } from "../world/request.ts"
import { type MemoryDisk, memoryDisk } from "../world/storage.ts"

type DirectoryWorld = RequestWorld<Directory> & { wallMs(): number }

/** The process that uses a directory. */
interface User {
  readonly network: string
  crash(): void
}

export interface DirectoryOptions {
  readonly name: string
  readonly crypto: Crypto
  readonly identity: Identity
  /** False if everything in the directory ends with the process, as in memory. */
  readonly isKept: boolean
}

/** What a process needs to open the directory. */
export interface Opener {
  readonly process: User
  readonly clock: Clock
  readonly life: object
}

export class Directory {
  readonly name: string
  readonly #world: DirectoryWorld
  readonly #options: DirectoryOptions
  readonly #worker: SimulatedRefreshWorker<Directory>
  #disk: MemoryDisk = memoryDisk()
  #opener: Opener | null = null

  constructor(world: DirectoryWorld, options: DirectoryOptions) {
    this.name = options.name
    this.#world = world
    this.#options = options
    this.#worker = new SimulatedRefreshWorker<Directory>(world, {
      ...options,
      member: this,
      courierSurvives: options.isKept,
      place: () => this.#opener?.process.network ?? "",
      journal: () => this.#disk.openJournal(),
      lives: (life) => this.#opener?.life === life,
      whenAwake: (work) => work(),
      dying: (work) => work(),
    })
  }

  get running(): boolean {
    return this.#opener !== null
  }

  get carrying(): boolean {
    return this.#worker.carrying
  }

  wallMs(): number {
    return this.#world.wallMs()
  }

  crash(): void {
    this.#opener?.process.crash()
  }

  isOf(process: User): boolean {
    return this.#opener?.process === process
  }

  /** Returns null if another process uses the directory. */
  open(opener: Opener): WorkerSlot | null {
    if (this.#opener !== null) return null
    this.#opener = opener
    const worker = this.#worker.of(opener.clock, opener.life)
    return { worker, spool: this.#options.isKept ? this.name : null }
  }

  /**
   * The same as {@link Directory.open}, for a process that looks for a slot of its own. Also
   * returns null if a response is left in the directory, or will still arrive.
   */
  openEmpty(opener: Opener): WorkerSlot | null {
    const slot = this.open(opener)
    if (slot === null || isEmpty(slot.worker)) return slot
    this.letGo()
    return null
  }

  letGo(): void {
    this.#opener = null
    if (this.#options.isKept) return
    this.#worker.end(false)
    this.#disk = memoryDisk()
  }

  /** Ends the refresh worker too. */
  end(): void {
    this.#worker.end(false)
  }
}

export function isEmpty(worker: RefreshWorker): boolean {
  return worker.sends(NO_ATTEMPT) !== null && worker.kept().length === 0
}

/** Runs sequences on threads of their own, because `system/install.ts` replaces parts of Node. */

import { once } from "node:events"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Worker } from "node:worker_threads"

import type { Lived, Sequence } from "./sequences.ts"

export interface Order {
  readonly words: Sequence
  readonly isTraced: boolean
}

/** A sequence syncs its files hundreds of times, which costs nothing in memory. */
const MEMORY = "/dev/shm"

export class Threads implements AsyncDisposable {
  readonly #scratch = mkdtempSync(join(existsSync(MEMORY) ? MEMORY : tmpdir(), "quorate-lives-"))
  readonly #workers: readonly Worker[]
  /** Each worker's last order. */
  readonly #queues: Promise<unknown>[] = []
  #orders = 0

  constructor(count: number) {
    // The product takes none of the user's settings from the environment.
    const options = { workerData: this.#scratch, env: {}, execArgv: [] }
    const file = new URL("worker.ts", import.meta.url)
    this.#workers = Array.from({ length: count }, () => new Worker(file, options))
  }

  /** @throws Error if a thread has failed. */
  live(words: Sequence, isTraced = false): Promise<Lived> {
    const at = this.#orders++ % this.#workers.length
    const worker = this.#workers[at] as Worker
    const lived = Promise.resolve(this.#queues[at]).then(async () => {
      worker.postMessage({ words, isTraced } satisfies Order)
      const [result] = (await once(worker, "message")) as [Lived]
      return result
    })
    this.#queues[at] = lived
    return lived
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.terminate()))
    rmSync(this.#scratch, { recursive: true, force: true })
  }
}

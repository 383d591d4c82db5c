/**
 * A simulated process. It owns the timers and files that its code opens, so that a kill ends
 * exactly those. All processes share one thread, and the virtual time of their surroundings.
 */

import { AsyncLocalStorage } from "node:async_hooks"

import type { Random } from "../../../../src/core/base/random.ts"
import type { ObjectVersion } from "../../../../src/core/ports/witness-storage.ts"
import type { MemberId } from "../../../../src/core/refresh/types.ts"
import type { InvitationNodeOptions } from "../../../../src/io/network/invitation-node.ts"
import type { Scheduler } from "../../world/clock.ts"
import type { SimulatedNetwork } from "../../world/network.ts"
import type { ServerAnswer } from "../../world/server.ts"

export interface Machine {
  readonly host: string
  readonly home: string
  isOnline: boolean
  /** Called when the network is back. */
  readonly reconnected: Set<() => void>
}

export interface Listener {
  readonly process: SimulatedProcess
  readonly visit: InvitationNodeOptions["visit"]
}

/** What the stand-ins need of `../surroundings.ts`. */
export interface Outside {
  readonly scheduler: Scheduler
  readonly wallMs: number
  readonly random: Random
  readonly randomBytes: (size: number) => Buffer
  readonly provider: {
    readonly api: typeof fetch
    respond(url: string, form?: URLSearchParams): Promise<ServerAnswer>
  }
  readonly network: SimulatedNetwork
  readonly machines: readonly Machine[]
  readonly invitations: Map<string, Listener | null>
  readonly objects: ReadonlyMap<string, ObjectVersion>
  readonly storageCallMs: number
  swap(name: string, from: string | null, bytes: Uint8Array): string | null
  canConnect(one: Machine, other: Machine): boolean
  house(id: MemberId, machine: Machine): void
  waitFor(work: Promise<unknown>): void
  crashed(error: unknown): void
}

const running = new AsyncLocalStorage<SimulatedProcess>()

export class SimulatedProcess {
  readonly machine: Machine
  readonly around: Outside
  /** What the system releases when the process ends. */
  readonly resources: Set<() => void> = new Set()
  /** Its refresh requests whose response isn't saved yet. */
  openRefreshes = 0
  readonly #ended = Promise.withResolvers<void>()
  #isAlive = true
  #isDying = false

  constructor(machine: Machine, around: Outside) {
    this.machine = machine
    this.around = around
  }

  /** Undefined while a module is loaded, and in the story's own code. */
  static get running(): SimulatedProcess | undefined {
    return running.getStore()
  }

  /** @throws Error if no simulated process runs the calling code. */
  static get current(): SimulatedProcess {
    const process = running.getStore()
    if (process === undefined) throw new Error("this code runs in no simulated process")
    return process
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  get ended(): Promise<void> {
    return this.#ended.promise
  }

  run<T>(work: () => T): T {
    return running.run(this, work)
  }

  /** @returns a function that cancels the timer. */
  after(ms: number, fire: () => void): () => void {
    const { scheduler } = this.around
    return scheduler.schedule(scheduler.nowMs + ms, () => this.#isAlive && this.run(fire))
  }

  /** Never resolves if the process is killed meanwhile. */
  pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.after(ms, resolve))
  }

  /**
   * A refresh worker would outlive the process and save its response. Here the process sends by
   * itself, so the kill waits for that.
   */
  kill(): void {
    if (!this.#isAlive) return
    if (this.openRefreshes > 0) {
      if (!this.#isDying) this.after(1, () => ((this.#isDying = false), this.kill()))
      this.#isDying = true
      return
    }
    this.#isAlive = false
    for (const release of this.resources) release()
    this.#ended.resolve()
  }
}

/** A map of which each process sees its own entries. */
export class ProcessMap<K, V> implements Pick<Map<K, V>, "delete" | "get"> {
  readonly #maps = new WeakMap<SimulatedProcess, Map<K, V>>()

  get(key: K): V | undefined {
    return this.#maps.get(SimulatedProcess.current)?.get(key)
  }

  set(key: K, value: V): void {
    const { current } = SimulatedProcess
    this.#maps.set(current, (this.#maps.get(current) ?? new Map<K, V>()).set(key, value))
  }

  delete(key: K): boolean {
    return this.#maps.get(SimulatedProcess.current)?.delete(key) === true
  }
}

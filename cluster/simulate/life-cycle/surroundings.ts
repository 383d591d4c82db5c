/**
 * What lies outside of the computers: time, chance, the provider, the storage and the network. The
 * scheduler, the server and the network are those of the other simulations.
 */

import { createCipheriv, hash } from "node:crypto"

import { type Random, seededRandom } from "../../../src/core/base/random.ts"
import type { ObjectVersion } from "../../../src/core/ports/witness-storage.ts"
import type { MemberId } from "../../../src/core/refresh/types.ts"
import { type Scheduler, virtualScheduler } from "../world/clock.ts"
import { type SimulatedNetwork, simulatedNetwork } from "../world/network.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import { Provider, type ProviderHabits } from "./provider.ts"
import { nextTurn } from "./system/install.ts"
import type { Listener, Machine, Outside } from "./system/process.ts"

export class Surroundings implements Outside {
  readonly scheduler: Scheduler = virtualScheduler()
  readonly random: Random
  readonly randomBytes: (size: number) => Buffer
  readonly provider: Provider
  readonly network: SimulatedNetwork
  readonly machines: Machine[] = []
  /** The invitation at each address. Null once it has closed. */
  readonly invitations: Map<string, Listener | null> = new Map()
  /** The objects in the storage, by name. */
  readonly objects: Map<string, ObjectVersion> = new Map()
  /** Called with an exception that would have ended an application. */
  readonly crashed: (error: unknown) => void
  storageCallMs = 200
  /** Called when the storage has taken a write, before it responds. */
  wrote: () => void = () => {}
  readonly #homes = new Map<MemberId, Machine>()
  #areTogether = false
  #writes = 0
  #imports: Promise<unknown>[] = []

  constructor(seed: number, habits: ProviderHabits, crashed: (error: unknown) => void) {
    const stream = createCipheriv(
      "aes-256-ctr",
      hash("sha256", `${seed}`, "buffer"),
      Buffer.alloc(16),
    )
    this.random = seededRandom(seed)
    this.randomBytes = (size) => stream.update(Buffer.alloc(size))
    this.provider = new Provider(this, habits)
    this.network = simulatedNetwork(this.scheduler, this.random)
    this.crashed = crashed
  }

  get wallMs(): number {
    return WORLD_EPOCH_MS + Math.floor(this.scheduler.nowMs)
  }

  /** Runs the events of the next `ms`, until the condition holds. @returns true if it does. */
  async runUntil(holds: () => boolean, ms: number): Promise<boolean> {
    const { scheduler } = this
    const endMs = scheduler.nowMs + ms
    for (;;) {
      await nextTurn()
      while (this.#imports.length > 0) await Promise.allSettled(this.#imports.splice(0))
      if (holds()) return true
      if ((scheduler.nextAtMs() ?? Infinity) > endMs) break
      scheduler.step()
    }
    scheduler.runUntil(endMs)
    return false
  }

  async runFor(ms: number): Promise<void> {
    await this.runUntil(() => false, ms)
  }

  /** No virtual time passes until this real work has ended. */
  waitFor(work: Promise<unknown>): void {
    this.#imports.push(work)
  }

  swap(name: string, from: string | null, bytes: Uint8Array): string | null {
    if ((this.objects.get(name)?.revision ?? null) !== from) return null
    const revision = String((this.#writes += 1))
    this.objects.set(name, { revision, bytes })
    this.wrote()
    return revision
  }

  get areTogether(): boolean {
    return this.#areTogether
  }

  /** Puts all computers in one network, or each in its own. */
  move(areTogether: boolean): void {
    this.#areTogether = areTogether
    this.#connect()
  }

  setOnline(machine: Machine, isOnline: boolean): void {
    if (machine.isOnline === isOnline) return
    machine.isOnline = isOnline
    this.#connect()
    if (isOnline) for (const listener of machine.reconnected) listener()
  }

  canConnect(one: Machine, other: Machine): boolean {
    return this.#areTogether && one.isOnline && other.isOnline
  }

  house(id: MemberId, machine: Machine): void {
    this.#homes.set(id, machine)
    this.network.house(id, machine.host)
    this.#connect()
  }

  #connect(): void {
    const near = [...this.#homes].filter(([, machine]) => this.canConnect(machine, machine))
    this.network.partition([near.map(([id]) => id)])
  }
}

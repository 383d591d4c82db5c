/**
 * The store of a run, with a proxy between each of its ports and each process. Starts and ends the
 * faults of the store, one at a time.
 */

import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"

import type { Link } from "../harness/links.ts"
import { startProxy } from "../proxy.ts"
import type { Disk } from "./disk.ts"
import type { StoreFault } from "./plan.ts"
import { type Node, type StoreType, stopWaiting } from "./stores/store-type.ts"

/** A connection of one process to one port of the store. */
export interface StoreLink extends Link {
  /** The store's port to which the proxy led at first. */
  readonly port: number
}

export class Store {
  readonly links: readonly StoreLink[]
  readonly #type: StoreType
  readonly #disk: Disk
  readonly #backups: string
  /** The first node accepts the writes. */
  #nodes: readonly Node[]
  /** Resolves when the previous fault is over. */
  #over: Promise<void> = Promise.resolve()
  /** Faults that are being started or ended. Each may still start a node. */
  readonly #steps = new Set<Promise<unknown>>()
  #isClosing = false

  static async begin(
    type: StoreType,
    profiles: readonly string[],
    disk: Disk,
    root: string,
  ): Promise<Store> {
    const nodes = await type.begin(join(root, "store"))
    const entrances = findsPrimary(type) ? nodes : nodes.slice(0, 1)
    const ports = entrances.flatMap(({ port, sentinelPort }) =>
      sentinelPort === undefined ? [port] : [port, sentinelPort],
    )
    const links = profiles.flatMap((from) =>
      ports.map(async (port) => {
        const proxy = await startProxy({ target: { host: "127.0.0.1", port } })
        return { from, to: "store", port, proxy }
      }),
    )
    return new Store(type, nodes, await Promise.all(links), disk, join(root, "backups"))
  }

  private constructor(
    type: StoreType,
    nodes: readonly Node[],
    links: readonly StoreLink[],
    disk: Disk,
    backups: string,
  ) {
    this.#type = type
    this.#nodes = nodes
    this.links = links
    this.#disk = disk
    this.#backups = backups
  }

  linksOf(profile: string): readonly StoreLink[] {
    return this.links.filter(({ from }) => from === profile)
  }

  /** The ports at which clients start that find the primary by themselves. */
  get entrances(): readonly number[] {
    return this.#nodes.map(({ port, sentinelPort }) => sentinelPort ?? port)
  }

  /** @returns a function that ends the fault. */
  async strike(how: StoreFault): Promise<() => Promise<void>> {
    const before = this.#over
    let free = (): void => undefined
    this.#over = new Promise((resolve) => (free = resolve))
    await before
    const undo = await this.#step(() => this.#strike(how))
    let ending: Promise<void> | null = null
    return () => (ending ??= this.#step(undo).finally(free))
  }

  async close(): Promise<void> {
    this.#isClosing = true
    stopWaiting()
    await Promise.allSettled(this.links.map(({ proxy }) => proxy.close()))
    await Promise.allSettled(this.#steps)
    await Promise.allSettled(this.#nodes.map((node) => node.remove()))
  }

  async #step<T>(act: () => Promise<T>): Promise<T> {
    if (this.#isClosing) throw new Error("the store is being closed")
    const step = act()
    this.#steps.add(step)
    return step.finally(() => this.#steps.delete(step))
  }

  async #strike(how: StoreFault): Promise<() => Promise<void>> {
    await this.#settled()
    const [first, ...standbys] = this.#nodes
    if (first === undefined) throw new Error("the store has no node")
    switch (how) {
      case "kill":
        await this.#crash(this.#nodes)
        await this.#backUp()
        return () => this.#startAll()
      case "late":
        await this.#crash(this.#nodes)
        return () => this.#startAll()
      case "freeze":
        first.signal("SIGSTOP")
        return async () => first.signal("SIGCONT")
      case "standby":
        await this.#crash(standbys)
        return () => this.#followed(standbys)
      case "failover":
        await this.#crash([first])
        await this.#takenOver(standbys, () => true)
        return () => this.#followed([first])
      case "split":
        return this.#split(first, standbys)
      case "restore": {
        if (!existsSync(this.#backups)) return this.#strike("kill")
        await this.#crash(this.#nodes)
        await this.#putBack()
        return () => this.#startAll()
      }
      case "empty":
        await this.#type.empty(first)
        return () => Promise.resolve()
      case "full":
        this.#disk.fill()
        return async () => {
          this.#disk.empty()
          await this.#crash(this.#nodes)
          await this.#startAll()
        }
      default:
        return how satisfies never
    }
  }

  async #split(first: Node, standbys: readonly Node[]): Promise<() => Promise<void>> {
    if (this.#type.isEqual) return this.#strike("freeze")
    if (findsPrimary(this.#type)) {
      first.signal("SIGSTOP")
      await this.#takenOver(standbys, () => false)
      // Until the other nodes tell it, the old primary still believes that it is the only one.
      return async () => {
        first.signal("SIGCONT")
        this.#nodes = [...this.#nodes, first]
        await this.#settled()
      }
    }
    const half = new Set(this.links.filter((_, at) => at % 2 === 0).map(({ from }) => from))
    await this.#takenOver(standbys, ({ from }) => half.has(from))
    return async () => {
      this.#lead(() => true)
      await this.#followed([first])
    }
  }

  /** Other nodes may have taken over in the meantime, because a busy machine answers late. */
  async #settled(): Promise<void> {
    this.#nodes = (await this.#type.settled?.(this.#nodes)) ?? this.#nodes
  }

  async #crash(nodes: readonly Node[]): Promise<void> {
    await Promise.all(nodes.map((node) => node.stop(this.#type.crash)))
  }

  async #startAll(): Promise<void> {
    const [first, ...standbys] = this.#nodes
    if (this.#type.isEqual) await Promise.all(this.#nodes.map((node) => node.start()))
    else {
      await first?.start()
      await this.#followed(standbys)
    }
  }

  async #takenOver(standbys: readonly Node[], leads: (link: Link) => boolean): Promise<void> {
    this.#nodes = await this.#type.takeOver(standbys)
    this.#lead(leads)
  }

  /** Moves the store's address to the first node, for these links. */
  #lead(leads: (link: Link) => boolean): void {
    if (findsPrimary(this.#type)) return
    for (const link of this.links.filter(leads)) link.proxy.lead(this.#nodes[0]?.port ?? 0)
  }

  /** These nodes come back and follow the first one. */
  async #followed(formers: readonly Node[]): Promise<void> {
    const [first] = this.#nodes
    if (first === undefined) return
    const others = this.#nodes.filter((node) => !formers.includes(node))
    const back = await Promise.all(formers.map((former) => this.#type.follow(first, former)))
    this.#nodes = [...others, ...back]
    await this.#settled()
  }

  /**
   * The data as it is after a crash, of the node that accepts the writes. If all nodes are equal,
   * of every node.
   */
  get #saved(): readonly (readonly [data: string, backup: string])[] {
    const nodes = this.#type.isEqual ? this.#nodes : this.#nodes.slice(0, 1)
    return nodes.map(({ data, port }) => {
      const name = this.#type.isEqual ? String(port) : "first"
      return [data, join(this.#backups, name)]
    })
  }

  async #backUp(): Promise<void> {
    await rm(this.#backups, REMOVED)
    mkdirSync(this.#backups)
    for (const [data, backup] of this.#saved) execFileSync("cp", ["-a", data, backup])
  }

  async #putBack(): Promise<void> {
    for (const [data, backup] of this.#saved) {
      await rm(data, REMOVED)
      execFileSync("cp", ["-a", backup, data])
    }
  }
}

const REMOVED = { recursive: true, force: true, maxRetries: 5 } as const

/** Returns true if clients find the node that accepts writes. Otherwise one address leads to it. */
function findsPrimary({ client, isEqual }: StoreType): boolean {
  return isEqual || client !== undefined
}

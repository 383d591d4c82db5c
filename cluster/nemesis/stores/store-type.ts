/**
 * What the fault injector must know about a kind of store: how its nodes start, which node takes
 * over, and how a node comes back.
 */

import { setTimeout as pause } from "node:timers/promises"

import type { Daemon } from "../../stores/daemon.ts"
import type { FleetStore } from "../../harness/protocol.ts"
import { Patience } from "../patience.ts"

/** A running server of a store. */
export interface Node extends Daemon {
  readonly port: number
  /** Where its clients ask which node takes the writes, if they can't ask `port`. */
  readonly sentinelPort?: number
  /** The data directory, which a restored backup replaces. */
  readonly data: string
  remove(): Promise<void>
}

export interface StoreType<N extends Node = Node> {
  /** The option of `openSession` that names the store. */
  readonly option: FleetStore["type"]
  /** The size of the disk that all nodes share. */
  readonly megabytes: number
  /**
   * True if every node accepts writes, and a majority decides. Otherwise only the first node does.
   */
  readonly isEqual: boolean
  /** This signal ends a node as abruptly as a power failure does. */
  readonly crash: NodeJS.Signals
  /** Present if applications must pass their own client, which finds the primary itself. */
  readonly client?: "sentinel" | "cluster"
  urlOf(ports: readonly number[]): string
  /** @param directory for the data of all nodes */
  begin(directory: string): Promise<readonly N[]>
  /**
   * One of these standbys takes over, and the others follow it. Returns them in their new order.
   */
  takeOver(standbys: readonly N[]): Promise<readonly N[]>
  /** A former node comes back as a standby of `first`, whatever data it has. */
  follow(first: N, former: N): Promise<N>
  /**
   * Present if the store itself chooses its primary. Waits until there is one and all other nodes
   * follow it, and returns the nodes with the primary first.
   */
  settled?(nodes: readonly N[]): Promise<readonly N[]>
  empty(first: N): Promise<unknown>
}

export const NODES = 3
/** On a busy machine, a standby may start slowly. */
const PATIENCE_MS = 90_000

/** A process of the fault injector has one store. */
let isClosing = false

/** Ends all waits, so that an interrupted run can remove its nodes at once. */
export function stopWaiting(): void {
  isClosing = true
}

export async function until(holds: () => Promise<boolean>): Promise<void> {
  const patience = new Patience(PATIENCE_MS)
  while (!(await holds().catch(() => false))) {
    if (isClosing || patience.isOver()) throw new Error("the store's nodes don't find each other")
    await pause(20)
  }
}

export function hosts(ports: readonly number[]): string {
  return ports.map((port) => `127.0.0.1:${port}`).join()
}

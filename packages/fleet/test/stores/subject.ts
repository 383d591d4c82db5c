/**
 * Runs the acceptance suite of engines against a real store. All its tests share one server, and a
 * relay that loses answers.
 */

import { setTimeout as sleep } from "node:timers/promises"

import { expect, test } from "vitest"

import type { FleetStore } from "../../src/stores/fleet-store.ts"
import { engineSuite } from "../../../../cluster/simulate/suites/fleet-store.ts"
import type { Daemon } from "../../../../cluster/stores/daemon.ts"
import { startProxy } from "../../../../cluster/proxy.ts"

const PATIENCE_MS = 60_000

export interface RealStore extends Daemon {
  readonly port: number
}

/**
 * Registers the suite for a server that is running when its tests begin.
 *
 * @param open opens the connection of one process. `prefix` is different for each test.
 */
export function realStoreSuite(
  server: () => RealStore,
  open: (port: number, prefix: string) => FleetStore,
): void {
  let tests = 0
  engineSuite({ test, expect }, async () => {
    const way = await startProxy({ target: { port: server().port } })
    const engines: FleetStore[] = []
    tests += 1
    const prefix = `test${tests}`
    return {
      open() {
        const store = open(way.port, prefix)
        engines.push(store)
        return store
      },
      async restart() {
        await server().stop("SIGINT")
        await server().start()
      },
      loseAnswer: () => way.loseResponse(),
      until,
      async destroy() {
        await Promise.all(engines.map((store) => store.close()))
        await way.close()
      },
    }
  })
}

export async function until(condition: () => boolean): Promise<boolean> {
  const endMs = performance.now() + PATIENCE_MS
  while (!condition() && performance.now() < endMs) await sleep(5)
  return condition()
}

/**
 * Runs the acceptance suite of engines against a real store. All its tests share one server, and a
 * relay that loses answers.
 */

import { setTimeout as sleep } from "node:timers/promises"

import { expect, test } from "vitest"

import type { Engine } from "../../../src/core/ports/engine.ts"
import { engineSuite } from "../../../cluster/simulate/suites/engine.ts"
import type { Daemon } from "../../../cluster/stores/daemon.ts"
import { startProxy } from "../../../cluster/proxy.ts"

const PATIENCE_MS = 60_000

export interface RealStore extends Daemon {
  readonly port: number
}

/**
 * Registers the suite for a server that is running when its tests begin.
 *
 * @param open opens the connection of one process. `prefix` is different for each test.
 */
export function realEngineSuite(
  server: () => RealStore,
  open: (port: number, prefix: string) => Engine,
): void {
  let tests = 0
  engineSuite({ test, expect }, async () => {
    const way = await startProxy({ target: { port: server().port } })
    const engines: Engine[] = []
    tests += 1
    const prefix = `test${tests}`
    return {
      open() {
        const engine = open(way.port, prefix)
        engines.push(engine)
        return engine
      },
      async restart() {
        await server().stop("SIGINT")
        await server().start()
      },
      loseAnswer: () => way.loseResponse(),
      until,
      async destroy() {
        await Promise.all(engines.map((engine) => engine.close()))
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

/** Checks the store of a fleet. Needs no login. */

import type { EngineFinding } from "../core/ports/engine.ts"
import { parseFleetOptions } from "../io/wire/options/fleet.ts"
import { keepAliveDuring } from "../session/keep-alive.ts"
import { engineOf } from "./fleet.ts"
import type { FleetSessionOptions } from "./types.ts"

/** @throws QuorateError `INVALID_OPTIONS`, and the errors of a store that can't be used. */
export async function inspectStore(
  options: Pick<FleetSessionOptions, "cluster" | "key">,
): Promise<readonly EngineFinding[]> {
  const engine = engineOf(parseFleetOptions(options, false).store)
  try {
    return await keepAliveDuring(engine.inspect?.() ?? Promise.resolve([]))
  } finally {
    await engine.close()
  }
}

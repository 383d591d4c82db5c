/** Checks the store of a fleet. Needs no login. */

import type { StoreFinding } from "../core/ports/fleet-store.ts"
import { parseFleetOptions } from "../io/wire/options/fleet.ts"
import { keepAliveDuring } from "../session/keep-alive.ts"
import { fleetStoreOf } from "./fleet.ts"
import type { FleetSessionOptions } from "./types.ts"

/** @throws QuorateError `INVALID_OPTIONS`, and the errors of a store that can't be used. */
export async function inspectStore(
  options: Pick<FleetSessionOptions, "cluster" | "key">,
): Promise<readonly StoreFinding[]> {
  const fleetStore = fleetStoreOf(parseFleetOptions(options, false).store)
  try {
    return await keepAliveDuring(fleetStore.inspect?.() ?? Promise.resolve([]))
  } finally {
    await fleetStore.close()
  }
}

/** Checks the store of a fleet. Needs no login. */

import type { StoreFinding } from "./stores/fleet-store.ts"
import { parseFleetOptions } from "./wire/options.ts"
import { keepAliveDuring } from "#internal/session/keep-alive"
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

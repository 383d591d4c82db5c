/** Checks the store of a fleet. Needs no login. */

import { isQuorateError } from "#base/errors"
import { throwWriteError } from "./stores/errors.ts"
import { findingsOf, type Verdict } from "./stores/finding.ts"
import type { FleetStore, StoreFinding } from "./stores/fleet-store.ts"
import { parseFleetOptions } from "./wire/options.ts"
import { keepAliveDuring } from "#system/keep-alive"
import { fleetStoreOf } from "./fleet.ts"
import type { FleetSessionOptions } from "./types.ts"

/** The name of the finding that says whether the store accepts writes. */
export const WRITES = "writes"
/** The record that the check writes. No login has this name. */
const PROBE_RECORD = "probe"

/** @throws QuorateError `INVALID_OPTIONS`, and the errors of a store that can't be used. */
export async function inspectStore(
  options: Pick<FleetSessionOptions, "cluster" | "key">,
): Promise<readonly StoreFinding[]> {
  const fleetStore = fleetStoreOf(parseFleetOptions(options, false).store)
  try {
    return await keepAliveDuring(findingsAbout(fleetStore))
  } finally {
    await fleetStore.close()
  }
}

async function findingsAbout(store: FleetStore): Promise<readonly StoreFinding[]> {
  const settings = (await store.inspect?.()) ?? []
  return [...findingsOf({ [WRITES]: await tryWrite(store) }), ...settings]
}

/** Only a real write meets every reason for a rejection, such as a full disk. */
async function tryWrite(store: FleetStore): Promise<Verdict> {
  const from = (await store.read(PROBE_RECORD))?.revision ?? null
  try {
    // If this loses against another check, the store has accepted that one's write.
    await store.swap(PROBE_RECORD, from, Uint8Array.of(0), false).catch(throwWriteError)
    return ["the store accepts writes"]
  } catch (error) {
    if (!isQuorateError(error) || error.hint === undefined) throw error
    return [error.message, error.hint]
  }
}

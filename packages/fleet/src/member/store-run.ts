/**
 * Decides when a refresh lock may be taken after the store may have been restored, or may have
 * forgotten its last writes. A new run ID of the store shows that, or its signs do
 * (`../stores/fleet-store.ts`). After the wait, a record in the store notes those signs, so that
 * no other process waits for them again.
 *
 * An example of what would go wrong without the wait: the store comes back with the data of an hour
 * ago. A process that has just started refreshes with an old token, and the server revokes the
 * grant. A few seconds later, another process would have put back the newest token.
 */

import { throwWriteError } from "../stores/errors.ts"
import type { FleetParts } from "./types.ts"

/**
 * How long refresh locks wait, in ms. This is longer than the longest pause between two reads
 * plus the next call.
 */
const WAIT_MS = 15_000
/** The name of the record in the store that notes the signs. No login has this name. */
const SIGNS_RECORD = "signs"
/** A run ID that starts with this marks a record that was missing. No store reports such an ID. */
export const LOST_RECORD_RUN_ID_PREFIX = "lost"

type StoreRunOptions = Pick<FleetParts, "store" | "clock" | "runIds">

/**
 * Returns the store's run ID, and from when on a refresh lock may be taken in that run, on the
 * monotonic clock.
 *
 * @param recordedRunId the ID noted in the login's record.
 */
export async function readStoreRunId(
  options: StoreRunOptions,
  recordedRunId: string | null,
): Promise<{ readonly runId: string | null; readonly fromMs: number }> {
  const { store, runIds } = options
  const [first] = runIds
  const noted = first?.[1] === -Infinity ? first[0] : null
  const [runId, signs = null] = await Promise.all([store.runId(), store.signs?.(noted)])
  const isSame = recordedRunId === null || recordedRunId === runId
  // The record was missing, and perhaps a refresh lock was lost with it.
  if (recordedRunId?.startsWith(LOST_RECORD_RUN_ID_PREFIX) === true)
    return { runId, fromMs: fromMs(options, recordedRunId) }
  if (signs === null) return { runId, fromMs: isSame ? -Infinity : fromMs(options, String(runId)) }
  return { runId, fromMs: signs.text === noted ? -Infinity : await waitUntilMs(options, isSame) }
}

/** @param isSame the login's record notes the present run. */
async function waitUntilMs(options: StoreRunOptions, isSame: boolean): Promise<number> {
  const { clock, store, runIds } = options
  const note = await store.read(SIGNS_RECORD)
  const noted = note === null ? null : Buffer.from(note.bytes).toString()
  const signs = await store.signs?.(noted)
  if (signs == null) return -Infinity
  // The store may have logins, but no note of its signs yet.
  const isNew = noted === null ? !isSame : signs.isNew
  const waitsUntilMs = isNew ? fromMs(options, signs.run) : -Infinity
  if (waitsUntilMs > clock.nowMs()) return waitsUntilMs
  if (signs.text !== noted) {
    const revision = note?.revision ?? null
    const written = await store
      .swap(SIGNS_RECORD, revision, Buffer.from(signs.text), false)
      .catch(throwWriteError)
    // Another process was faster, and may have seen a later run.
    if (written === null) return waitUntilMs(options, isSame)
  }
  runIds.clear()
  runIds.set(signs.text, -Infinity)
  return -Infinity
}

/** Returns when the wait ends that began when this process first saw the run. */
function fromMs({ clock, runIds }: StoreRunOptions, runId: string): number {
  const sinceMs = runIds.get(runId) ?? clock.nowMs()
  runIds.set(runId, sinceMs)
  return sinceMs + WAIT_MS
}

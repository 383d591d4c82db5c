/**
 * Checks that a storage really has compare-and-swap. Some accept a stale write without an error.
 */

import { randomBytes } from "node:crypto"

import { equalBytes } from "../../core/base/bytes.ts"
import { StorageError, type WitnessStorage } from "../../core/ports/witness-storage.ts"

/**
 * @param probe an object that no other device writes.
 * @throws StorageError `no_swap`, or whatever the storage throws.
 */
export async function verifyCompareAndSwap(probe: WitnessStorage): Promise<void> {
  const write = (from: string | null): Promise<string | null> => probe.swap(from, randomBytes(32))
  const expect = (holds: boolean, otherwise: string): void => {
    if (!holds) throw new StorageError("no_swap", otherwise)
  }
  const stale = (await probe.read())?.revision ?? (await write(null))
  const current = await write(stale)
  expect(stale !== null && current !== null, "it rejected a write with the current revision")
  expect((await write(stale)) === null, "it accepted a write with an old revision")
  expect((await write(null)) === null, "it created an object that already existed")
  expect((await probe.read())?.revision === current, "it didn't return the last write")
}

/**
 * True if a fresh write to `probe` appears in `other`.
 *
 * @throws StorageError `no_swap`, or whatever the storages throw.
 */
export async function isSameObject(probe: WitnessStorage, other: WitnessStorage): Promise<boolean> {
  const bytes = randomBytes(32)
  if ((await probe.swap((await probe.read())?.revision ?? null, bytes)) === null)
    throw new StorageError("no_swap", "it rejected a write with the current revision")
  const found = await other.read()
  return found !== null && equalBytes(found.bytes, bytes)
}

/**
 * Writes an object's own bytes again. A probe doesn't show a lock that a crash has left on this one
 * object. If the swap is lost, another device has just written it.
 *
 * @throws whatever the storage throws.
 */
export async function verifyWritable(object: WitnessStorage): Promise<void> {
  const found = await object.read()
  if (found !== null) await object.swap(found.revision, found.bytes)
}

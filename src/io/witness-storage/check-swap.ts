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
  if (stale === null || current === null) throw await currentRevisionRejected(probe, stale)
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
  const revision = (await probe.read())?.revision ?? null
  if ((await probe.swap(revision, bytes)) === null)
    throw await currentRevisionRejected(probe, revision)
  const found = await other.read()
  return found !== null && equalBytes(found.bytes, bytes)
}

/**
 * Ceph compares `If-Match` with the ETag without its quotation marks. This only finds that out for
 * the error: the protection against a second use of a token doesn't rest on such a deviation.
 */
async function currentRevisionRejected(
  probe: WitnessStorage,
  revision: string | null,
): Promise<StorageError> {
  const bare = /^"(.+)"$/.exec(revision ?? "")?.[1]
  const written = bare && (await probe.swap(bare, randomBytes(32)).catch(() => null))
  const detail = written
    ? "it accepts If-Match only without the quotation marks that RFC 9110 requires"
    : "it rejected a write with the current revision"
  return new StorageError("no_swap", detail)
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

/** Reads and writes what a device has seen of the storage witness, in the blob `witness`. */

import { isDeepStrictEqual } from "node:util"

import type { Storage, BlobReader } from "../../core/ports/storage.ts"
import { decodeWitnessNote, encodePart, type WitnessNote } from "../../io/wire/witness-object.ts"

export function readNote(storage: BlobReader): WitnessNote {
  const bytes = storage.readBlob("witness")
  return bytes === null ? { seen: null, isNewUrl: false, mayAdd: true } : decodeWitnessNote(bytes)
}

/** @returns the whole note. @throws QuorateError kind `store`. */
export function writeNote(storage: Storage, change: Partial<WitnessNote>): WitnessNote {
  const before = readNote(storage)
  const note = { ...before, ...change }
  if (!isDeepStrictEqual(note, before)) storage.writeBlob("witness", encodePart(note))
  return note
}

/**
 * Deletes the saved keys of the bucket, unless a new setup has just saved them.
 *
 * @throws QuorateError kind `store`.
 */
export function deleteBucketKeys(storage: Storage): void {
  const hasKeys = (storage.readBlob("witness-keys")?.length ?? 0) > 0
  if (hasKeys && !readNote(storage).mayAdd) storage.writeBlob("witness-keys", new Uint8Array())
}

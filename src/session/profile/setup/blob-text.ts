/** Reads the blobs of a store that hold a text. */

import type { BlobName, Storage } from "../../../core/ports/storage.ts"

/** Returns the text of a blob that isn't encrypted. */
export function blobText(storage: Pick<Storage, "readBlob">, name: BlobName): string | null {
  const bytes = storage.readBlob(name)
  return bytes === null ? null : Buffer.from(bytes).toString("utf8")
}

/** The member's `state.db`, and the blobs that it couldn't write yet. */

import { tryOrNull } from "../core/base/errors.ts"
import type { BlobName, Storage } from "../core/ports/storage.ts"

export interface MemberStore extends Storage {
  /**
   * Writes a blob that is in effect already, such as a logout. Never throws: if the write fails,
   * the blob waits for {@link MemberStore.flush}.
   */
  writeBlobEventually(name: BlobName, bytes: Uint8Array): void
  /**
   * Writes the blobs that wait, in their order.
   *
   * @throws QuorateError kind `store`.
   */
  flush(): void
}

export function memberStore(storage: Storage): MemberStore {
  const unsaved = new Map<BlobName, Uint8Array>()
  const flush = (): void => {
    for (const [name, bytes] of unsaved) {
      storage.writeBlob(name, bytes)
      unsaved.delete(name)
    }
  }
  return {
    ...storage,
    flush,
    writeBlobEventually: (name, bytes) => {
      unsaved.delete(name)
      unsaved.set(name, bytes)
      tryOrNull(flush)
    },
    close: () => {
      tryOrNull(flush)
      storage.close()
    },
  }
}

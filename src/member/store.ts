/**
 * The member's `state.db`, with one rule for a failed write, whoever made it: the member stops
 * (`Member.stop`). After a full disk it saves the blobs that wait here as soon as there is room,
 * and then has the profile opened again.
 */

import { type QuorateError, tryOrNull } from "../core/base/errors.ts"
import type { BlobName, Storage } from "../core/ports/storage.ts"

export interface MemberStore extends Storage {
  /** The first failure. From then on, only the blobs of `writeBlobEventually` can be written. */
  readonly failure: QuorateError | null
  /** Sets the function that is called at the first failure, or at once if that has happened. */
  onFailure(listener: (error: QuorateError) => void): void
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
  let failure: QuorateError | null = null
  let failed: (error: QuorateError) => void = () => {}
  storage.onFailure((error) => {
    if (failure === null) failed((failure = error))
  })
  const writable = (): Storage => {
    if (failure !== null) throw failure
    return storage
  }
  const flush = (): void => {
    for (const [name, bytes] of unsaved) {
      storage.writeBlob(name, bytes)
      unsaved.delete(name)
    }
  }
  return {
    ...storage,
    get failure() {
      return failure
    },
    onFailure: (listener) => {
      failed = listener
      if (failure !== null) listener(failure)
    },
    commit: (write) => writable().commit(write),
    replace: (persisted, admission) => writable().replace(persisted, admission),
    writeBlob: (name, bytes) => writable().writeBlob(name, bytes),
    writeBlobEventually: (name, bytes) => {
      unsaved.delete(name)
      unsaved.set(name, bytes)
      tryOrNull(flush)
    },
    flush,
    close: () => {
      tryOrNull(flush)
      storage.close()
    },
  }
}

/**
 * The stored mark of a moved disk that has no refresh token whose reuse could do harm. Such a
 * member carries on. But the disk may be a backup, so it also listens for devices that joined
 * later: for a week, or until it has another ID or login. Older releases ignore this blob.
 */

import type { BlobReader } from "../../core/ports/storage.ts"
import type { Epoch, MemberId } from "../../core/refresh/types.ts"
import type { MemberStore } from "../store.ts"
import type { ServerClock } from "../time/server-clock.ts"

interface Device {
  readonly self: MemberId
  readonly server: ServerClock
  readonly storage: MemberStore
}

const BLOB = "moved"
const LISTEN_MS = 7 * 86_400_000

export function hasMovedMark(storage: BlobReader): boolean {
  return (storage.readBlob(BLOB)?.length ?? 0) > 0
}

/** @throws QuorateError kind `store`. */
export function writeMovedMark({ self, server, storage }: Device, epoch: Epoch): void {
  storage.writeBlob(BLOB, Buffer.from(`${self} ${epoch} ${server.nowMs() + LISTEN_MS}`))
}

/** Deletes a mark that has ended. @returns true if it still holds. */
export function checkMovedMark({ self, server, storage }: Device, epoch: Epoch): boolean {
  const [id, marked, untilMs] = Buffer.from(storage.readBlob(BLOB) ?? [])
    .toString()
    .split(" ")
  const holds = id === self && Number(marked) === epoch && server.nowMs() < Number(untilMs)
  if (!holds) storage.writeBlobEventually(BLOB, new Uint8Array())
  return holds
}

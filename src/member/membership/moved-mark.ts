/**
 * The stored mark of a moved disk that has no refresh token whose reuse could do harm. Such a
 * member carries on. But the disk may be a backup, so it also listens for devices that joined
 * later, for a week. It may also be a copy, whose original still uses the login. So the mark stays,
 * without its time, until the member has another ID or login.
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

function readFields(storage: BlobReader): readonly string[] {
  return Buffer.from(storage.readBlob(BLOB) ?? [])
    .toString()
    .split(" ")
}

/** True while the member listens for devices that it has forgotten. */
export function hasMovedMark(storage: BlobReader): boolean {
  const [, , untilMs] = readFields(storage)
  return untilMs !== undefined
}

/** True if the disk already had the login of this epoch when it was moved or copied. */
export function wasMovedWith(storage: BlobReader, epoch: Epoch): boolean {
  const [, marked] = readFields(storage)
  return Number(marked) === epoch
}

/** @throws QuorateError kind `store`. */
export function writeMovedMark({ self, server, storage }: Device, epoch: Epoch): void {
  storage.writeBlob(BLOB, Buffer.from(`${self} ${epoch} ${server.nowMs() + LISTEN_MS}`))
}

/** Deletes what has ended of the mark. @returns true if the member still listens. */
export function checkMovedMark({ self, server, storage }: Device, epoch: Epoch): boolean {
  const [id, marked, untilMs] = readFields(storage)
  const holds = id === self && Number(marked) === epoch
  if (holds && server.nowMs() < Number(untilMs)) return true
  storage.writeBlobEventually(BLOB, Buffer.from(holds ? `${self} ${epoch}` : ""))
  return false
}

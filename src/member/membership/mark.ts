/**
 * The stored mark that keeps a member from voting after a restart. Only this file reads and writes
 * it. Its blob is named `removed`, and older releases read the same bytes:
 *
 * - empty: no mark
 * - 1: the member was removed
 * - 2: the member lost its log
 * - 2, then a text such as `1.4`: the disk was restored to a time when the member was alone, and
 *   had the token of that epoch and generation
 */

import type { TokenVersion } from "../../core/refresh/types.ts"
import type { BlobReader, BlobStore } from "../../core/ports/storage.ts"

export type MembershipMark =
  | { readonly type: "none" | "removed" | "log-lost" }
  | { readonly type: "restored"; readonly token: TokenVersion }

const BLOB = "removed"
const REMOVED = 1
const LOG_LOST = 2

export function readMark(storage: BlobReader): MembershipMark {
  const [kind, ...text] = storage.readBlob(BLOB) ?? []
  if (kind === REMOVED) return { type: "removed" }
  if (kind !== LOG_LOST) return { type: "none" }
  if (text.length === 0) return { type: "log-lost" }
  const [epoch = 0, generation = 0] = Buffer.from(text).toString().split(".").map(Number)
  return { type: "restored", token: { epoch, generation } }
}

/** @throws QuorateError kind `store`. */
export function writeMark(storage: BlobStore, mark: MembershipMark): void {
  storage.writeBlob(BLOB, Uint8Array.from(bytesOf(mark)))
}

function bytesOf(mark: MembershipMark): readonly number[] {
  switch (mark.type) {
    case "none":
      return []
    case "removed":
      return [REMOVED]
    case "log-lost":
      return [LOG_LOST]
    case "restored":
      return [LOG_LOST, ...Buffer.from(`${mark.token.epoch}.${mark.token.generation}`)]
  }
}

/**
 * The stored mark that keeps a member from voting after a restart. Only this file reads and writes
 * it. Its blob is named `removed`, and older releases read the same bytes:
 *
 * - empty: no mark
 * - 1: the member was removed
 * - 1, 1: its user has given up its tokens, without telling the other members
 * - 2: the member lost its log
 * - 2, then a text such as `1.4`: the disk was restored to a time when the member was alone, and
 *   had the token of that epoch and generation
 */

import type { TokenVersion } from "../../core/refresh/types.ts"
import type { BlobReader, BlobStore } from "../../core/ports/storage.ts"

export type MembershipMark =
  | { readonly type: "none" | "log-lost" }
  | { readonly type: "removed"; readonly isAbandoned?: boolean }
  | { readonly type: "restored"; readonly token: TokenVersion }

const BLOB = "removed"
const REMOVED = 1
const LOG_LOST = 2

export function readMark(storage: BlobReader): MembershipMark {
  const [kind, ...text] = storage.readBlob(BLOB) ?? []
  if (kind === REMOVED) return { type: "removed", isAbandoned: text.length > 0 }
  if (kind !== LOG_LOST) return { type: "none" }
  if (text.length === 0) return { type: "log-lost" }
  const [epoch = 0, generation = 0] = Buffer.from(text).toString().split(".").map(Number)
  return { type: "restored", token: { epoch, generation } }
}

/**
 * Nothing replaces the mark of an abandoned profile, whose erasure may be unfinished.
 *
 * @throws QuorateError kind `store`.
 */
export function writeMark(storage: BlobStore, mark: MembershipMark): void {
  if (!isAbandoned(storage)) storage.writeBlob(BLOB, Uint8Array.from(bytesOf(mark)))
}

export function isAbandoned(storage: BlobReader): boolean {
  const mark = readMark(storage)
  return mark.type === "removed" && mark.isAbandoned === true
}

/** True if the member has asked to leave. With the mark `removed`, it has left. */
export function hasAskedToLeave(storage: BlobReader): boolean {
  return (storage.readBlob("left")?.length ?? 0) > 0
}

/** @throws QuorateError kind `store`. */
export function writeAskedToLeave(storage: BlobStore, hasAsked: boolean): void {
  storage.writeBlob("left", Uint8Array.from(hasAsked ? [1] : []))
}

function bytesOf(mark: MembershipMark): readonly number[] {
  switch (mark.type) {
    case "none":
      return []
    case "removed":
      return mark.isAbandoned === true ? [REMOVED, 1] : [REMOVED]
    case "log-lost":
      return [LOG_LOST]
    case "restored":
      return [LOG_LOST, ...Buffer.from(`${mark.token.epoch}.${mark.token.generation}`)]
  }
}

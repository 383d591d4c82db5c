/**
 * Signs log entries, and checks the signatures of others. What the author of an entry is allowed to
 * do is decided by core/refresh/state/apply-signed.ts.
 */

import { mayBeSignedBy, type SignedEntry } from "../../core/refresh/state/apply-signed.ts"
import { type EntryOrigin, auditLine } from "../../core/refresh/state/audit-log.ts"
import { resultStatement } from "../../core/refresh/state/signed-text.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import type { LogEntry, ResultEntry } from "../../core/refresh/types.ts"
import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import { decodeEntry, encodeEntry } from "../../io/wire/entries.ts"
import { decodeSigned, encodeSigned } from "../../io/wire/signed.ts"

/**
 * The signed text names its purpose and the cluster, so the signature can't be used for anything
 * else.
 */
export function auditLineBytesToSign(clusterId: string, text: string): Uint8Array {
  return Buffer.from(`quorate line 1\n${clusterId}\n${text}`, "utf8")
}

/**
 * Encodes and signs an entry.
 *
 * @throws FrameError if the others would reject it, for example because it is too long.
 */
export function signEntry(
  entry: LogEntry,
  mark: EntryOrigin,
  clusterId: string,
  parts: { readonly crypto: Crypto; readonly identity: Identity },
): Uint8Array {
  const packed = encodeEntry(entry, mark.level)
  const text = auditLine(entry, mark, parts.crypto.digest(packed))
  const signature = parts.identity.sign(auditLineBytesToSign(clusterId, text))
  return encodeSigned({ mark, signature, entry: packed })
}

/**
 * Decodes an entry and checks its signature.
 *
 * @returns null if the bytes aren't a valid entry.
 *
 * @param isOwn true if this member made these bytes, so that the signature doesn't have to be
 *   checked.
 */
export function readEntry(
  data: Uint8Array,
  clusterId: string,
  crypto: Crypto,
  isOwn = false,
): SignedEntry | null {
  try {
    const { mark, signature, entry: packed } = decodeSigned(data)
    const entry = decodeEntry(packed, mark.level)
    const text = auditLine(entry, mark, crypto.digest(packed))
    const isSigned =
      mayBeSignedBy(entry, mark.by) &&
      (isOwn ||
        crypto.verify(
          publicKeyFromMemberId(mark.by),
          auditLineBytesToSign(clusterId, text),
          signature,
        )) &&
      // A member that proposes its own pair has signed it with the entry. Another member's pair
      // also needs that member's signature.
      (entry.type !== "result" ||
        entry.pair.by === mark.by ||
        hasValidResultSignature(entry, clusterId, crypto))
    return { entry, mark, text, signature, isSigned }
  } catch {
    return null
  }
}

/** Signs a token pair, as the member that received it or hands it in again. */
export function signResult(
  pair: ResultEntry["pair"],
  lock: ResultEntry["lock"],
  clusterId: string,
  identity: Identity,
): ResultEntry {
  const statement = Buffer.from(resultStatement(clusterId, pair, lock), "utf8")
  return { type: "result", pair, lock, signature: identity.sign(statement) }
}

/** Returns true if the member that the pair names has signed it. */
export function hasValidResultSignature(
  { pair, signature, lock }: ResultEntry,
  clusterId: string,
  crypto: Crypto,
): boolean {
  const statement = Buffer.from(resultStatement(clusterId, pair, lock), "utf8")
  return crypto.verify(publicKeyFromMemberId(pair.by), statement, signature)
}

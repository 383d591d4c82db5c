/**
 * Converts a log entry with its author's signature to bytes and back. The entry inside stays
 * packed, in exactly the bytes that were signed, because packing it again could give other bytes.
 * `core/refresh/state/apply-signed.ts` decides which member may sign which entry.
 */

import { parseJson } from "../../core/oauth/json.ts"
import * as z from "zod"
import { type AuditRow, type EntryOrigin, rowOfFields } from "../../core/refresh/state/audit-log.ts"
import type { LogEntry } from "../../core/refresh/types.ts"
import { auditPosition, decodeEntry, signature } from "./entries.ts"
import { pack, unpack } from "./pack.ts"
import { bytes, capability, check, count, ENTRY_BYTES_MAX, id, millis } from "./schemas.ts"

/** The most lines of the audit log with which a hello proves an admission. */
export const ADMISSIONS_MAX = 16

export interface SignedBytes {
  readonly mark: EntryOrigin
  readonly signature: Uint8Array
  /** The packed entry, from `encodeEntry`. */
  readonly entry: Uint8Array
}

const signed: z.ZodType<SignedBytes> = z.strictObject({
  // At level 1 of the log, entries don't contain their level.
  mark: z.strictObject({
    by: id,
    atMs: millis,
    after: auditPosition,
    level: z.int().min(2).optional(),
  }),
  signature,
  entry: bytes(ENTRY_BYTES_MAX),
})

/**
 * Packs a signed entry.
 *
 * @throws FrameError if it is too long, or if {@link decodeSigned} would reject it.
 */
export function encodeSigned(value: SignedBytes): Uint8Array {
  return pack(check(signed, value), ENTRY_BYTES_MAX)
}

/**
 * Unpacks the bytes and checks the origin. The entry itself stays packed and unchecked.
 *
 * @throws only FrameError.
 */
export function decodeSigned(packed: Uint8Array): SignedBytes {
  return check(signed, unpack(packed, ENTRY_BYTES_MAX))
}

/** Returns only the entry, for code that doesn't need the author. @throws only FrameError. */
export function decodeEntryWithoutSignature(packed: Uint8Array): LogEntry {
  const { entry, mark } = decodeSigned(packed)
  return decodeEntry(entry, mark.level)
}

/**
 * The fields of a line in the audit log, in the order in which `auditLine` writes them. At level 2
 * of the log there are two more.
 */
const fields = [
  z.string(),
  count.nullable(),
  count.nullable(),
  id.nullable(),
  z.string().nullable(),
  id,
  millis,
  count,
  id,
  id,
] as const
const line = z.union([z.tuple(fields), z.tuple([...fields, count, capability.nullable()])])

/** Parses a line of the audit log. Returns null if the text isn't such a line. */
export function readAuditLine(text: string): AuditRow | null {
  const { data } = line.safeParse(parseJson(text))
  return data === undefined ? null : rowOfFields(data)
}

/** The blob `logout-record`. It is JSON, to which later releases may add fields. */

import * as z from "zod"

import { tryOrNull } from "../../core/base/errors.ts"
import type { LogoutRecord } from "../../core/refresh/logout-record.ts"
import type { Epoch } from "../../core/refresh/types.ts"

export interface StoredLogoutRecord extends LogoutRecord {
  /** What the blobs `logout` and `withheld` held when this record was written. */
  readonly copies: { readonly logout: Epoch; readonly withheld: Epoch }
}

/** JSON has null for an infinite number. */
const epoch = z
  .number()
  .nonnegative()
  .nullable()
  .transform((value) => value ?? Infinity)
const range = z.object({ incarnation: z.number().nonnegative(), upTo: epoch })
const record = z.object({
  ends: range,
  withholds: range,
  revokes: z.boolean(),
  copies: z.object({ logout: epoch, withheld: epoch }),
})

export function encodeLogoutRecord(stored: StoredLogoutRecord): Uint8Array {
  return Buffer.from(JSON.stringify(stored), "utf8")
}

/** Returns null if the blob is damaged. */
export function decodeLogoutRecord(bytes: Uint8Array): StoredLogoutRecord | null {
  return tryOrNull(() => record.parse(JSON.parse(Buffer.from(bytes).toString("utf8"))))
}

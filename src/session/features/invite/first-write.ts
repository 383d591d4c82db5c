/**
 * Tells the inviter whether a device that it has welcomed through the storage has started. A device
 * that was ended before it saved its welcome has the same entry in the log, and even votes. But one
 * that starts needs an election for its log, and so writes the witness's object.
 */

import { once } from "node:events"

import { tryOrNull } from "../../../core/base/errors.ts"
import { withTimeoutOrNull } from "../../../core/base/wait.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { Crypto, Identity } from "../../../core/ports/crypto.ts"
import { decodeAdmission } from "../../../io/wire/admission.ts"
import { openObject } from "../../../member/storage-witness/object.ts"
import { asStorageError, type MailboxStorage, pollMsOf } from "./mailbox.ts"

/** The new device has to find its welcome, start, and read and write once. In ms. */
const START_MS = 45_000

export interface FirstWriteOptions {
  readonly admission: Uint8Array
  readonly clock: Clock
  readonly crypto: Crypto
  /** The inviter's. */
  readonly identity: Identity
  /** Opens the object of the cluster's storage witness. */
  readonly witnessOf: (clusterId: string) => Omit<MailboxStorage, "swap">
  /** Aborts when the answer is no longer needed. */
  readonly signal: AbortSignal
}

/** Only reads, so it doesn't compete with the new device. @returns false if no write has come. */
export async function awaitFirstWrite(options: FirstWriteOptions): Promise<boolean> {
  const { clock, crypto, identity, signal } = options
  const { founders, member } = decodeAdmission(options.admission)
  const object = options.witnessOf(founders.clusterId)
  const reader = { crypto, founders, identity, self: member }
  // A false writer could only change what the user is told.
  const hasWritten = (bytes: Uint8Array): boolean =>
    openObject(bytes, reader, () => true).writes.some(({ by }) => by === member)
  const untilMs = clock.nowMs() + START_MS
  const aborted = once(signal, "abort")
  while (!signal.aborted) {
    try {
      const found = await object.read()
      if (found !== null && tryOrNull(() => hasWritten(found.bytes)) === true) return true
    } catch (error) {
      if (asStorageError(error).isDenial) break
    }
    if (clock.nowMs() >= untilMs) break
    await withTimeoutOrNull(clock, pollMsOf(object), aborted)
  }
  return false
}

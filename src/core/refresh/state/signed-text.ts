/**
 * The text that a member signs when it submits a token pair: every field of the result, in a fixed
 * form. The signature is made in `src/io/crypto`.
 */

import type { EncryptedToken, TokenPair, LockNumber } from "../types.ts"

/** Each hybrid key and wrapped key in a roster has over a kilobyte, so this is a table. */
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"))

export const hex = (bytes: Uint8Array): string => bytes.reduce((text, byte) => text + HEX[byte], "")

const encrypted = (value: EncryptedToken): string =>
  `${value.algorithm}.${value.key}.${hex(value.bytes)}`

/**
 * Returns the text that is signed. Strings from outside are written as JSON, so that the content of
 * one field can't look like two fields.
 *
 * If this text changes, members of different releases reject each other's results. So a change
 * also has to raise the number in `quorate result 1`.
 */
export function resultStatement(
  clusterId: string,
  pair: TokenPair,
  lock: LockNumber | null,
): string {
  return [
    "quorate result 1",
    clusterId,
    pair.epoch,
    pair.generation,
    pair.lineage,
    pair.parent ?? "-",
    lock ?? "-",
    encrypted(pair.accessBox),
    encrypted(pair.refreshBox),
    pair.issuedAtMs,
    pair.lifetimeMs,
    pair.refreshLifetimeMs ?? "-",
    JSON.stringify(pair.scope),
    JSON.stringify(pair.subject),
    pair.resent,
    pair.by,
  ].join("\n")
}

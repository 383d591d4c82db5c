/**
 * Implements the port `Crypto` with `node:crypto`. It also computes a token's lineage, which is the
 * hash that stands for a refresh token in the log.
 */

import { createHmac, hash, randomBytes } from "node:crypto"

import type { Crypto } from "../../core/ports/crypto.ts"
import { sealToX25519OrHybrid } from "./hybrid.ts"
import { keyring } from "./keyring.ts"
import { verify } from "./member-key.ts"
import { sealerTo } from "./sealed-to.ts"

/**
 * The hex digits of a lineage. Its 128 bits are enough to make sure that no two tokens of an
 * account have the same one.
 */
const LINEAGE_DIGITS = 32
/** The length of a digest, in characters of six bits each. */
const DIGEST_CHARACTERS = 22

/** This object has no state, because `keyring()` returns a new keyring each time. */
export const nodeCrypto: Crypto = {
  randomBytes: (length) => new Uint8Array(randomBytes(length)),
  sealTo: sealToX25519OrHybrid,
  sealerTo,
  verify,
  digest: (data) => hash("sha256", data, "base64url").slice(0, DIGEST_CHARACTERS),
  lineage: (clusterId, refreshToken) =>
    createHmac("sha256", clusterId).update(refreshToken).digest("hex").slice(0, LINEAGE_DIGITS),
  keyring,
}

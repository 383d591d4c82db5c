/**
 * X-Wing (draft-connolly-cfrg-xwing-kem) combines X25519 with ML-KEM-768. An attacker who breaks
 * only one of them learns nothing. `hybrid.ts` loads this file only when it is needed, because its
 * library is large. The names in this file are those of the draft.
 *
 * That library has X-Wing too (`ml_kem768_x25519`), but computes X25519 in JavaScript and derives
 * the key pair again for each decapsulation. With it, a starting member blocks its application half
 * as long again (`npm run bench -- open`).
 */

import { randomBytes } from "node:crypto"

import { sha3_256, shake256 } from "@noble/hashes/sha3.js"
import { ml_kem768 } from "@noble/post-quantum/ml-kem.js"

import { tryOrNull } from "../../core/base/errors.ts"
import { concat, KEY_BYTES, utf8 } from "./aead.ts"
import { x25519SharedSecret, privateKey, publicBytes } from "./keys.ts"

const LABEL = utf8("\\.//^\\")
const { publicKey: ML_KEM_KEY_BYTES = 0, cipherText: ML_KEM_ENC_BYTES = 0 } = ml_kem768.lengths

/** Opens secrets that were encapsulated for `publicKey`. */
export interface Decapsulator {
  /** Has 1,216 bytes. */
  readonly publicKey: Uint8Array
  /**
   * Returns the shared secret, or null if the bytes can't be a ciphertext. If the ciphertext was
   * changed or is for another key, the result is another secret.
   */
  decapsulate(enc: Uint8Array): Uint8Array | null
}

export interface SharedSecret {
  readonly secret: Uint8Array
  readonly enc: Uint8Array
}

/** Derives the key pair from a 32-byte seed. */
export function decapsulator(seed: Uint8Array): Decapsulator {
  const expanded = shake256(seed, { dkLen: 3 * KEY_BYTES })
  const mlKem = ml_kem768.keygen(expanded.subarray(0, 2 * KEY_BYTES))
  const x25519 = privateKey("X25519", expanded.subarray(2 * KEY_BYTES))
  const x25519Key = publicBytes(x25519)
  return {
    publicKey: concat(mlKem.publicKey, x25519Key),
    decapsulate: (enc) => {
      if (enc.length !== ML_KEM_ENC_BYTES + KEY_BYTES) return null
      const ephemeral = enc.subarray(ML_KEM_ENC_BYTES)
      const dh = x25519SharedSecret(x25519, ephemeral)
      if (dh === null) return null
      const inner = ml_kem768.decapsulate(enc.subarray(0, ML_KEM_ENC_BYTES), mlKem.secretKey)
      return combined(inner, dh, ephemeral, x25519Key)
    },
  }
}

/**
 * Makes a shared secret for a public key. Returns null if the key can't be used.
 *
 * @param coins 64 random bytes. Only tests choose them.
 */
export function encapsulate(
  recipient: Uint8Array,
  coins: Uint8Array = randomBytes(2 * KEY_BYTES),
): SharedSecret | null {
  const x25519Key = recipient.subarray(ML_KEM_KEY_BYTES)
  const own = privateKey("X25519", coins.subarray(KEY_BYTES))
  const dh = x25519Key.length === KEY_BYTES ? x25519SharedSecret(own, x25519Key) : null
  const mlKemKey = recipient.subarray(0, ML_KEM_KEY_BYTES)
  // Fails for a key whose numbers are out of range (FIPS 203 §7.2).
  const inner = tryOrNull(() => ml_kem768.encapsulate(mlKemKey, coins.subarray(0, KEY_BYTES)))
  if (dh === null || inner === null) return null
  const ephemeral = publicBytes(own)
  return {
    secret: combined(inner.sharedSecret, dh, ephemeral, x25519Key),
    enc: concat(inner.cipherText, ephemeral),
  }
}

function combined(...parts: readonly Uint8Array[]): Uint8Array {
  return sha3_256(concat(...parts, LABEL))
}

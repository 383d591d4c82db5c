/**
 * Encrypts with AES-256-GCM, the only symmetric cipher of the program's own formats. This file
 * decides the layout (nonce, ciphertext, tag) and the nonce. Callers choose the key and the
 * associated data.
 */

import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  randomBytes,
} from "node:crypto"

import { type QuorateError, storeError } from "../../core/base/errors.ts"

export const NONCE_BYTES = 12
const TAG_BYTES = 16

const GCM = "aes-256-gcm"
/** The second one is for libp2p. Node has a type for each of them, but they work alike. */
type CipherName = typeof GCM | "chacha20-poly1305"

/** The length of every symmetric key here, in bytes. */
export const KEY_BYTES = 32

/**
 * Encrypts under a fresh nonce. Random nonces are safe for 2^32 messages with one key, and a member
 * writes only a few an hour.
 *
 * The nonce depends on the message, and not only on random bytes. Consider a virtual machine that
 * is copied while it runs: both copies draw the same random bytes. If the two then encrypted
 * different messages with one nonce, an attacker could compare the messages and forge new ones.
 */
export function aeadSeal(
  key: Uint8Array,
  plain: Uint8Array,
  associated: Uint8Array,
  random: Uint8Array = randomBytes(KEY_BYTES),
): Uint8Array {
  // The nonce has its own key, so that the cipher's key is used for one purpose only.
  const nonceKey = createHmac("sha256", key).update("quorate nonce").digest()
  const hmac = createHmac("sha256", nonceKey).update(random)
  const length = new Uint8Array(Uint32Array.of(associated.length).buffer)
  const digest = hmac.update(length).update(associated).update(plain).digest()
  const nonce = digest.subarray(0, NONCE_BYTES)
  return concat(nonce, encrypt(key, nonce, plain, associated))
}

/**
 * Returns null if the key, the bytes or the associated data differ from those of {@link aeadSeal}.
 */
export function aeadOpen(
  key: Uint8Array,
  sealed: Uint8Array,
  associated: Uint8Array,
): Uint8Array | null {
  return decrypt(key, sealed.subarray(0, NONCE_BYTES), sealed.subarray(NONCE_BYTES), associated)
}

/** Returns ciphertext and tag. The caller must never use the same nonce twice. */
export function encrypt(
  key: Uint8Array,
  nonce: Uint8Array,
  plain: Uint8Array,
  associated: Uint8Array = new Uint8Array(0),
  cipherName: CipherName = GCM,
): Uint8Array {
  const cipher = createCipheriv(cipherName as typeof GCM, createSecretKey(key), nonce, {
    authTagLength: TAG_BYTES,
  })
  cipher.setAAD(associated)
  return concat(cipher.update(plain), cipher.final(), cipher.getAuthTag())
}

/** Returns null if the tag is wrong. OpenSSL compares it in constant time. */
export function decrypt(
  key: Uint8Array,
  nonce: Uint8Array,
  sealed: Uint8Array,
  associated: Uint8Array = new Uint8Array(0),
  cipherName: CipherName = GCM,
): Uint8Array | null {
  if (nonce.length !== NONCE_BYTES || sealed.length < TAG_BYTES) return null
  const decipher = createDecipheriv(cipherName as typeof GCM, createSecretKey(key), nonce, {
    authTagLength: TAG_BYTES,
  })
  decipher.setAAD(associated)
  decipher.setAuthTag(sealed.subarray(-TAG_BYTES))
  const plain = decipher.update(sealed.subarray(0, -TAG_BYTES))
  try {
    return concat(plain, decipher.final())
  } catch {
    // The tag is wrong, since nothing else can fail here. Drop the text that was decrypted before
    // the check.
    plain.fill(0)
    return null
  }
}

/**
 * Joins the parts in a new array. Unlike `Buffer.concat`, it never shares memory with other
 * secrets.
 */
export function concat(...parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let offset = 0
  for (const part of parts) {
    whole.set(part, offset)
    offset += part.length
  }
  return whole
}

export function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text)
}

/**
 * Makes the error `KEY_UNUSABLE`. Its message must never contain a key, a token or a text from
 * OpenSSL.
 */
export function keyUnusable(what: string, hint?: string): QuorateError {
  return storeError("KEY_UNUSABLE", what, hint)
}

/**
 * HPKE (RFC 9180) for single messages in base mode, without associated data: DHKEM(X25519,
 * HKDF-SHA256), HKDF-SHA256, AES-256-GCM. The names are those of the RFC.
 *
 * It is synchronous, because the state machine opens token keys while it applies an entry of the
 * log. Libraries such as `@hpke/core` use WebCrypto, whose calls are all asynchronous.
 */

import { createHmac, createSecretKey, generateKeyPairSync, type KeyObject } from "node:crypto"

import { invariant } from "../../core/base/assert.ts"
import { concat, decrypt, encrypt, KEY_BYTES, utf8 } from "./aead.ts"
import { x25519SharedSecret, publicBytes } from "./keys.ts"

/** The result of a {@link Sender}: the encapsulated key, then ciphertext and tag. */
export interface Encapsulated {
  readonly enc: Uint8Array
  readonly ciphertext: Uint8Array
}

const VERSION = utf8("HPKE-v1")
/** RFC 9180 §4.1: "KEM", then DHKEM(X25519, HKDF-SHA256). */
const KEM_SUITE = concat(utf8("KEM"), Uint8Array.of(0x00, 0x20))
/** RFC 9180 §5.1: "HPKE", then KEM, HKDF-SHA256 and AES-256-GCM. */
const HPKE_SUITE = concat(utf8("HPKE"), Uint8Array.of(0x00, 0x20, 0x00, 0x01, 0x00, 0x02))
/** The same suite with MLKEM768-X25519 (draft-ietf-hpke-pq), which is X-Wing. */
export const X_WING_SUITE: Uint8Array = concat(
  utf8("HPKE"),
  Uint8Array.of(0x64, 0x7a, 0x00, 0x01, 0x00, 0x02),
)
const MODE_BASE = Uint8Array.of(0)
const NONCE_BYTES = 12
const NOTHING = new Uint8Array(0)

/** Ready to encrypt one message. All work that doesn't need the message is already done. */
export interface Sender {
  readonly enc: Uint8Array
  /**
   * Encrypts the message. This works only once, because a second message would get the same nonce.
   *
   * @throws InvariantError the second time.
   */
  seal(plain: Uint8Array): Uint8Array
}

/**
 * Prepares one message to an X25519 public key. Returns null if the key can't be used.
 *
 * @see RFC 9180 §5.1.1
 */
export function hpkeSender(recipient: Uint8Array, info: Uint8Array): Sender | null {
  if (recipient.length !== KEY_BYTES) return null
  const ephemeral = generateKeyPairSync("x25519")
  const dh = x25519SharedSecret(ephemeral.privateKey, recipient)
  if (dh === null) return null
  const enc = publicBytes(ephemeral.publicKey)
  const { key, nonce } = hpkeKeySchedule(
    HPKE_SUITE,
    extractAndExpand(dh, concat(enc, recipient)),
    info,
  )
  let isUsed = false
  return {
    enc,
    seal: (plain) => {
      invariant(!isUsed, "a nonce was reused")
      isUsed = true
      return encrypt(key, nonce, plain)
    },
  }
}

/**
 * Decrypts a message to `recipient`'s public key. Returns null if the key or `info` differs from
 * the sender's, or if the message was changed.
 *
 * @see RFC 9180 §6.1
 */
export function hpkeOpen(
  recipient: KeyObject,
  info: Uint8Array,
  sealed: Encapsulated,
): Uint8Array | null {
  if (sealed.enc.length !== KEY_BYTES) return null
  const dh = x25519SharedSecret(recipient, sealed.enc)
  if (dh === null) return null
  const shared = extractAndExpand(dh, concat(sealed.enc, publicBytes(recipient)))
  const { key, nonce } = hpkeKeySchedule(HPKE_SUITE, shared, info)
  return decrypt(key, nonce, sealed.ciphertext)
}

/** ExtractAndExpand, RFC 9180 §4.1. */
function extractAndExpand(dh: Uint8Array, context: Uint8Array): Uint8Array {
  const prk = labeledExtract(KEM_SUITE, NOTHING, "eae_prk", dh)
  return labeledExpand(KEM_SUITE, prk, "shared_secret", context, 32)
}

/**
 * KeySchedule, RFC 9180 §5.1, in base mode, which has no pre-shared key.
 *
 * @param shared the secret from the suite's KEM.
 */
export function hpkeKeySchedule(
  suite: Uint8Array,
  shared: Uint8Array,
  info: Uint8Array,
): { readonly key: Uint8Array; readonly nonce: Uint8Array } {
  const pskIdHash = labeledExtract(suite, NOTHING, "psk_id_hash", NOTHING)
  const infoHash = labeledExtract(suite, NOTHING, "info_hash", info)
  const context = concat(MODE_BASE, pskIdHash, infoHash)
  const secret = labeledExtract(suite, shared, "secret", NOTHING)
  return {
    key: labeledExpand(suite, secret, "key", context, KEY_BYTES),
    nonce: labeledExpand(suite, secret, "base_nonce", context, NONCE_BYTES),
  }
}

function labeledExtract(
  suite: Uint8Array,
  salt: Uint8Array,
  label: string,
  material: Uint8Array,
): Uint8Array {
  return hmac(salt, concat(VERSION, suite, utf8(label), material))
}

/**
 * One block of HKDF-Expand (RFC 5869 §2.3) is enough, because nothing here is longer than 32 bytes.
 */
function labeledExpand(
  suite: Uint8Array,
  prk: Uint8Array,
  label: string,
  info: Uint8Array,
  length: number,
): Uint8Array {
  const labeled = concat(Uint8Array.of(0, length), VERSION, suite, utf8(label), info)
  return hmac(prk, concat(labeled, Uint8Array.of(1))).slice(0, length)
}

function hmac(key: Uint8Array, data: Uint8Array): Uint8Array {
  // Node needs half the time if it gets a key object instead of the same bytes.
  return new Uint8Array(createHmac("sha256", createSecretKey(key)).update(data).digest())
}

/**
 * Encrypts bytes for a single member with X25519. The first byte names the algorithm. `hybrid.ts`
 * has another algorithm, which the refresh worker doesn't need.
 */

import type { KeyObject } from "node:crypto"

import { concat, KEY_BYTES, keyUnusable, utf8 } from "./aead.ts"
import { hpkeOpen, hpkeSender } from "./hpke.ts"

/**
 * The first byte of the result. It stands for HPKE in base mode with DHKEM(X25519, HKDF-SHA256),
 * HKDF-SHA256 and AES-256-GCM.
 */
const X25519_A256GCM = 1

/**
 * Encrypts for a public X25519 key, in two steps, so that the slow step can be done before the
 * message is known. The returned function encrypts a single message. The layout is algorithm,
 * encapsulated key, ciphertext, tag.
 *
 * @throws QuorateError `KEY_UNUSABLE` if `recipient` is not a valid public key.
 */
export function sealerTo(
  recipient: Uint8Array,
  context: string,
): (plain: Uint8Array) => Uint8Array {
  const sender = hpkeSender(recipient, hpkeInfo(context))
  if (sender === null) throw keyUnusable("a member's encryption key is invalid")
  return (plain) => concat(Uint8Array.of(X25519_A256GCM), sender.enc, sender.seal(plain))
}

/**
 * Decrypts with the private key.
 *
 * @throws QuorateError `KEY_UNUSABLE` if the message was not made for this key and context.
 */
export function openSealed(own: KeyObject, sealed: Uint8Array, context: string): Uint8Array {
  const [algorithm] = sealed
  if (algorithm !== X25519_A256GCM)
    throw keyUnusable(`"${context}" has a format that this version doesn't know`)
  const enc = sealed.subarray(1, 1 + KEY_BYTES)
  const ciphertext = sealed.subarray(1 + KEY_BYTES)
  const plain = hpkeOpen(own, hpkeInfo(context), { enc, ciphertext })
  if (plain === null) throw keyUnusable(`"${context}" was encrypted for another profile`)
  return plain
}

/** Binds a message to its context, so that it can't be decrypted for another purpose. */
export function hpkeInfo(context: string): Uint8Array {
  return utf8(`quorate seal-to\0${context}`)
}

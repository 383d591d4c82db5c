/**
 * A member's public name, `z6Mk...`. It is the multibase form of the member's Ed25519 key, as in
 * `did:key` (W3C). This file checks such names, and the signatures of members.
 */

import { hash, type KeyObject, verify as verifySignature } from "node:crypto"

import { base58btc } from "multiformats/bases/base58"

import { equalBytes } from "../../core/base/bytes.ts"
import { tryOrNull, usageError } from "../../core/base/errors.ts"
import { setInBoundedMap } from "../../core/base/newest.ts"
import { concat, KEY_BYTES } from "./aead.ts"
import { publicKey } from "./keys.ts"

/** Multicodec `ed25519-pub` as a varint. */
const ED25519_PUB: Uint8Array = Uint8Array.of(0xed, 0x01)
/**
 * The letter "z", then 34 bytes in base 58. The first two bytes are always the same, so the name
 * has 47 characters and begins with "z6Mk".
 */
const MEMBER_KEY: RegExp = /^z6Mk[1-9A-HJ-NP-Za-km-z]{44}$/
const SIGNATURE_BYTES = 64

/** Returns the name `z6Mk...` of a 32-byte Ed25519 public key. */
export function memberKeyOf(publicKeyBytes: Uint8Array): string {
  return base58btc.encode(concat(ED25519_PUB, publicKeyBytes))
}

/**
 * Returns the 32 bytes of a member key.
 *
 * @throws QuorateError `USAGE` if the text is not exactly one member key.
 */
export function publicKeyOf(memberKey: string): Uint8Array {
  const bytes = MEMBER_KEY.test(memberKey) ? base58btc.decode(memberKey) : null
  const fits =
    bytes !== null &&
    bytes.length === ED25519_PUB.length + KEY_BYTES &&
    equalBytes(bytes.subarray(0, ED25519_PUB.length), ED25519_PUB)
  if (!fits) throw usageError("USAGE", "not a member key (z6Mk and 44 characters)")
  return new Uint8Array(bytes.subarray(ED25519_PUB.length))
}

/**
 * A short form for users who compare two screens: 80 bits of the key's SHA-256, in five groups of
 * four hex digits.
 */
export function fingerprint(memberKey: string): string {
  const hex = hash("sha256", publicKeyOf(memberKey)).slice(0, 20)
  return (hex.match(/.{4}/g) ?? []).join("-")
}

/**
 * Caches key objects, because making one costs more than checking a signature. There is room for
 * the members of two clusters of the largest size.
 */
const verifiers = new Map<string, KeyObject>()
const VERIFIERS_MAX = 256

function verifier(memberKey: string): KeyObject {
  const keyInCache = verifiers.get(memberKey)
  if (keyInCache !== undefined) return keyInCache
  const created = publicKey("Ed25519", publicKeyOf(memberKey))
  setInBoundedMap(verifiers, memberKey, created, VERIFIERS_MAX)
  return created
}

/**
 * Returns true if `memberKey` has signed `message` (Ed25519). Never throws, whatever a peer has
 * sent.
 */
export function verify(memberKey: string, message: Uint8Array, signature: Uint8Array): boolean {
  if (signature.length !== SIGNATURE_BYTES) return false
  return tryOrNull(() => verifySignature(null, message, verifier(memberKey), signature)) ?? false
}

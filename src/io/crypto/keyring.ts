/**
 * Encrypts tokens with the cluster's token keys. This file decides what an encrypted token is bound
 * to, so that it can't be used in another place. The log decides which member gets which key
 * (docs/internals/protocol.md, "Encryption").
 */

import { timingSafeEqual } from "node:crypto"

import { invariant } from "../../core/base/assert.ts"
import {
  refreshTokenAlgorithm,
  type EncryptionContext,
  hasRefreshParameters,
  type KeyPurpose,
  type Keyring,
} from "../../core/ports/crypto.ts"
import { aeadOpen, aeadSeal, concat, KEY_BYTES, keyUnusable, utf8 } from "./aead.ts"
import { sealToX25519OrHybrid } from "./hybrid.ts"

/** AES-256-GCM with a numbered key of the cluster. The bytes are nonce, ciphertext and tag. */
const ALGORITHM = "A256GCM"

/**
 * Makes an empty keyring. It copies the keys that it gets, and returns them only encrypted for a
 * member (`wrap`).
 */
export function keyring(): Keyring {
  const keys: Record<KeyPurpose, Map<number, Uint8Array>> = {
    access: new Map(),
    refresh: new Map(),
  }
  const add = (number: number, purpose: KeyPurpose, key: Uint8Array): void => {
    invariant(Number.isSafeInteger(number) && number > 0, "token keys are numbered from 1")
    if (key.length !== KEY_BYTES)
      throw keyUnusable(`token key ${number} has ${key.length} bytes, not 32`)
    const known = keys[purpose].get(number)
    if (known !== undefined && !timingSafeEqual(known, key))
      throw keyUnusable(`token key ${number} already exists and is different`)
    keys[purpose].set(number, key.slice())
  }
  const keyOf = (number: number, purpose: KeyPurpose): Uint8Array => {
    const key = keys[purpose].get(number)
    if (key === undefined) throw keyUnusable(`token key ${number} is not on this device`)
    return key
  }
  return {
    add: (number, purpose, key) => {
      if (purpose !== "both") return add(number, purpose, key)
      add(number, "access", key.subarray(0, KEY_BYTES))
      add(number, "refresh", key.subarray(KEY_BYTES))
    },
    has: (number, purpose) => keys[purpose].has(number),
    wrap: (number, purpose, publicKey, context) => {
      const wrapped =
        purpose === "both"
          ? concat(keyOf(number, "access"), keyOf(number, "refresh"))
          : keyOf(number, purpose)
      return sealToX25519OrHybrid(publicKey, wrapped, context)
    },
    seal: (plain, context, withRefreshParameters = false) => {
      const own = keys[keyPurpose(context)]
      const number = Math.max(0, ...own.keys())
      const key = own.get(number)
      if (key === undefined)
        throw keyUnusable(`this device has no key to encrypt a token (${context.purpose})`)
      const algorithm = refreshTokenAlgorithm(ALGORITHM, withRefreshParameters)
      const bytes = aeadSeal(key, plain, tokenPlace(algorithm, number, context))
      return { algorithm, key: number, bytes }
    },
    open: (encrypted, context) => {
      const { algorithm } = encrypted
      if (algorithm !== refreshTokenAlgorithm(ALGORITHM, hasRefreshParameters(encrypted)))
        throw keyUnusable(
          `an encrypted token (${context.purpose}) has an algorithm that this version doesn't know`,
        )
      const key = keyOf(encrypted.key, keyPurpose(context))
      const plain = aeadOpen(key, encrypted.bytes, tokenPlace(algorithm, encrypted.key, context))
      if (plain === null)
        throw keyUnusable(
          `an encrypted token was modified, or belongs to another context (${context.purpose})`,
        )
      return plain
    },
  }
}

/**
 * A client secret is protected like a refresh token: members that may only read access tokens, and
 * witnesses, can't open it.
 */
function keyPurpose(context: EncryptionContext): KeyPurpose {
  return context.purpose === "access" ? "access" : "refresh"
}

/**
 * Returns a text that is different for each place where a token can be stored. The text is a JSON
 * array, because different words can give the same text when they are joined.
 */
function tokenPlace(algorithm: string, number: number, context: EncryptionContext): Uint8Array {
  const { clusterId, epoch, generation, parent, purpose } = context
  return utf8(
    JSON.stringify([
      "quorate box",
      algorithm,
      number,
      clusterId,
      epoch,
      generation,
      parent,
      purpose,
    ]),
  )
}

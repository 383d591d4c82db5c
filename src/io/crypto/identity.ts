/**
 * A profile's identity: an Ed25519 key that names the member and signs, an X25519 key that
 * decrypts, and a hybrid key that is derived from the first one (`hybrid.ts`). This file decides
 * how these keys are made and stored. Private keys leave this file only encrypted, except for the
 * seed that the transport needs for its handshake.
 */

import { randomBytes, sign } from "node:crypto"
import { invariant } from "../../core/base/assert.ts"
import { HYBRID_WRAP_TAG } from "../../core/refresh/state/token-keys.ts"
import type { AtRestCipher, Identity } from "../../core/ports/crypto.ts"
import { concat, KEY_BYTES, keyUnusable } from "./aead.ts"
import { hybridOpener } from "./hybrid.ts"
import { privateKey, publicBytes } from "./keys.ts"
import { memberKeyOf } from "./member-key.ts"
import { openSealed } from "./sealed-to.ts"

/** Binds the encrypted identity to its file. */
const CONTEXT = "identity"
const FORMAT = 1
const SECRET_BYTES: number = 2 * KEY_BYTES

/**
 * Makes a new identity. Also returns its encrypted form, which is the content of the file
 * `identity`.
 */
export function createIdentity(atRest: AtRestCipher): {
  readonly identity: Identity
  readonly sealed: Uint8Array
} {
  const secret = new Uint8Array(randomBytes(SECRET_BYTES))
  const sealed = atRest.seal(concat(Uint8Array.of(FORMAT), secret), CONTEXT)
  return { identity: identityFrom(secret), sealed }
}

/**
 * Decrypts the result of {@link createIdentity}.
 *
 * @throws QuorateError `KEY_UNUSABLE` if `atRest` has another key.
 */
export function openIdentity(sealed: Uint8Array, atRest: AtRestCipher): Identity {
  const plain = atRest.open(sealed, CONTEXT)
  if (plain[0] !== FORMAT || plain.length !== 1 + SECRET_BYTES)
    throw keyUnusable("the encrypted identity has a format that this version doesn't know")
  return identityFrom(plain.slice(1))
}

/**
 * Makes an identity from 64 secret bytes: the Ed25519 seed, then the X25519 scalar. The same bytes
 * always give the same identity.
 */
export function identityFrom(secret: Uint8Array): Identity {
  invariant(secret.length === SECRET_BYTES, `an identity has ${SECRET_BYTES} secret bytes`)
  const signingSeed = secret.slice(0, KEY_BYTES)
  const signing = privateKey("Ed25519", signingSeed)
  const opening = privateKey("X25519", secret.subarray(KEY_BYTES))
  const hybrid = hybridOpener(signingSeed)
  return {
    memberKey: memberKeyOf(publicBytes(signing)),
    encryptionKey: publicBytes(opening),
    signingSeed,
    sign: (message) => new Uint8Array(sign(null, message, signing)),
    hybridKey: () => hybrid.key(),
    open: (sealed, context) =>
      sealed[0] === HYBRID_WRAP_TAG
        ? hybrid.open(sealed, context)
        : openSealed(opening, sealed, context),
  }
}

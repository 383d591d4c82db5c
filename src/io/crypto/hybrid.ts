/**
 * Encrypts token keys for one member with X25519 and ML-KEM-768 together, so that a future quantum
 * computer can't decrypt them from recorded traffic. This file decides how a member's key pair is
 * derived from its identity, and how the encrypted bytes are laid out. The algorithm is in
 * `x-wing.ts`, which is loaded only if a cluster has such keys.
 */

import { hkdfSync } from "node:crypto"
import { awaitLazyImport } from "../../core/base/late.ts"
import { HYBRID_WRAP_TAG } from "../../core/refresh/state/token-keys.ts"
import { concat, decrypt, encrypt, KEY_BYTES, keyUnusable } from "./aead.ts"
import { hpkeKeySchedule, X_WING_SUITE } from "./hpke.ts"
import { hpkeInfo, sealerTo } from "./sealed-to.ts"
import type * as XWing from "./x-wing.ts"

const ENC_BYTES = 1_120

let library: typeof XWing | null = null

/** @throws QuorateError `RESTART_NEEDED`. */
export async function loadHybridCode(): Promise<typeof XWing> {
  return (library ??= await awaitLazyImport(import("./x-wing.ts")))
}

/** Opens messages that were encrypted for a member's hybrid key. */
export interface HybridOpener {
  /** Returns the public key of 1,216 bytes. The first call loads the library. */
  key(): Promise<Uint8Array>
  /**
   * @throws QuorateError `KEY_UNUSABLE` if the message was not made for this key and context, or if
   *   `key()` has not resolved yet.
   */
  open(sealed: Uint8Array, context: string): Uint8Array
}

/**
 * @param signingSeed the seed of the identity's Ed25519 key. The X25519 key would not be safe here,
 *   because a quantum computer can find that private key from the public one. From a public Ed25519
 *   key it finds only the scalar, which is a hash of the seed.
 */
export function hybridOpener(signingSeed: Uint8Array): HybridOpener {
  let pair: XWing.Decapsulator | null = null
  const load = async (): Promise<Uint8Array> => {
    const { decapsulator } = await loadHybridCode()
    const seed = hkdfSync("sha256", signingSeed, "", "quorate hybrid key", KEY_BYTES)
    pair = decapsulator(new Uint8Array(seed))
    return pair.publicKey
  }
  let loading: Promise<Uint8Array> | null = null
  const key = (): Promise<Uint8Array> =>
    (loading ??= load().catch((error: unknown) => {
      loading = null
      throw error
    }))
  return {
    key,
    open: (sealed, context) => {
      if (pair === null) throw keyUnusable(`"${context}" can't be decrypted yet`)
      const secret = pair.decapsulate(sealed.subarray(1, 1 + ENC_BYTES))
      const plain = secret && decrypted(secret, sealed.subarray(1 + ENC_BYTES), context)
      if (plain === null) throw keyUnusable(`"${context}" was encrypted for another profile`)
      return plain
    },
  }
}

function decrypted(secret: Uint8Array, sealed: Uint8Array, context: string): Uint8Array | null {
  const { key, nonce } = hpkeKeySchedule(X_WING_SUITE, secret, hpkeInfo(context))
  return decrypt(key, nonce, sealed)
}

/**
 * Encrypts for one of a member's two public keys: its X25519 key or its hybrid key. For a hybrid
 * key the library must be loaded, so call {@link HybridOpener.key} first. The layout is algorithm,
 * encapsulated key, ciphertext, tag.
 *
 * @throws QuorateError `KEY_UNUSABLE` if `recipient` is not a valid public key.
 */
export function sealToX25519OrHybrid(
  recipient: Uint8Array,
  plain: Uint8Array,
  context: string,
): Uint8Array {
  if (recipient.length === KEY_BYTES) return sealerTo(recipient, context)(plain)
  const encapsulated = library?.encapsulate(recipient) ?? null
  if (encapsulated === null) throw keyUnusable("a member's hybrid key is invalid")
  const { key, nonce } = hpkeKeySchedule(X_WING_SUITE, encapsulated.secret, hpkeInfo(context))
  return concat(Uint8Array.of(HYBRID_WRAP_TAG), encapsulated.enc, encrypt(key, nonce, plain))
}

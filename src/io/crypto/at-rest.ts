/**
 * Encrypts a profile's small files with its 32-byte key, and binds each one to its name.
 * `io/machine/keys/profile-key.ts` decides where the key is kept.
 */

import type { AtRestCipher } from "../../core/ports/crypto.ts"
import { aeadOpen, aeadSeal, concat, KEY_BYTES, keyUnusable, utf8 } from "./aead.ts"

/** The first two bytes of an encrypted file: version 1, and algorithm 1 (AES-256-GCM). */
const HEADER: Uint8Array = Uint8Array.of(1, 1)

/**
 * Encrypts with `key`, which is copied. The layout is version, algorithm, nonce, ciphertext, tag.
 * Header and context are authenticated, so a file opens only under the name that it was encrypted
 * for.
 *
 * @throws QuorateError `KEY_UNUSABLE` unless the key has 32 bytes.
 */
export function atRest(key: Uint8Array): AtRestCipher {
  if (key.length !== KEY_BYTES)
    throw keyUnusable(`the profile's key has ${key.length} bytes, not 32`)
  const own = key.slice()
  return {
    exportKey: () => Uint8Array.from(own),
    seal: (plain, context) => concat(HEADER, aeadSeal(own, plain, contextBytes(context))),
    open: (sealed, context) => {
      const [version, algorithm] = sealed
      if (version !== HEADER[0] || algorithm !== HEADER[1])
        throw keyUnusable(`"${context}" has a format that this version doesn't know`)
      const plain = aeadOpen(own, sealed.subarray(HEADER.length), contextBytes(context))
      if (plain !== null) return plain
      throw keyUnusable(
        `the profile's key can't decrypt "${context}"`,
        "Restore the key that belongs to this profile, or join the cluster again.",
      )
    },
  }
}

function contextBytes(context: string): Uint8Array {
  return concat(utf8("quorate at-rest\0"), HEADER, utf8(context))
}

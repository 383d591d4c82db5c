/**
 * The primitives of the Noise handshake and transport (Noise_XX_25519_ChaChaPoly_SHA256).
 *
 * libp2p's default uses WebAssembly, which takes several MB of memory, and recognises only
 * Electron's main process as a runtime without ChaCha20-Poly1305. This file uses `node:crypto`, and
 * falls back to JavaScript wherever that cipher is missing. BoringSSL doesn't offer it through
 * `node:crypto`, so that is the case in every Electron process and in Bun.
 */

import { hash, randomBytes } from "node:crypto"

import { type ICryptoInterface, type KeyPair, pureJsCrypto } from "@libp2p/noise"

import { tryOrNull } from "../../core/base/errors.ts"
import { decrypt, encrypt, KEY_BYTES, NONCE_BYTES } from "../crypto/aead.ts"
import { x25519SharedSecret, privateKey, publicBytes } from "../crypto/keys.ts"

const CHACHA = "chacha20-poly1305"

const nativeCipher: Pick<ICryptoInterface, "chaCha20Poly1305Encrypt" | "chaCha20Poly1305Decrypt"> =
  {
    chaCha20Poly1305Encrypt: (plaintext, nonce, associated, key) =>
      encrypt(key, nonce, plaintext.subarray(), associated, CHACHA),
    chaCha20Poly1305Decrypt(ciphertext, nonce, associated, key) {
      const plaintext = decrypt(key, nonce, ciphertext.subarray(), associated, CHACHA)
      if (plaintext === null) throw new Error("invalid authentication tag")
      return plaintext
    },
  }

export function noiseCrypto(): ICryptoInterface {
  return {
    ...pureJsCrypto,
    ...(hasNativeCipher() && nativeCipher),
    hashSHA256: (data) => hash("sha256", data.subarray(), "buffer"),
    generateX25519KeyPair: () => keyPairOf(randomBytes(KEY_BYTES)),
    generateX25519KeyPairFromSeed: keyPairOf,
    generateX25519SharedKey(own, theirs) {
      const secret = x25519SharedSecret(privateKey("X25519", own.subarray()), theirs.subarray())
      if (secret === null) throw new Error("invalid X25519 public key")
      return secret
    },
  }
}

function hasNativeCipher(): boolean {
  const [key, nonce] = [new Uint8Array(KEY_BYTES), new Uint8Array(NONCE_BYTES)]
  return tryOrNull(() => encrypt(key, nonce, new Uint8Array(), undefined, CHACHA)) !== null
}

function keyPairOf(seed: Uint8Array): KeyPair {
  return { privateKey: seed, publicKey: publicBytes(privateKey("X25519", seed)) }
}

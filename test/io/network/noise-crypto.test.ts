/** Compares the Noise primitives with libp2p's own, with and without Node's ChaCha20-Poly1305. */

import crypto, { randomBytes } from "node:crypto"

import { pureJsCrypto as reference } from "@libp2p/noise"
import { describe, expect, test } from "vitest"

import { noiseCrypto } from "../../../src/io/network/noise-crypto.ts"
import { replaceIn } from "../machine/imitated.ts"

function unknownCipher(): never {
  throw new Error("Unknown cipher")
}

const [key, nonce, associated] = [randomBytes(32), randomBytes(12), randomBytes(32)]
const hex = (bytes: { subarray(): Uint8Array }): string =>
  Buffer.from(bytes.subarray()).toString("hex")

describe.each([
  ["OpenSSL", true],
  ["BoringSSL", false],
])("with the ciphers of %s", (_, hasChaCha) => {
  const primitives = () => {
    if (!hasChaCha)
      replaceIn(crypto, { createCipheriv: unknownCipher, createDecipheriv: unknownCipher })
    return noiseCrypto()
  }

  test.each([0, 1, 64, 1_199, 1_200, 65_519])("%i bytes are encrypted as libp2p does", (length) => {
    const ours = primitives()
    const plain = randomBytes(length)

    const sealed = ours.chaCha20Poly1305Encrypt(plain, nonce, associated, key)

    expect(hex(sealed)).toBe(hex(reference.chaCha20Poly1305Encrypt(plain, nonce, associated, key)))
    expect(hex(ours.chaCha20Poly1305Decrypt(sealed, nonce, associated, key))).toBe(hex(plain))
    expect(hex(ours.hashSHA256(plain))).toBe(hex(reference.hashSHA256(plain)))
  })

  test("changed bytes, another key and a truncated tag are rejected", () => {
    const ours = primitives()
    const open = (bytes: Uint8Array, withKey: Uint8Array) => () =>
      ours.chaCha20Poly1305Decrypt(bytes, nonce, associated, withKey)
    const sealed = ours.chaCha20Poly1305Encrypt(randomBytes(9), nonce, associated, key).subarray()

    expect(open(sealed, key)).not.toThrow()
    expect(open(sealed.with(0, sealed[0]! ^ 1), key)).toThrow(/tag/)
    expect(open(sealed, randomBytes(32))).toThrow(/tag/)
    expect(open(sealed.subarray(0, 15), key)).toThrow(Error)
  })
})

test("X25519 agrees with libp2p's, and rejects a low-order key", () => {
  const ours = noiseCrypto()
  const [a, b] = [ours.generateX25519KeyPair(), reference.generateX25519KeyPair()]

  expect(hex(ours.generateX25519SharedKey(a.privateKey, b.publicKey))).toBe(
    hex(reference.generateX25519SharedKey(b.privateKey, a.publicKey)),
  )
  expect(() => ours.generateX25519SharedKey(a.privateKey, new Uint8Array(32))).toThrow(/X25519/)
})

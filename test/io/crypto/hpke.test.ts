// Compares HPKE (RFC 9180) with another implementation (@hpke/core) in both directions, and checks
// that inputs which the RFC forbids are rejected.

import { randomBytes } from "node:crypto"

import { Aes256Gcm, CipherSuite, DhkemX25519HkdfSha256, HkdfSha256 } from "@hpke/core"
import * as fc from "fast-check"
import { expect, test } from "vitest"

import { InvariantError } from "../../../src/core/base/assert.ts"
import { type Encapsulated, hpkeOpen, hpkeSender } from "../../../src/io/crypto/hpke.ts"
import { privateKey, publicBytes } from "../../../src/io/crypto/keys.ts"

const SUITE = new CipherSuite({
  kem: new DhkemX25519HkdfSha256(),
  kdf: new HkdfSha256(),
  aead: new Aes256Gcm(),
})
const SCALAR = new Uint8Array(randomBytes(32))
const OWN = privateKey("X25519", SCALAR)
const PUBLIC = publicBytes(OWN)

const bytes = fc.uint8Array({ maxLength: 300 })

/** An ArrayBuffer with exactly these bytes. */
const exact = (data: Uint8Array): ArrayBuffer => new Uint8Array(data).buffer

function hpkeSeal(info: Uint8Array, plain: Uint8Array): Encapsulated {
  const sender = hpkeSender(PUBLIC, info)
  if (sender === null) throw new Error("not sealed")
  return { enc: sender.enc, ciphertext: sender.seal(plain) }
}

test("data that quorate encrypts with HPKE is decrypted by another implementation", async () => {
  await fc.assert(
    fc.property(bytes, bytes, async (info, plain) => {
      const sealed = hpkeSeal(info, plain)

      const recipientKey = await SUITE.kem.importKey("raw", exact(SCALAR), false)
      const opened = await SUITE.open(
        { recipientKey, enc: exact(sealed.enc), info: exact(info) },
        exact(sealed.ciphertext),
      )

      expect(new Uint8Array(opened)).toEqual(plain)
    }),
    { numRuns: 25 },
  )
})

test("data that another implementation encrypts with HPKE is decrypted by quorate", async () => {
  await fc.assert(
    fc.property(bytes, bytes, async (info, plain) => {
      const recipientPublicKey = await SUITE.kem.importKey("raw", exact(PUBLIC), true)
      const { enc, ct } = await SUITE.seal({ recipientPublicKey, info: exact(info) }, exact(plain))

      const sealed = { enc: new Uint8Array(enc), ciphertext: new Uint8Array(ct) }
      expect(hpkeOpen(OWN, info, sealed)).toEqual(plain)
    }),
    { numRuns: 25 },
  )
})

test("encrypting a message twice with HPKE gives another encapsulated key and another ciphertext", () => {
  const seal = () => hpkeSeal(new Uint8Array(0), new Uint8Array(8))
  const [first, second] = [seal(), seal()]

  expect(first?.enc).not.toEqual(second?.enc)
  expect(first?.ciphertext).not.toEqual(second?.ciphertext)
})

test("an HPKE sender encrypts one message and rejects a second one", () => {
  const sender = hpkeSender(PUBLIC, new Uint8Array(0))
  const seal = () => sender?.seal(new Uint8Array(8))
  expect(seal()).toHaveLength(8 + 16)

  expect(seal).toThrow(InvariantError)
})

// RFC 7748 §6.1: points of small order make the shared secret predictable. RFC 9180 §7.1.4 demands
// that they are rejected.
test.each([
  "0000000000000000000000000000000000000000000000000000000000000000",
  "0100000000000000000000000000000000000000000000000000000000000000",
  "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
  "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
  "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
  "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
  "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
])("HPKE rejects the public key %s, a point of small order", (hex) => {
  const point = new Uint8Array(Buffer.from(hex, "hex"))
  const nothing = new Uint8Array(0)

  expect(hpkeSender(point, nothing)).toBe(null)
  const sealed = { enc: point, ciphertext: new Uint8Array(16) }
  expect(hpkeOpen(OWN, nothing, sealed)).toBe(null)
})

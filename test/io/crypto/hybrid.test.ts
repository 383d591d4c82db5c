// Compares messages to hybrid keys with the test vectors of both drafts and with another
// implementation. The vectors' long keys and ciphertexts are compared by their SHA-256.

import { createHash, randomBytes } from "node:crypto"

import { Aes256Gcm, CipherSuite, HkdfSha256 } from "@hpke/core"
import { XWing } from "@hpke/hybridkem-x-wing"
import * as fc from "fast-check"
import { expect, test } from "vitest"

import { isQuorateError } from "../../../src/core/base/errors.ts"
import { hybridOpener, sealToX25519OrHybrid } from "../../../src/io/crypto/hybrid.ts"
import { hpkeKeySchedule, X_WING_SUITE } from "../../../src/io/crypto/hpke.ts"
import { hpkeInfo } from "../../../src/io/crypto/sealed-to.ts"
import { decapsulator, encapsulate } from "../../../src/io/crypto/x-wing.ts"

const hex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "hex"))
const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")
const digest = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex")
/** An ArrayBuffer with exactly these bytes. */
const exact = (data: Uint8Array): ArrayBuffer => new Uint8Array(data).buffer

/**
 * From draft-connolly-cfrg-xwing-kem, appendix C. The last one is from draft-ietf-hpke-pq, appendix
 * A.
 */
const VECTORS = [
  {
    seed: "7f9c2ba4e88f827d616045507605853ed73b8093f6efbc88eb1a6eacfa66ef26",
    coins:
      "3cb1eea988004b93103cfb0aeefd2a686e01fa4a58e8a3639ca8a1e3f9ae57e235b8cc873c23dc62b8d260169afa2f75ab916a58d974918835d25e6a435085b2",
    publicKey: "2e816deebcd76c5c80d0cd2d174478871658e8e2ff42bc9d4a6e486372e856bb",
    enc: "17cd532d657e44c897ca6583e548a5424fc70bf54f99515a4d2bcf99e3469f33",
    secret: "d2df0522128f09dd8e2c92b1e905c793d8f57a54c3da25861f10bf4ca613e384",
  },
  {
    seed: "badfd6dfaac359a5efbb7bcc4b59d538df9a04302e10c8bc1cbf1a0b3a5120ea",
    coins:
      "17cda7cfad765f5623474d368ccca8af0007cd9f5e4c849f167a580b14aabdefaee7eef47cb0fca9767be1fda69419dfb927e9df07348b196691abaeb580b32d",
    publicKey: "c42ba5f8430d7d2c83739338203819f090e8303ce9c8b02107c272bfa5376916",
    enc: "1661ea86d608a1924ba30840cb0a65f13ae051e3aec9cf0f064efc0bc92f2154",
    secret: "f2e86241c64d60f6649fbc6c5b7d17180b780a3f34355e64a85749949c45f150",
  },
  {
    seed: "ef58538b8d23f87732ea63b02b4fa0f4873360e2841928cd60dd4cee8cc0d4c9",
    coins:
      "22a96188d032675c8ac850933c7aff1533b94c834adbb69c6115bad4692d8619f90b0cdf8a7b9c264029ac185b70b83f2801f2f4b3f70c593ea3aeeb613a7f1b",
    publicKey: "6b080d6b84f095342092fa7a22423e58bd681397ad0ef00eac92bd254db4fa95",
    enc: "d3ca5578500344b5896cffc4fd740c9311946b82951df155e6fd86a7966b43c6",
    secret: "953f7f4e8c5b5049bdc771d1dffada0dd961477d1a2ae0988baa7ea6898d893f",
  },
  {
    seed: "3ec47fa82dd5689d27c6190e724c74ec8f608df3331ce331929e37b829676630",
    coins:
      "2a1c0a3745fe8a48fb62034d300f54dfe1974a5b2e169e580a8789cb1cf5fd190fc00f3fd899594e01a8b15334b9f3fa03d8de44da86e19f5776850fb689e6c8",
    publicKey: "ad8aaf3f00d8a39bfeec2947a7d5dde68be08bba19bd301a348a45dc5fcc8341",
    enc: "95c0a5fca31ea59f29bbc66255ad6637b5a476b3212886af11afdc8930aeb772",
    secret: "58200ed1f137bd95a921bb47f6aaecf2395b26f7fd24efd3a5ffae4849e8dea3",
  },
]

test.each(VECTORS)("X-Wing gives the draft's results for the seed $seed", (vector) => {
  const own = decapsulator(hex(vector.seed))
  const made = encapsulate(own.publicKey, hex(vector.coins))

  expect(digest(own.publicKey)).toBe(vector.publicKey)
  expect(made && digest(made.enc)).toBe(vector.enc)
  expect(made && hexOf(made.secret)).toBe(vector.secret)
  expect(made && own.decapsulate(made.enc)).toEqual(made?.secret)
})

// The draft's only vector for this KEM with HKDF-SHA256 uses ChaCha20Poly1305, which has the number
// 3.
test("the key schedule for X-Wing gives the results of the HPKE draft", () => {
  const suite = X_WING_SUITE.with(-1, 3)
  const shared = hex(VECTORS.at(-1)?.secret ?? "")
  const { key, nonce } = hpkeKeySchedule(
    suite,
    shared,
    hex("34663634363532303666366532303631323034373732363536333639363136653230353537323665"),
  )

  expect(hexOf(key)).toBe("131c2ebb469b909a40915914afd7ff5e638888ac7195dcaaaef8f9a84f0e4030")
  expect(hexOf(nonce)).toBe("2b7a68f19e6cdbd43dda3c6d")
})

const SUITE = new CipherSuite({ kem: new XWing(), kdf: new HkdfSha256(), aead: new Aes256Gcm() })
const CONTEXT = "some key"
const ENC_BYTES = 1_120

test("another implementation opens what quorate seals to its hybrid key", async () => {
  await hybridOpener(randomBytes(32)).key()
  const { privateKey: recipientKey, publicKey } = await SUITE.kem.generateKeyPair()
  const recipient = new Uint8Array(await SUITE.kem.serializePublicKey(publicKey))
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), async (plain) => {
      const sealed = sealToX25519OrHybrid(recipient, plain, CONTEXT)

      const enc = exact(sealed.subarray(1, 1 + ENC_BYTES))
      const about = { recipientKey, enc, info: exact(hpkeInfo(CONTEXT)) }
      const opened = await SUITE.open(about, exact(sealed.subarray(1 + ENC_BYTES)))
      expect(new Uint8Array(opened)).toEqual(plain)
    }),
    { numRuns: 10 },
  )
})

test("quorate opens what another implementation seals to its hybrid key", async () => {
  const own = hybridOpener(randomBytes(32))
  const recipientPublicKey = await SUITE.kem.deserializePublicKey(exact(await own.key()))
  const sender = { recipientPublicKey, info: exact(hpkeInfo(CONTEXT)) }
  const { ct, enc } = await SUITE.seal(sender, exact(new Uint8Array([1, 2, 3])))

  const sealed = Uint8Array.of(2, ...new Uint8Array(enc), ...new Uint8Array(ct))
  expect(own.open(sealed, CONTEXT)).toEqual(new Uint8Array([1, 2, 3]))
})

/** What 0.14.2 derived from a seed of sevens, and the bytes 1, 2, 3 that it sealed to that key. */
const RELEASED = {
  keyDigest: "6bb65477a1b7ef35da3a5ab38b2cd99d816e4adba17d052c554025be525d08ec",
  sealed:
    "AsBKy6fCmjT/h+9LZ45kKSscrb7+o5JmzgrL0y5HTWEoKf8xdY0f/c1p4vhnshRVmC8rFY83aUsb8FL4hFWYE9YQdsd9bpEHisWWn/ngn9CRT3r8nCg1V0jf/pdzwlP24Uzo4MbMW92iLsKzqwW3PrNjeu6uHW/C0J+I3a2kq1jc0ty+bYmPFwB1lEhFIRcl8U1OuIkn7yibmYBldLCeXmmZvXq/5qfEGk28hnjEXki3/5YHFpW5CPAfaNyE4bTzXxqbsrrbI4A+ENvgKh/eiWK8wAHe+dx2mWgMZsA3zhY1eG3jbhHUl5m/jdutkKAW78qw2gv4K2c00VlOlHW4BHrBBjTgC1l5DZq2z+PVJLjMb8Z7+VS8fZ1nRD/wKO2fDzQrdeHF9P+HM56IUyEWichEg5MzlcutaxrJDMNFdxUJ8hSpC4q5IXC3Ts6AsHFimSAp8BAIBbE5aNPCnQiEhgyioPa8nlWIc6dxZJsacEH1HbQK4mVE3qd3rV4k88QPNaLJkI8CFLOODuGRZ0eAS8CMaTqSEg8NvylOFiVNb53se88oLKfMXUZkO/mCwya5bNMHgaMTQMOX5YS9aZGhhiH1v/6bDCzJVhHF9/j49sKP7eJEqEiPw4uASFkvj9CF++rlRz26P6yfFm5Ug0RcSU+YyIX3WBwl8rNh5tiL57axU+UQbn4oAgNM3Stlnr76Bbs8h7ed3TNKDYMcSS5sj20Bn7Y/2GksR9MVuIDhqe24Oum5umhQR2ESANOEI49EOj4fTNx95PdG7lpre+HeB9XC2bKAO9mq/CRVbQFUpDC9bcUDlP9PVY+vu0eDQhtjffSh9Mru799TmxIi086b44dnY+eDuyzVLJ7XM3Jmw73SHElGII+BmHquD1iSIVUvFwNLNB5PP6WMcQEtSHYDGrG9pEnMS11YO6JBPEaNQAyT3i6IngZpuxIsoH3tvhvwRYUyQtcA3zrci9BXuyes6xg0WiJapGsqo5FwRisaQPRuPLDmwTbkTLqRHTQjinzSxyz9GUrVIu+Od8JvRRWsQdf/XqEkmuhZBy/Ba9ulc7w1sRHMkaPwLrAdsgS24/NS+3cWvuVYV6aOXGPVSg/zPspW3g/ThTXVqRgmDCB562jEYKn5GJtebm3An5yB6dt559R1NBWUJ4wg1dodr6uSB+pa59JvMi7mBFKBnLNsxb+GsMBGK97xtYrcT8qLOIjEIIXw8jEJHpDnYBVc5olXkmNcI3pwohy8CjRbCOAE0XtQUe7nwafwrCIUTh/2Q5sqeojRr3u4dB0VS9+5CkHMyRIMUA/q2W8+5n6IniiVSD35czzFRPxIvhfzDHTNZC1pV5MxbDOnh2fL13hcwHSM2vQuDkQ635SpouiE5KZSBkpSjNKjrnUeU0BOCrKRvZfToJMKh+U9lyinFta5rhWZifQvHSPk4qjJdyZ1pLCN/Pd/b8nVbBM0iIGJHaKT1G9fld6rQdBmmx2N/mb4Xw2ZXh61rRDKTXkEX85n5qYgAwgnC46L",
}

test("a member keeps the hybrid key of 0.14.2, and opens what that release sealed to it", async () => {
  const own = hybridOpener(new Uint8Array(32).fill(7))

  expect(digest(await own.key())).toBe(RELEASED.keyDigest)
  expect(own.open(Buffer.from(RELEASED.sealed, "base64"), CONTEXT)).toEqual(Uint8Array.of(1, 2, 3))
})

function codeOf(work: () => unknown): string | null {
  try {
    work()
    return null
  } catch (error) {
    return isQuorateError(error) ? error.code : "another error"
  }
}

test("a hybrid wrap that was changed, cut or made for another key or place does not open", async () => {
  const own = hybridOpener(randomBytes(32))
  const other = hybridOpener(randomBytes(32))
  const sealed = sealToX25519OrHybrid(await own.key(), new Uint8Array(32), CONTEXT)
  await other.key()

  expect(own.open(sealed, CONTEXT)).toEqual(new Uint8Array(32))
  expect(codeOf(() => other.open(sealed, CONTEXT))).toBe("KEY_UNUSABLE")
  expect(codeOf(() => own.open(sealed, "another key"))).toBe("KEY_UNUSABLE")
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: sealed.length - 1 }), fc.boolean(), (at, isCut) => {
      const changed = isCut ? sealed.slice(0, at) : sealed.with(at, (sealed[at] ?? 0) ^ 1)
      expect(codeOf(() => own.open(changed, CONTEXT))).toBe("KEY_UNUSABLE")
    }),
    { numRuns: 200 },
  )
})

test("bytes that are not a hybrid public key are rejected", async () => {
  const key = await hybridOpener(randomBytes(32)).key()
  const outOfRange = new Uint8Array(key).fill(255, 0, 1_184)
  const predictable = new Uint8Array(key).fill(0, 1_184)

  for (const wrong of [new Uint8Array(0), key.slice(1), outOfRange, predictable])
    expect(codeOf(() => sealToX25519OrHybrid(wrong, new Uint8Array(32), CONTEXT))).toBe(
      "KEY_UNUSABLE",
    )
})

test("a profile's hybrid key follows from its signing seed, and is the same in every run", async () => {
  const seed = new Uint8Array(32).fill(7)

  expect(digest(await hybridOpener(seed).key())).toBe(
    "6bb65477a1b7ef35da3a5ab38b2cd99d816e4adba17d052c554025be525d08ec",
  )
})

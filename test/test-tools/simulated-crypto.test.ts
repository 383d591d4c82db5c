// The simulator replaces the real cryptography by a faster one, which must be equally strict about
// where an encrypted token belongs.

import { describe, expect, test } from "vitest"

import { seededRandom } from "../../src/core/base/random.ts"
import type { EncryptionContext } from "../../src/core/ports/crypto.ts"
import {
  namedIdentity,
  seededCrypto,
  simulatedIdentity,
} from "../../cluster/simulate/world/crypto.ts"
import { thrownBy } from "../../cluster/simulate/suites/runner.ts"

const PLAIN = Buffer.from("canary-rt-1")
const CONTEXT: EncryptionContext = {
  clusterId: "c",
  epoch: 1,
  generation: 2,
  parent: null,
  purpose: "refresh",
}

describe.each([
  ["real", true],
  ["simulated", false],
])("%s keys of members", (kind, real) => {
  const crypto = seededCrypto(seededRandom(1), real)
  const [own, other] = ["own", "other"].map((name, at) => {
    const identity = namedIdentity(name, new Uint8Array(64).fill(at + 1))
    return real ? identity : simulatedIdentity(identity)
  })

  test(`${kind} keys: what is encrypted for a member can be decrypted only by that member and in its context`, () => {
    const sealed = crypto.sealTo(own!.encryptionKey, PLAIN, "here")

    expect(Buffer.from(own!.open(sealed, "here"))).toEqual(PLAIN)
    expect(thrownBy(() => own!.open(sealed, "there"))).toBe("KEY_UNUSABLE")
    expect(thrownBy(() => other!.open(sealed, "here"))).toBe("KEY_UNUSABLE")
    expect(Buffer.from(sealed).includes("canary")).toBe(false)
  })

  test(`${kind} keys: a signature is valid for only one member and one message`, () => {
    const signature = own!.sign(PLAIN)

    expect(crypto.verify(own!.memberKey, PLAIN, signature)).toBe(true)
    expect(crypto.verify(other!.memberKey, PLAIN, signature)).toBe(false)
    expect(crypto.verify(own!.memberKey, Buffer.from("x"), signature)).toBe(false)
  })

  test(`${kind} keys: an encrypted token can be decrypted only with its key and in its place`, () => {
    const keyring = crypto.keyring()
    expect(thrownBy(() => keyring.seal(PLAIN, CONTEXT))).toBe("KEY_UNUSABLE")
    keyring.add(1, "refresh", crypto.randomBytes(32))
    keyring.add(1, "access", crypto.randomBytes(32))
    const encrypted = keyring.seal(PLAIN, CONTEXT)

    expect(Buffer.from(keyring.open(encrypted, CONTEXT))).toEqual(PLAIN)
    for (const other of [{ generation: 3 }, { epoch: 2 }, { purpose: "access" as const }])
      expect(thrownBy(() => keyring.open(encrypted, { ...CONTEXT, ...other }))).toBe("KEY_UNUSABLE")
    expect(thrownBy(() => crypto.keyring().open(encrypted, CONTEXT))).toBe("KEY_UNUSABLE")
    expect(Buffer.from(encrypted.bytes).includes("canary")).toBe(false)
  })
})

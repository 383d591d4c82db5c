import { expect, test } from "vitest"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { newSigningKey } from "../../../src/io/oauth/proofs.ts"
import {
  decryptRefreshSecret,
  encryptRefreshSecret,
} from "../../../src/member/state/refresh-secret.ts"
import { encryptionContext } from "../../../src/member/state/encrypted-tokens.ts"

const keyring = nodeCrypto.keyring()
keyring.add(1, "refresh", new Uint8Array(32).fill(7))
const CONTEXT = encryptionContext("cluster", { epoch: 1, generation: 2, parent: "p" }, "refresh")
const TERMS = { parameters: [["resource", "https://api.example/"]] } as const

test("a login without refresh parameters is encrypted as 0.1.0 reads it", () => {
  const sealed = encryptRefreshSecret(
    keyring,
    { refreshToken: "RT1", refreshParameters: null },
    CONTEXT,
  )

  expect(sealed.algorithm).toBe("A256GCM")
  expect(Buffer.from(keyring.open(sealed, CONTEXT)).toString()).toBe("RT1")
})

const dpopKey = newSigningKey()

test.each([TERMS, { ...TERMS, dpopKey, idempotencySecret: "s" }])(
  "a login with refresh parameters has another algorithm's name: %#",
  (refreshParameters) => {
    const secret = { refreshToken: "RT1", refreshParameters }
    const sealed = encryptRefreshSecret(keyring, secret, CONTEXT)

    expect(sealed.algorithm).toBe("A256GCM+terms")
    expect(Buffer.from(keyring.open(sealed, CONTEXT)).toString()).toBe(
      JSON.stringify({ refreshToken: "RT1", terms: refreshParameters }),
    )
    expect(decryptRefreshSecret(keyring, sealed, CONTEXT)).toEqual(secret)
    expect(() => keyring.open({ ...sealed, algorithm: "A256GCM" }, CONTEXT)).toThrow("belong")
  },
)

test.each([
  { refreshToken: "RT1", terms: { ...TERMS, other: true } },
  { refreshToken: "RT1", terms: { ...TERMS, dpopKey: { ...dpopKey, d: 1 } } },
  { refreshToken: "RT1", terms: { ...TERMS, idempotencySecret: 1 } },
  { refreshToken: "RT1", terms: TERMS, more: 1 },
  { refreshToken: "RT1", terms: { parameters: [["resource"]] } },
  { terms: TERMS },
])("parameters that this version cannot keep open no refresh token: %j", (later) => {
  const sealed = keyring.seal(Buffer.from(JSON.stringify(later)), CONTEXT, true)

  expect(() => decryptRefreshSecret(keyring, sealed, CONTEXT)).toThrow(
    "parameters that this version",
  )
})

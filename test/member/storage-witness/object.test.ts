import { createHash, randomBytes } from "node:crypto"
import { deflateRawSync } from "node:zlib"

import { expect, test } from "vitest"

import { OBJECT_BYTES_MAX } from "../../../src/core/ports/witness-storage.ts"
import { genesis } from "../../../src/core/raft/durability.ts"
import { STORAGE_WITNESS_KEY } from "../../../src/core/refresh/state/member-id.ts"
import { firstIdOf } from "../../../src/core/refresh/state/members.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { memberKeyOf } from "../../../src/io/crypto/member-key.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { pack } from "../../../src/io/wire/pack.ts"
import {
  compressImage,
  expandImage,
  type WitnessImage,
} from "../../../src/io/wire/witness-object.ts"
import { openObject, sealObject } from "../../../src/member/storage-witness/object.ts"

type Device = Parameters<typeof sealObject>[1]

function device(): Device {
  const identity = identityFrom(randomBytes(64))
  const founders = { clusterId: "5eed".repeat(8), members: [] }
  return { crypto: nodeCrypto, founders, identity, self: firstIdOf(identity.memberKey) }
}

const [desk, laptop, stranger] = [device(), device(), device()]
const image: WitnessImage = {
  witness: firstIdOf(STORAGE_WITNESS_KEY),
  writes: [{ by: desk.self, count: 1 }],
  incarnation: 0,
  readers: [desk, laptop].map(({ identity, self }) => ({
    id: self,
    encryptionKey: identity.encryptionKey,
  })),
  disk: genesis({ voters: [desk.self], learners: [] }, new Uint8Array()),
  ledTerm: null,
}
const isDesk = (id: string): boolean => id === desk.self
const unreadable: unknown = expect.objectContaining({ problem: "unreadable" })

test("nobody has chosen the key of a storage witness", () => {
  const hash = createHash("sha256").update("quorate storage witness").digest()
  expect(memberKeyOf(new Uint8Array(hash))).toBe(STORAGE_WITNESS_KEY)
})

test("only the readers can open an object, and it shows no ID", () => {
  const bytes = sealObject(image, desk)
  expect(openObject(bytes, laptop, isDesk)).toEqual(image)
  expect(() => openObject(bytes, stranger, isDesk)).toThrow(unreadable)
  expect(Buffer.from(bytes).includes("z6Mk")).toBe(false)
  expect(sealObject(image, desk)).not.toEqual(bytes)
})

test.for([
  ["a stranger", stranger],
  ["a stranger in the name of a member", { ...stranger, self: desk.self }],
  [
    "a member for another cluster",
    { ...desk, founders: { ...desk.founders, clusterId: "a1".repeat(16) } },
  ],
] as const)("an object that was written by %s is rejected", ([, writer]) => {
  expect(() => openObject(sealObject(image, writer), laptop, isDesk)).toThrow(unreadable)
})

test("a signed object that doesn't fit the schema is rejected", () => {
  const bytes = sealObject({ ...image, ledTerm: -1 }, desk)
  expect(() => openObject(bytes, laptop, isDesk)).toThrow(unreadable)
})

test("an object of a newer release isn't taken for a damaged one", () => {
  const outdated: unknown = expect.objectContaining({ problem: "outdated" })
  expect(() => openObject(pack({ version: 3 }), laptop, isDesk)).toThrow(outdated)
})

test("only the audit log is compressed, so the size doesn't show whether a guess matches a secret", () => {
  const secret = randomBytes(48).toString("hex")
  const sizeWith = (scope: string): number => {
    const data = pack({ secret, scope, ledger: { lines: ["turn ".repeat(1_000)] } })
    const value = { ...image, disk: genesis(image.disk.snapshot.config, new Uint8Array(data)) }
    expect(expandImage(compressImage(value))).toEqual(value)
    return compressImage(value).length
  }
  expect(sizeWith(secret)).toBeLessThan(2_000)
  expect(sizeWith(secret)).toBe(sizeWith(randomBytes(48).toString("hex")))
})

test("an image isn't expanded beyond the size of an object", () => {
  const deflated = deflateRawSync(Buffer.alloc(OBJECT_BYTES_MAX))
  const bytes = pack({ before: new Uint8Array(1), deflated, after: new Uint8Array() })
  expect(() => expandImage(bytes)).toThrow(
    expect.objectContaining({ code: "ERR_BUFFER_TOO_LARGE" }),
  )
})

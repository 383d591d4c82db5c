import { createHash, randomBytes } from "node:crypto"

import { expect, test } from "vitest"

import { genesis } from "../../../src/core/raft/durability.ts"
import { STORAGE_WITNESS_KEY } from "../../../src/core/refresh/state/member-id.ts"
import { firstIdOf } from "../../../src/core/refresh/state/members.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { memberKeyOf } from "../../../src/io/crypto/member-key.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { pack } from "../../../src/io/wire/pack.ts"
import type { WitnessImage } from "../../../src/io/wire/witness-object.ts"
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
  expect(() => openObject(pack({ version: 2 }), laptop, isDesk)).toThrow(outdated)
})

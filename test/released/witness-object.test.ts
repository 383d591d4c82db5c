// Objects of a storage witness, as `sealObject` of each named release wrote them. A storage keeps
// its object while every device is updated, so never change these bytes.

import { expect, test } from "vitest"

import { STORAGE_WITNESS_KEY } from "../../src/core/refresh/state/member-id.ts"
import { identityFrom } from "../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../src/io/crypto/node-crypto.ts"
import { unpack } from "../../src/io/wire/pack.ts"
import { type Device, isEndorsed } from "../../src/member/storage-witness/endorsements.ts"
import { openObject } from "../../src/member/storage-witness/object.ts"
import objects from "./witness-objects.json" with { type: "json" }

function device(number: number): Device {
  const identity = identityFrom(new Uint8Array(64).fill(number))
  const founders = { clusterId: "5eed".repeat(8), members: [] }
  return { crypto: nodeCrypto, founders, identity, self: `${identity.memberKey}.${number}` }
}

const [desk, laptop, newcomer] = [device(1), device(2), device(3)]
const WITNESS = `${STORAGE_WITNESS_KEY}.4`
/** The laptop has missed the newcomer's admission. */
const known = { believes: (id: string) => id === desk.self, state: { members: [], removed: [] } }

test.for([
  { release: "0.9.0", voters: [desk.self, laptop.self, WITNESS] },
  // The newcomer has written this one, and desk has endorsed the newcomer.
  { release: "0.10.0", voters: [desk.self, laptop.self, newcomer.self, WITNESS, WITNESS] },
] as const)("the object that $release wrote opens", ({ release, voters }) => {
  const { disk, witness, writes } = openObject(
    Buffer.from(objects[release], "base64"),
    laptop,
    (writer, lists) => known.believes(writer) || isEndorsed(writer, lists, known, laptop),
  )

  expect({ witness, writes }).toEqual({ witness: WITNESS, writes: [{ by: desk.self, count: 1 }] })
  expect(disk.snapshot.config.voters).toEqual(voters.map(String).toSorted())
  expect(unpack(disk.snapshot.data)).toEqual({ ledger: { lines: ["a line"] } })
})

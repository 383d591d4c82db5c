import { randomBytes } from "node:crypto"

import { expect, test } from "vitest"

import { firstIdOf } from "../../../src/core/refresh/state/members.ts"
import type { Capability, MemberInfo } from "../../../src/core/refresh/types.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { type Endorsement, ENDORSEMENTS_MAX } from "../../../src/io/wire/witness-object.ts"
import {
  type Device,
  isEndorsed,
  withEndorsement,
} from "../../../src/member/storage-witness/endorsements.ts"

function device(): Device {
  const identity = identityFrom(randomBytes(64))
  const founders = { clusterId: "5eed".repeat(8), members: [] }
  return { crypto: nodeCrypto, founders, identity, self: firstIdOf(identity.memberKey) }
}

const [desk, reader, removed, third, fourth] = [device(), device(), device(), device(), device()]
const info = ({ identity, self }: Device, capability: Capability): MemberInfo => ({
  id: self,
  name: capability,
  capability,
  encryptionKey: identity.encryptionKey,
})
const known = {
  believes: (id: string): boolean => id === desk.self,
  state: { members: [info(desk, "full"), info(reader, "owner-only")], removed: [removed.self] },
}

/** Each device lists itself and the next one. */
function chain(devices: readonly Device[]): readonly Endorsement[] {
  return devices.reduce<readonly Endorsement[]>(
    (all, one, at) => withEndorsement(all, [one.self, (devices[at + 1] ?? one).self], one),
    [],
  )
}

const elsewhere = { ...desk, founders: { clusterId: "a1".repeat(16), members: [] } }

test.for<readonly [string, boolean, readonly Device[]]>([
  ["a known full member lists it", true, [desk, third]],
  ["a listed member lists it", true, [desk, third, fourth]],
  ["it lists only itself", false, [third]],
  ["only an unknown device lists it", false, [fourth, third]],
  ["it is known to be read-only", false, [desk, reader]],
  ["a read-only member lists it", false, [desk, reader, third]],
  ["a removed member lists it", false, [desk, removed, third]],
  [
    "it was removed, and uses a new ID",
    false,
    [desk, removed, { ...removed, self: `${removed.self}0` }],
  ],
  ["the list isn't signed by its author", false, [{ ...fourth, self: desk.self }, third]],
  ["the list is for another cluster", false, [elsewhere, third]],
])("a writer is accepted if %s: %s", ([, isAccepted, devices]) => {
  expect(isEndorsed(devices.at(-1)!.self, chain(devices), known, desk)).toBe(isAccepted)
})

test("a chain holds if a member writes again before it knows the newest one", () => {
  const lists = withEndorsement(chain([desk, third, fourth]), [desk.self, third.self], desk)
  expect(isEndorsed(fourth.self, lists, known, desk)).toBe(true)
})

test("a list that was changed after it was signed counts for nothing", () => {
  const changed = chain([desk]).map((one) => ({ ...one, members: [...one.members, third.self] }))
  expect(isEndorsed(third.self, changed, known, desk)).toBe(false)
})

test("an object keeps one list for each of its last writers", () => {
  expect(chain([desk, third, desk]).map(({ by }) => by)).toEqual([third.self, desk.self])
  const many = chain([desk, ...Array.from({ length: ENDORSEMENTS_MAX }, device)])
  expect(many).toHaveLength(ENDORSEMENTS_MAX)
  expect(many.map(({ by }) => by)).not.toContain(desk.self)
})

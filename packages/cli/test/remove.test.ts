import { createHash } from "node:crypto"

import { expect, test } from "vitest"

import { invitedText, memberMeant } from "../src/commands/repair/remove.ts"
import { STORAGE_WITNESS_KEY } from "../../../src/core/refresh/state/member-id.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { fingerprint } from "../../../src/io/crypto/member-key.ts"
import type { MemberStatus } from "../../../src/session/contracts/types.ts"

const keyOf = (seed: string): string =>
  identityFrom(createHash("sha512").update(seed).digest()).memberKey

const member = (name: string, seed = name): MemberStatus => ({
  id: `${keyOf(seed)}.1`,
  name,
  self: name === "laptop",
  role: "voter",
  capability: "full",
  connected: true,
  generation: 1,
  lastSeen: null,
})
const MEMBERS = ["laptop", "desk", "phone", "desk2"].map((name) => member(name))
const [DESK, PHONE] = [keyOf("desk"), keyOf("phone")]

test.each([
  ["its name", "desk"],
  ["its fingerprint", fingerprint(DESK)],
  ["its id", `${DESK}.1`],
  ["its id's beginning", DESK.slice(0, 10)],
])("`remove` finds a device by %s", (_, meant) => {
  expect(memberMeant(meant, MEMBERS).name).toBe("desk")
})

test.each([
  ["z6Mk", /^no device matches "z6Mk"$/],
  ["Zq8vTail4KxW2mN7pR", /^no device matches "\.\.\."$/],
  ["des", /^no device matches "des"$/],
  ["", /^no device matches ""$/],
  ["laptop", /^"laptop" is this device itself$/],
  ["a\nb", /^no device matches "a\\nb"$/],
])("`remove` rejects %j, which does not name another device", (meant, message) => {
  expect(() => memberMeant(meant, MEMBERS)).toThrow(message)
})

test("`remove` rejects a name that two devices have, and shows their fingerprints to tell them apart", () => {
  const twins = [...MEMBERS, member("desk", "twin")]
  const [one, other] = [fingerprint(DESK), fingerprint(keyOf("twin"))]

  expect(() => memberMeant("desk", twins)).toThrow(
    `"desk" matches more than one device: "desk" (${one}), "desk" (${other})`,
  )
  expect(memberMeant(other, twins).id).toBe(`${keyOf("twin")}.1`)
})

test("`remove` names the devices that the removed one had invited, and says how to remove them too", () => {
  const gone = { id: `${PHONE}.1`, name: "phone", removed: true }
  const left = { id: `${DESK}.1`, name: "desk", removed: false }

  expect(invitedText([], true)).toEqual([])
  expect(invitedText([gone, left], true)).toEqual([
    expect.stringContaining(`Removed "phone" (${fingerprint(PHONE)}) too`),
    expect.stringMatching(
      new RegExp(`^"desk" could not be removed now; .* quorate remove ${fingerprint(DESK)}$`),
    ),
    expect.stringContaining("quorate invite"),
  ])
  expect(invitedText([left], false)).toEqual([
    expect.stringMatching(/^"desk" was invited .* quorate remove [\da-f-]{24}$/),
  ])
})

test("`remove` suggests removing the storage witness only if that was asked for and has failed", () => {
  const storage = { id: `${STORAGE_WITNESS_KEY}.1`, name: "storage", removed: false }

  expect(invitedText([storage], false)).toEqual([])
  expect(invitedText([storage], true)).toEqual([expect.stringContaining("could not be removed")])
})

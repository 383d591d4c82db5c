/** Members files with the mistakes that people make when they write one. */

import { expect, test } from "vitest"

import { readMembersFile } from "../../../../src/io/wire/options/members-file.ts"

const KEY = `z6Mk${"a".repeat(44)}`
const MEMBER = {
  key: KEY,
  name: "a",
  encryption_key: Buffer.alloc(32, "a").toString("base64url"),
  addresses: ["/ip4/192.0.2.1/tcp/4001"],
}
const ID = "0a".repeat(16)
const fileWith = (member: object, id = ID): string =>
  JSON.stringify({ cluster_id: id, members: [{ ...MEMBER, ...member }] }, null, 2)

test.each([
  ["a comma too many", fileWith({}).replace(/\}\s*\]/, "},]")],
  ["an upper-case cluster id", fileWith({}, ID.toUpperCase())],
  ["a did:key", fileWith({ key: `did:key:${KEY}` })],
  ["a role in capitals", fileWith({ role: " Voter" })],
  ["standard base64", fileWith({ encryption_key: Buffer.alloc(32, "a").toString("base64") })],
  ["HOST:PORT", fileWith({ addresses: ["192.0.2.1:4001"] })],
  ["a slash at the end of an address", fileWith({ addresses: ["/ip4/192.0.2.1/tcp/4001/"] })],
])("a members file is read with %s", (_, text) => {
  expect(readMembersFile(text, true)).toEqual(readMembersFile(fileWith({}), true))
})

test.each([
  ["999.1.1.1:4001", "999.1.1.1 isn't an IPv4 address"],
  ["/ip4/192.0.2.1/tcp/0", "port 0 is only for listening"],
  ["4001", "0.0.0.0 is only for listening"],
  ["0.0.0.0:4001", "0.0.0.0 is only for listening"],
])(
  "a new members file with the address %s, which nobody can call, is rejected",
  (address, problem) => {
    const text = fileWith({ addresses: [address] })

    expect(() => readMembersFile(text, true)).toThrow(`members.0.addresses.0: ${problem}`)
    expect(readMembersFile(text, false).members).toHaveLength(1)
  },
)

test("a new members file in another encoding than UTF-8 is rejected: a name would be wrong", () => {
  expect(() => readMembersFile(fileWith({ name: "Fi\ufffd" }), true)).toThrow("not in UTF-8")
})

test("a members file that cannot be read is rejected by its line", () => {
  const text = fileWith({}).replace(/,\n\s*"members"/, '\n  "members"')

  expect(() => readMembersFile(text, true)).toThrow("line 3: a comma is missing")
})

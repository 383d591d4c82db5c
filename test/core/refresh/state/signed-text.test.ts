import { expect, test } from "vitest"
import { resultStatement } from "../../../../src/core/refresh/state/signed-text.ts"
import type { TokenPair } from "../../../../src/core/refresh/types.ts"
import { pair } from "../fixtures.ts"

const FULL: TokenPair = pair(2, { refreshLifetimeMs: 9, scope: "a b", subject: "ada" })
const encrypted = (algorithm: string, key: number, byte: number): TokenPair["accessBox"] => ({
  algorithm,
  key,
  bytes: new Uint8Array([0, byte]),
})

// Members of different releases check each other's signatures. So a changed text needs a new
// version number in its first line.
test("the text that a refresh result's signature covers does not change", () => {
  const bare = pair(1, { accessBox: encrypted("gcm", 3, 255), scope: 'x"\ny' })

  expect(resultStatement("cluster", bare, null).split("\n")).toEqual([
    "quorate result 1",
    "cluster",
    "1",
    "1",
    "1.1",
    "-",
    "-",
    "gcm.3.00ff",
    "none.1.01",
    "1000000",
    "600000",
    "-",
    String.raw`"x\"\ny"`,
    "null",
    "false",
    "a",
  ])
})

test.each<[string, Partial<TokenPair>]>([
  ["epoch", { epoch: 2, lineage: "1.2", parent: "1.1" }],
  ["generation", { generation: 3 }],
  ["lineage", { lineage: "x" }],
  ["parent", { parent: "x" }],
  ["access box", { accessBox: encrypted("none", 1, 1) }],
  ["refresh box", { refreshBox: encrypted("none", 1, 1) }],
  ["time of issue", { issuedAtMs: 1 }],
  ["lifetime", { lifetimeMs: 1 }],
  ["lifetime of the refresh token", { refreshLifetimeMs: null }],
  ["scope", { scope: null }],
  ["subject", { subject: null }],
  ["mark of a second send", { resent: true }],
  ["holder", { by: "b" }],
])("the signed text of a refresh result depends on its %s", (_, change) => {
  expect(resultStatement("c", { ...FULL, ...change }, 7)).not.toBe(resultStatement("c", FULL, 7))
})

test("the signed text of a refresh result depends on its cluster and lock", () => {
  const text = resultStatement("c", FULL, 7)

  expect(resultStatement("d", FULL, 7)).not.toBe(text)
  expect(resultStatement("c", FULL, 8)).not.toBe(text)
})

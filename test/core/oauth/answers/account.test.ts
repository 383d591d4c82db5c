import { expect, test } from "vitest"

import { accountNameFromIdToken } from "../../../../src/core/oauth/answers/account.ts"

const tokenOf = (claims: object): string =>
  `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.c2ln`

test.each<[object, string | null]>([
  [{ email: "ada@example.com", preferred_username: "ada", sub: "1" }, "ada@example.com"],
  [{ preferred_username: "ada", name: "Ada Lovelace" }, "ada"],
  [{ email: "", name: "Ada Lovelace", sub: "00uid4BxXw6I6TV4m0g3" }, "Ada Lovelace"],
  [{ email: "x".repeat(101), sub: "ada" }, "ada"],
  [{ sub: "110169484474386276334" }, null],
  [{ sub: "42" }, null],
  [{ sub: "auth0|5f7c8ec7c33c6c004bbafe82" }, null],
  [{ sub: "8c1b8c5e-5b0e-4b4e-9a2f-0c7d2f1e6a3b" }, null],
  [{ email: ["ada@example.com"] }, null],
])("the claims %j name the account %s", (claims, account) => {
  expect(accountNameFromIdToken(tokenOf(claims))).toBe(account)
})

test("a login without an ID token names no account", () => {
  expect(accountNameFromIdToken(undefined)).toBeNull()
  expect(accountNameFromIdToken("opaque")).toBeNull()
})

import { expect, test } from "vitest"

import { resolveJsonPointer } from "../../../src/core/oauth/json.ts"
import { readBorrowedToken } from "../src/follow/token.ts"

const SAVED = 1_800_000_000_000
const END = SAVED + 600_000
const jwt = (claims: object): string =>
  `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.sig`

test.each([
  ["a token response", { access_token: "at", expires_in: 600 }],
  ["Unix seconds", { access_token: "at", expires_at: END / 1_000 }],
  ["milliseconds, in camel case", { accessToken: "at", refreshToken: "rt", expiresAt: END }],
  ["Google's", { access_token: "at", expiry_date: END, token_type: "bearer" }],
  ["a date in words", { accessToken: "at", expiresAt: new Date(END).toISOString() }],
])("another tool's token is read from its file: %s", (_, saved) => {
  expect(readBorrowedToken(saved, SAVED)).toEqual({
    accessToken: "at",
    tokenType: "Bearer",
    expiresAtMs: END,
    subject: null,
  })
})

test("another tool's token without an end has that of its JWT, or else an hour", () => {
  const told = readBorrowedToken({ access_token: jwt({ exp: END / 1_000 }) }, SAVED)
  const silent = readBorrowedToken({ access_token: jwt({}) }, SAVED)

  expect(told?.expiresAtMs).toBe(END)
  expect(silent?.expiresAtMs).toBe(SAVED + 3_600_000)
})

test("another tool's token yields its account from the JWT or the ID token beside it", () => {
  const own = readBorrowedToken({ access_token: jwt({ sub: "ada" }) }, SAVED)
  const beside = readBorrowedToken({ access_token: "at", id_token: jwt({ sub: "bob" }) }, SAVED)

  expect([own?.subject, beside?.subject]).toEqual(["ada", "bob"])
})

test.each([null, [], "at", {}, { access_token: null }, { access_token: "a\nb" }, { token: 7 }])(
  "%j contains no token of another tool",
  (saved) => {
    expect(readBorrowedToken(saved, SAVED)).toBe(null)
  },
)

test("a JSON pointer finds a value or nothing", () => {
  const document = { "a/b": { "~": [{ c: 1 }] } }

  expect(resolveJsonPointer(document, "")).toBe(document)
  expect(resolveJsonPointer(document, "/a~1b/~0/0/c")).toBe(1)
  expect(resolveJsonPointer(document, "/toString/name")).toBe(undefined)
  expect(resolveJsonPointer(null, "/a")).toBe(undefined)
})

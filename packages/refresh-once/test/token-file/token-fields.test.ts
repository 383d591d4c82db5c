import { expect, test } from "vitest"

import { readFileTokens, withNewTokens } from "../../src/token-file/token-fields.ts"

const ISSUED = Date.UTC(2030, 0, 1)
const NEW = {
  accessToken: "at2",
  refreshToken: "rt2",
  expiresInSeconds: 600,
  scope: "a b",
  refreshExpiresInSeconds: 9_000,
  issuedAtMs: ISSUED,
}

test.each([
  ["seconds", { expires_at: 1_700_000_000 }, { expires_at: ISSUED / 1_000 + 600 }],
  ["milliseconds", { expiry_date: 1_700_000_000_000 }, { expiry_date: ISSUED + 600_000 }],
  ["seconds as text", { expires_on: "1700000000" }, { expires_on: String(ISSUED / 1_000 + 600) }],
  ["a date", { expiresAt: "2023-01-01T00:00:00Z" }, { expiresAt: "2030-01-01T00:10:00Z" }],
  [
    "a date with ms",
    { expiry: "2023-01-01T00:00:00.000Z" },
    { expiry: "2030-01-01T00:10:00.000Z" },
  ],
  [
    "a lifetime and its beginning",
    { expires_in: 3_600, created_at: 1_700_000_000 },
    { expires_in: 600, created_at: ISSUED / 1_000, expires_at: ISSUED / 1_000 + 600 },
  ],
  [
    "the end of the whole login",
    { expires_at: 1_700_000_000, refresh_token_expires_at: 1_700_000_000 },
    { expires_at: ISSUED / 1_000 + 600, refresh_token_expires_at: ISSUED / 1_000 + 9_000 },
  ],
  [
    "the end of the whole login in milliseconds",
    { expiresAt: 1_700_000_000_000, refreshTokenExpiresAt: 1_700_000_000_000 },
    { expiresAt: ISSUED + 600_000, refreshTokenExpiresAt: ISSUED + 9_000_000 },
  ],
  [
    "the lifetime of the whole login",
    { expires_at: 1, x_refresh_token_expires_in: 1_000, refresh_expires_in: "1000" },
    {
      expires_at: ISSUED / 1_000 + 600,
      x_refresh_token_expires_in: 9_000,
      refresh_expires_in: "9000",
    },
  ],
])("new tokens keep the form of a file that has %s", (_, times, expected) => {
  const names = Object.keys(times).some((name) => /[A-Z]/.test(name))
    ? (["accessToken", "refreshToken"] as const)
    : (["access_token", "refresh_token"] as const)
  const before = { [names[0]]: "at", [names[1]]: "rt", ...times, user_id: "ada" }

  const after = withNewTokens(JSON.stringify(before), {}, NEW) ?? ""

  expect(JSON.parse(after)).toEqual({
    [names[0]]: "at2",
    [names[1]]: "rt2",
    ...expected,
    user_id: "ada",
  })
  expect(readFileTokens(after, ISSUED, {})).toMatchObject({
    accessToken: "at2",
    refreshToken: "rt2",
    endsAtMs: ISSUED + 600_000,
  })
})

test("a file with names of its own is read and written by its mapping", () => {
  const fields = {
    at: "/profiles/work~1home",
    accessToken: "key",
    refreshToken: "renewal",
    expiresAt: "until",
    time: "iso",
  } as const
  const text = '{"profiles":{"work/home":{"key":"at","renewal":"rt","until":null}}}'

  const after = withNewTokens(text, fields, NEW) ?? ""

  expect(readFileTokens(text, 0, fields)).toMatchObject({
    accessToken: "at",
    refreshToken: "rt",
    endsAtMs: null,
  })
  expect(JSON.parse(after)).toEqual({
    profiles: { "work/home": { key: "at2", renewal: "rt2", until: "2030-01-01T00:10:00.000Z" } },
  })
  expect(readFileTokens(after, 0, fields)).toMatchObject({ endsAtMs: ISSUED + 600_000 })
})

test("a server that keeps its refresh token leaves the one in the file", () => {
  const text = '{"access_token":"at","refresh_token":"rt","expires_at":1}'

  expect(withNewTokens(text, {}, { ...NEW, refreshToken: null })).toContain('"refresh_token":"rt"')
})

test("half a file is told from a file without a login", () => {
  expect(readFileTokens('{"access_token":"a', 0, {})).toBeNull()
  expect(readFileTokens("{}", 0, {})).toMatchObject({ accessToken: "", refreshToken: null })
})

test("a login in a list is read and written at its place", () => {
  const text = '{"accounts": [ {"id": 1}, {"tokens": {"access_token":"at","refresh_token":"rt"}} ]}'
  const fields = { at: "/accounts/1/tokens" }

  expect(readFileTokens(text, 0, fields)).toMatchObject({ refreshToken: "rt" })
  expect(JSON.parse(withNewTokens(text, fields, NEW) ?? "")).toMatchObject({
    accounts: [{ id: 1 }, { tokens: { access_token: "at2", refresh_token: "rt2" } }],
  })
})

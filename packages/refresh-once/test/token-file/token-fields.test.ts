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

test("a response from the journal gets no longer lifetime than its JWT has", () => {
  const accessToken = `e30.${Buffer.from('{"iat":0,"exp":60}').toString("base64url")}.sig`

  expect(withNewTokens("{}", {}, { ...NEW, accessToken })).toContain(`:${ISSUED / 1_000 + 60}`)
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

const TOKENS = { access_token: "at", refresh_token: "rt" }
const refreshed = (saved: object, fields = {}): object =>
  JSON.parse(withNewTokens(JSON.stringify({ ...TOKENS, ...saved }), fields, NEW) ?? "")

test.each([
  ["created", 1_700_000_000, ISSUED / 1_000],
  ["updatedAt", 1_700_000_000_000, ISSUED],
  ["creation_time", "2023-01-01T00:00:00Z", "2030-01-01T00:00:00Z"],
])("`%s` is renewed in a token response, but not in an account", (name, old, renewed) => {
  const response = { token_type: "Bearer", scope: "a", expires_in: 60, [name]: old }

  expect(refreshed(response)).toHaveProperty(name, renewed)
  expect(refreshed({ ...response, expires_at: 1 })).toHaveProperty(name, renewed)
  expect(refreshed({ ...response, email: "ada@example.com" })).toHaveProperty(name, old)
})

test("an account's `created_at` stays if no lifetime counts from it", () => {
  const account = { email: "ada@example.com", created_at: 1_600_000_000, expires_at: 1 }

  expect(refreshed(account)).toHaveProperty("created_at", account.created_at)
})

test.each([
  { expires_at: [2026, 73, 9, 26, 53, 0, 0, 0, 0] },
  { expiry: { seconds: 1_700_000_000, nanos: 0 } },
  { expires: true, expires_in: { secs: 3_600, nanos: 0 } },
  { expires_in: 600, issued_at: { $date: 1_700_000_000_000 } },
  { expires_in: 600, issued_at: [2026, 73], expires_at: false },
  { refresh_token_expires_at: [2026, 73], token: { kind: "user" } },
])("a refresh leaves the unknown forms in %j, and its token counts as valid", (saved) => {
  const after = refreshed(saved)

  expect(after).toMatchObject({ access_token: "at2", refresh_token: "rt2", ...saved })
  expect(readFileTokens(JSON.stringify(after), ISSUED, {})?.endsAtMs ?? Infinity).toBeGreaterThan(
    ISSUED,
  )
})

test("`fields.time` lets a refresh replace an expiry in an unknown form", () => {
  const after = refreshed({ expires_at: [2026, 73] }, { time: "milliseconds" })

  expect(after).toHaveProperty("expires_at", ISSUED + 600_000)
})

test("a login whose access token is an object is not refreshed, because that would replace it", () => {
  const text = JSON.stringify({ ...TOKENS, access_token: { value: "at" } })

  expect(readFileTokens(text, ISSUED, {})).toMatchObject({
    refreshToken: null,
    problem: expect.stringContaining('"access_token" is not a string'),
  })
})

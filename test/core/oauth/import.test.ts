/** Imports of token responses that were copied from other programs. */

import { expect, test } from "vitest"

import { parseTokenImport } from "../../../src/core/oauth/import.ts"

const imported = (body: unknown): ReturnType<typeof parseTokenImport> =>
  parseTokenImport(JSON.stringify(body))

const PAIR = { access_token: "AT", refresh_token: "RT", token_type: "Bearer" }

test("a token import takes expires_at before expires_in", () => {
  expect(imported({ ...PAIR, expires_at: 1_800_000_000, expires_in: 5 })).toMatchObject({
    ok: true,
    value: {
      tokens: { accessToken: "AT", refreshToken: "RT" },
      expiry: { type: "at", unixSeconds: 1_800_000_000 },
      notes: [],
    },
  })
  expect(imported({ ...PAIR, expires_at: "1800000000" })).toMatchObject({
    value: { expiry: { type: "at", unixSeconds: 1_800_000_000 } },
  })
})

test("a token import counts expires_in from now, and says when it assumes an hour", () => {
  expect(imported({ ...PAIR, expires_in: 60 })).toMatchObject({
    value: { expiry: { type: "in", seconds: 60, assumed: false }, notes: [] },
  })
  expect(imported(PAIR)).toMatchObject({
    value: {
      expiry: { type: "in", seconds: 3600, assumed: true },
      notes: ["no expires_at or expires_in: assumed 3600 s from now"],
    },
  })
})

test("a token import needs a refresh token only", () => {
  expect(imported({ refresh_token: "RT" })).toMatchObject({
    ok: true,
    value: {
      tokens: { accessToken: "", tokenType: "Bearer" },
      expiry: { type: "in", seconds: 0, assumed: false },
      notes: ["no access_token: the first use refreshes"],
    },
  })
  expect(imported({ access_token: "AT", refresh_token: "RT", expires_in: 9 })).toMatchObject({
    value: { notes: ["no usable token_type: assumed Bearer"] },
  })
})

const END = { type: "at", unixSeconds: 1_893_456_000 }
const jwt = (claims: object): string =>
  `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.c2ln`

test.each([
  ["milliseconds", { expires_at: 1_893_456_000_000 }],
  ["digits as text", { expires_on: "1893456000", ext_expires_in: "3599" }],
  ["Google's name", { expiry_date: 1_893_456_000_000 }],
  ["Go's nanoseconds and zone", { expiry: "2030-01-01T01:00:00.123456789+01:00" }],
  ["Go's own words", { expiry: "2030-01-01 00:00:00 +0000 UTC m=+3600.5" }],
  ["Go's zone name", { expiry: "2030-01-01 01:00:00.123 +0100 CET" }],
  ["another name", { access_token_expiration: "2030-01-01T00:00:00Z" }],
  ["an HTTP date", { expires: "Tue, 01 Jan 2030 00:00:00 GMT" }],
  ["PowerShell's date", { expires_at: "/Date(1893456000000)/" }],
  ["Azure's two forms", { expiresOn: "2030-01-01 09:00:00.000000", expires_on: 1_893_456_000 }],
  ["a time in expires_in", { expires_in: 1_893_456_000 }],
  ["the beginning beside expires_in", { created_at: 1_893_452_400, expires_in: 3_600 }],
  ["the token itself", { access_token: jwt({ exp: 1_893_456_000 }), expires_in: 3_600 }],
])("a token import reads its end from %s", (_, said) => {
  expect(imported({ ...PAIR, ...said })).toMatchObject({ value: { expiry: END, notes: [] } })
})

test("an imported expiry time without a time zone counts as UTC, and a note says so", () => {
  expect(imported({ ...PAIR, expires_at: "2030-01-01 00:00:00" })).toMatchObject({
    value: { expiry: END, notes: ["the expiry has no time zone, so it was read as UTC"] },
  })
})

test.each([
  ["a form", "access_token=AT&expires_in=60&refresh_token=RT&scope=&token_type=bearer"],
  [
    "a fence of Markdown",
    '```json\n{"access_token":"AT","refresh_token":"RT","expires_in":60}\n```',
  ],
  [
    "the words of Python",
    "{'access_token': 'AT', 'refresh_token': 'RT', 'expires_in': 60, 'id': None}",
  ],
  [
    "a word processor's marks",
    "{\u201caccess_token\u201d: \u201cAT\u201d, \u201crefresh_token\u201d: \u201cRT\u201d, \u201cexpires_in\u201d: 60}",
  ],
  [
    "headers of curl -i",
    'HTTP/1.1 200 OK\r\n\r\n{"access_token":"AT","refresh_token":"RT","expires_in":60}',
  ],
  ["lines of a shell", 'export ACCESS_TOKEN="AT"\nexport REFRESH_TOKEN=RT\nEXPIRES_IN=60\n'],
  ["lines with comments", "# x\nACCESS_TOKEN=AT # y\nREFRESH_TOKEN='RT' ; z\nEXPIRES_IN=60"],
  ["an INI section", "[work]\naccess_token = AT\nrefresh_token = RT\nexpires_in = 60"],
  ["old Mac line ends", "[work]\raccess_token = AT\rrefresh_token = RT\rexpires_in = 60"],
  ["short names", '{"access":"AT","refresh":"RT","expires":60}'],
  ["a legacy code page", '{"name":"Zo\ufffd","token":"AT","refresh_token":"RT","expires_in":60}'],
  ["camel case", '{"accessToken":"AT","refreshToken":"RT\\n","expiresIn":"60"}'],
  ["a wrapper", '{"data":{"access_token":"AT","refresh_token":"RT","expires_in":60}}'],
  [
    "a text within JSON",
    JSON.stringify('{"access_token":"AT","refresh_token":"RT","expires_in":60}'),
  ],
])("a token import is read from %s", (_, text) => {
  expect(parseTokenImport(text)).toMatchObject({
    ok: true,
    value: {
      tokens: { accessToken: "AT", refreshToken: "RT" },
      expiry: { type: "in", seconds: 60, assumed: false },
    },
  })
})

test("a token import survives any depth of brackets", () => {
  for (const deep of ['{"a":', '{"error":', "["]) {
    expect(parseTokenImport(deep.repeat(100_000)).ok).toBe(false)
    const closing = deep === "[" ? "]" : "}"
    expect(parseTokenImport(`${deep.repeat(5_000)}1${closing.repeat(5_000)}`).ok).toBe(false)
  }
})

test.each([
  ["no JSON", "secret-RT", "not JSON"],
  ["an array", '["secret-RT"]', "not a JSON object"],
  ["nothing in it", " \n", "empty"],
  ["a web page", "<!doctype html><p>secret", "a web page"],
  ["a comma too few", '{"refresh_token":"secret-RT"\n"scope":""}', "line 2: a comma is missing"],
  [
    "a text that ends early",
    '{"refresh_token":"secret-RT",\n"scope":',
    "line 2: it ends in the middle",
  ],
  [
    "the server's refusal",
    '{"error":"invalid_grant","error_description":"secret"}',
    "an error response (invalid_grant)",
  ],
  ["a placeholder", '{"refresh_token":"<your secret>"}', "refresh_token is a placeholder"],
  ["a variable's name", '{"refresh_token":"$secret"}', "refresh_token is a placeholder"],
  [
    "a header for a token",
    '{"refresh_token":"Bearer secret"}',
    'refresh_token begins with "Bearer"',
  ],
  ["a shortened token", '{"refresh_token":"secret...RT"}', "refresh_token is truncated"],
  ["a blank in a token", '{"refresh_token":"secret RT"}', "refresh_token contains spaces"],
  [
    "another tool's login",
    '{"tokens":{"refresh_token":"secret-RT"}}',
    'in "/tokens": this is the login of another tool',
  ],
  [
    "another tool's logins",
    '{"a":{"refresh_token":"secret-RT"},"b":{"refresh_token":"secret-2"}}',
    'in "/a", "/b": this is',
  ],
  ["a token that may be another service's", "SLACK_REFRESH_TOKEN=secret", '"SLACK_REFRESH_TOKEN"'],
  ["two logins", "A_REFRESH_TOKEN=secret\nB_REFRESH_TOKEN=secret2", '"B_REFRESH_TOKEN"'],
  ["two values", "REFRESH_TOKEN=secret\nREFRESH_TOKEN=secret2", "line 2"],
  ["a stray line", "REFRESH_TOKEN=secret\nsecret2", "line 2"],
  ["no refresh token", '{"access_token":"secret-AT"}', "refresh_token"],
  ["a bad access token", '{"refresh_token":"secret-RT","access_token":7}', "access_token"],
  ["a bad expires_in", '{"refresh_token":"secret-RT","expires_in":"x"}', "expires_in"],
  ["a bad scope", '{"refresh_token":"secret-RT","scope":1}', "scope"],
  ["a date of two readings", '{"refresh_token":"secret-RT","expires_at":"1/2/2030"}', "expires_at"],
  ["a bad expires_at", '{"refresh_token":"secret-RT","expires_at":"later"}', "expires_at"],
  ["an empty expires_at", '{"refresh_token":"secret-RT","expires_at":""}', "expires_at"],
])("a token import with %s names the problem and quotes no token", (_, text, problem) => {
  const parsed = parseTokenImport(text)

  expect(parsed).toMatchObject({ ok: false })
  expect(!parsed.ok && parsed.problem).toContain(problem)
  expect(JSON.stringify(parsed)).not.toContain("secret")
})

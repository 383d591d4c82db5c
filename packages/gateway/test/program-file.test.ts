// Finds logins in the files of programs that only know OAuth. Only the refresh token, the token URL
// and the expiry time may change there.

import { expect, test } from "vitest"

import { textAt, listStringValues, replaceValueAtPointer } from "../src/moves/documents.ts"
import {
  edited,
  editsTo,
  expiryEdits,
  loginInFileAt,
  remotesIn,
  restored,
} from "../src/program-file.ts"

/** Moves the first login in rclone's settings to a placeholder, and back. */
function moved(text: string): { readonly there: string | null; readonly back: string } {
  const [login] = remotesIn(text)
  const edits = login === undefined ? [] : editsTo(text, login, "placeholder", "http://gateway")
  const there = login === undefined ? null : edited(text, edits, login.refreshToken)
  return { there, back: restored(there ?? "", edits) }
}

const TOKEN = `{"access_token":"a","token_type":"bearer","refresh_token":"r\\u0026=","expiry":"2030-01-01T00:00:00Z"}`
const BOX = ["# mine", "[my box]", "type = box", "client_id = c", `token = ${TOKEN}`, ""]
const TEXT = [...BOX, "[disk]", "type = local", "", "[copy]", `token=${TOKEN}`, "token_url = x"]

test.each(["\n", "\r\n"])("a login moves out of all remotes that have it, and back (%j)", (eol) => {
  const text = TEXT.join(eol)

  const { back, there: changedText } = moved(text)
  const there = changedText ?? ""

  expect(remotesIn(there).map(({ refreshToken, tokenUrl }) => [refreshToken, tokenUrl])).toEqual([
    ["placeholder", "http://gateway"],
    ["placeholder", "http://gateway"],
  ])
  const changed = there.split(eol).filter((line) => !text.split(eol).includes(line))
  // The access token counts as expired, so that rclone asks for a new one.
  const token = TOKEN.replace("r\\u0026=", "placeholder").replace("2030", "2000")
  expect(changed).toEqual([
    "token_url = http://gateway",
    `token = ${token}`,
    `token=${token}`,
    "token_url = http://gateway",
  ])
  expect(back).toBe(text.replaceAll("\\u0026", "&"))
})

test("a refresh token is also removed from a comment in rclone's settings", () => {
  const text = [...BOX, `# token = ${TOKEN}`].join("\n")

  expect(moved(text).there).toBeNull()
})

test("no login is found in rclone's settings if they are encrypted, cut off or empty", () => {
  const whole = BOX.join("\n")
  for (const text of ["", "RCLONE_ENCRYPT_V0:\nabcd", whole.slice(0, whole.indexOf("expiry"))])
    expect(remotesIn(text)).toEqual([])
})

test.each([
  [
    "JSON",
    '{ "id": 12345678901234567890,\n "a/b": { "refresh": "r=1", "url": "u" }, "other": "u" }\n',
  ],
  ["lines in sections", "[other]\nurl = u\n[a/b]\n# refresh = r\nrefresh : r=1\nurl=u\n"],
  ["TOML", '[other]\nurl = "u"\n[a/b]\nrefresh = "r=1"\nurl = "u"\n'],
])("only two values of a login change in a file of %s", (_form, text) => {
  const login = loginInFileAt(text, "/a~1b/refresh", "/a~1b/url")
  const edits = login === null ? [] : editsTo(text, login, "s2", "v")
  const changed = edited(text, edits, "r=1") ?? ""

  expect([login?.refreshToken, login?.tokenUrl]).toEqual(["r=1", "u"])
  expect(["/a~1b/refresh", "/a~1b/url"].map((at) => textAt(changed, at))).toEqual(["s2", "v"])
  expect(restored(changed, edits)).toBe(text)
  expect(listStringValues(text)).toContainEqual(["/a~1b/refresh", "r=1"])
})

test("a missing field is added to a file of lines, but not to a JSON file", () => {
  expect(replaceValueAtPointer("[a]\nb = x\n[c]\n", "/c/d", "2")).toBe("[a]\nb = x\n[c]\nd = 2\n")
  expect(replaceValueAtPointer("[a]\nb = 1\n", "/c/d", "2")).toBeNull()
  expect(replaceValueAtPointer('{"c":{}}', "/c/d", "2")).toBeNull()
})

test("only the expiry with the prefix of the refresh token moves to the past", () => {
  const text = "A_REFRESH_TOKEN=r\nA_EXPIRES_AT=1900000000\nB_EXPIRES_AT=1900000000\n"

  expect(expiryEdits(text, "r").map(({ at }) => at)).toEqual(["/A_EXPIRES_AT"])
})

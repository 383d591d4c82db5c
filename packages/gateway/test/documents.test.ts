// Changes one value in another program's file, and no other byte.

import { chmodSync, linkSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { syntaxErrorOf, textAt, replaceValueAtPointer } from "../src/moves/documents.ts"
import { readProgramFile } from "../src/moves/files.ts"
import { edited, expiryEdits, loginInFileAt, problemOfToken } from "../src/program-file.ts"
import { changeFile, isTorn } from "../../../src/io/files/change-file.ts"
import { expectMode } from "../../../test/helpers/portable.ts"
import { directory } from "../../../test/session/profiles.ts"

const AT = "/auth/refresh_token"

test.each([
  ["TOML with a literal string", "[auth] # mine\nrefresh_token = 'old' # until May\nn = 1.50\n"],
  ["TOML with a basic string", '[auth]\nrefresh_token = "old" # until May\nsince = 2026-12-21\n'],
  ["TOML with an inline table", 'auth = { user = "ada", refresh_token = "old" }\n'],
  [
    "JSON with comments",
    '{\n  // the account\n  "auth": { "refresh_token": "old", /* x */ },\n}\n',
  ],
  ["YAML", "# old news\nauth:\n  user: ada\n  refresh_token: old   # until May\n  n: 0x10\n"],
  ["YAML with quotation marks", "auth: {refresh_token: 'old', user: \"ada\"}\n"],
  ["JSON with numbers of any length", '{"auth":{"id":12345678901234567890,"refresh_token":"old"}}'],
  ["INI with quotation marks", "type = box\n[auth]\nrefresh_token = 'old' ; until May\nx = a b\n"],
  ["INI with comments", "[home]\nrefresh_token = x\n[auth] ; work\nrefresh_token = old ; May\n"],
  ["INI", "type = box\r\n[auth]\r\nrefresh_token : old\r\nother = older\r\n"],
])("changing a value in %s changes nothing else", (_, text) => {
  expect(textAt(text, AT)).toBe("old")

  const changed = replaceValueAtPointer(text, AT, "new") ?? ""

  expect(textAt(changed, AT)).toBe("new")
  expect(replaceValueAtPointer(changed, AT, "old")).toBe(text)
  expect(changed).toHaveLength(text.length)
})

test("the time at which a token in a TOML file ends can be changed, however the file writes it", () => {
  for (const time of ["2099-12-22T10:00:00Z", "2099-12-22 10:00:00.5+02:00", "2099-12-22"]) {
    const text = `[auth]\nrefresh_token = "old"\nexpires = ${time} # soon\n`

    const after = edited(text, expiryEdits(text, "old"))

    expect(after).toBe(text.replace("2099", "2000"))
  }
})

test.each([
  ["JSON in lines", '{\n  "a": 1,\n  "life": 9\n}\n', '{\n  "a": 1\n}\n'],
  ["JSON in one line", '{"life": 9, "a": 1}', '{"a": 1}'],
  ["a line with JSON", 't = {"a":1,"life":9}\n[x]\ny = 1\n', 't = {"a":1}\n[x]\ny = 1\n'],
  ["YAML", "a: 1\nlife: 9\n", "a: 1\n"],
])("a value is removed from %s together with its name", (_, text, expected) => {
  expect(replaceValueAtPointer(text, text.startsWith("t") ? "/t/life" : "/life", null)).toBe(
    expected,
  )
})

test("in a YAML file with logins for two hosts, only the named login changes", () => {
  const text = "hosts:\n  home:\n    refresh_token: old\n  work:\n    refresh_token: old\n"

  expect(replaceValueAtPointer(text, "/hosts/work/refresh_token", "new")).toBe(
    "hosts:\n  home:\n    refresh_token: old\n  work:\n    refresh_token: new\n",
  )
  expect(textAt(text, "/refresh_token")).toBeUndefined()
})

test.each([
  ["an address", "[a]\nsource = imaps+oauthbearer://ada:old@host?x\n", "/a/source"],
  ["text with spaces", "[a]\ntoken = Bearer old-token\n", "/a/token"],
  ["another value", '{"token":"access","refresh_token":"old-token"}', "/token"],
])("%s is not mistaken for a refresh token", (problem, text, at) => {
  const login = loginInFileAt(text, at, null)

  expect(login && problemOfToken(text, login)).toContain(problem)
})

test("a value with unknown quotation marks is not changed", () => {
  expect(textAt("type = box\n[a]\ntoken = 'it's old'\n", "/a/token")).toBeUndefined()
})

test.each([
  ["UTF-8 with a mark", Buffer.from('\uFEFF{"a":"old","b":"é"}')],
  ["UTF-16", Buffer.from('\uFEFF{"a":"old","b":"é"}', "utf16le")],
  ["big-endian UTF-16", Buffer.from('\uFEFF{"a":"old","b":"é"}', "utf16le").swap16()],
  ["a code page", Buffer.from('{"a":"old","b":"é"}', "latin1")],
])("a file in %s keeps its encoding", (_, bytes) => {
  const path = join(directory(), "token.json")
  writeFileSync(path, bytes)
  const { encoding, text } = readProgramFile(path)

  changeFile(path, text, replaceValueAtPointer(text, "/a", "new") ?? "", encoding)

  const expected = Buffer.from(
    bytes.toString("latin1").replace(/o(\0?)l(\0?)d/, "n$1e$2w"),
    "latin1",
  )
  expect(readFileSync(path)).toEqual(expected)
})

test("a changed file keeps its mode and its other names, and no draft is left behind", () => {
  const folder = directory()
  const [path, other] = [join(folder, "a"), join(folder, "b")]
  writeFileSync(path, "old")
  chmodSync(path, 0o640)
  expect(changeFile(path, "old", "new")).toBe(true)
  expectMode(path, 0o640)
  linkSync(path, other)

  expect(changeFile(path, "new", "newest")).toBe(true)
  expect(changeFile(path, "new", "late")).toBe(false)

  expect(readFileSync(other, "utf8")).toBe("newest")
  expect(readdirSync(folder).toSorted()).toEqual(["a", "b"])
})

test.each([
  ["abcdef", "ABCDEFGH"],
  ["abcdefgh", "ABC"],
  ["same-start-a", "same-start-b-longer"],
])("a change in place that was cut off is recognized (%s to %s)", (before, after) => {
  for (let written = 0; written <= after.length; written += 1) {
    const now = after.slice(0, written) + before.slice(written)
    expect([now, isTorn(now, before, after)]).toEqual([now, now !== before && now !== after])
  }
  expect(isTorn("what the program wrote", before, after)).toBe(false)
})

test.each([
  ["a.yml", "auth:\n\tname: Ada\n  refresh_token: old\n", "not valid YAML: line 2"],
  ["a.yml", "a: 1\na: 2\n", "unique keys"],
  ["a.toml", '[auth]\nrefresh_token = "old\n', "not valid TOML: line 2"],
  ["a.json", '{"a": 1\n"refresh_token": "old"}', "not valid JSON: line 2"],
])("a syntax error in %s is reported with its line", (path, text, problem) => {
  expect(syntaxErrorOf(path, text)).toContain(problem)
})

test("a YAML mapping with thousands of keys can be changed", { tags: ["long"] }, () => {
  const keys = Array.from({ length: 30_000 }, (_, at) => `key${at}: ${at}\n`).join("")

  expect(replaceValueAtPointer(`${keys}token: old\n`, "/token", "new")).toBe(`${keys}token: new\n`)
})

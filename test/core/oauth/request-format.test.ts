import { expect, test } from "vitest"

import {
  formatHeaders,
  formatsFor,
  headersProblem,
  isRequestFormat,
  isStandardFormat,
  withFormat,
} from "../../../src/core/oauth/request-format.ts"
import type { Pairs, RefreshParameters, RequestFormat } from "../../../src/core/oauth/types.ts"

const FORM = "application/x-www-form-urlencoded"
const headers: Pairs = [["x-app", "1"]]

test.each<[string | null, Record<string, string>]>([
  [null, { "X-Key": "secret", "User-Agent": "app/2 (Linux)" }],
  [null, { x: "s".repeat(4_095) }],
  ["must not have more than 4096 characters together", { x: "s".repeat(4_096) }],
  ["a name must be a token (RFC 9110 section 5.1)", { "X-Key: secret": "" }],
  ["host is set by the request itself", { Host: "secret" }],
  ["dpop is set by the request itself", { DPoP: "secret" }],
  ["x-key is given twice", { "X-Key": "secret", "x-key": "secret" }],
  ["x-key must be printable ASCII, without line breaks", { "X-Key": "secret\r\nx: y" }],
])("the problem of fixed headers quotes no value: %s", (problem, given) => {
  expect(headersProblem(Object.entries(given))).toBe(problem)
})

test.each<[unknown, boolean]>([
  [{ headers }, true],
  [null, false],
  [{ headers: { "x-app": "1" } }, false],
  [{ headers: [["x-app"]] }, false],
  [{ headers: [["x-app", 1]] }, false],
  [{ headers: [["content-length", "0"]] }, false],
])("the stored format %j is usable: %s", (value, expected) => {
  expect(isRequestFormat(value)).toBe(expected)
})

test.each<[RequestFormat | undefined, boolean, Record<string, string>]>([
  [undefined, true, { "content-type": FORM }],
  [{ encoding: "form", headers: [] }, true, { "content-type": FORM }],
  [{ encoding: "json" }, false, { "content-type": "application/json" }],
  [{ headers }, false, { "content-type": FORM, "x-app": "1" }],
])("every release can send the format %j: %s", (format, isStandard, sent) => {
  expect(isStandardFormat(format)).toBe(isStandard)
  expect(formatHeaders({ "content-type": FORM }, format)).toEqual(sent)
})

test("an update replaces only those parts of a login's format that it names", () => {
  const login: RefreshParameters = {
    parameters: [["tenant", "a"]],
    format: { encoding: "json", headers: [["x-app", "0"]] },
  }

  expect(withFormat(login, undefined)).toEqual(login)
  expect(withFormat(login, { headers })).toEqual({
    ...login,
    format: { encoding: "json", headers },
  })
  expect(withFormat(null, { headers })).toEqual({ parameters: [], format: { headers } })
  expect(withFormat(undefined, undefined)).toBeNull()
})

const KEYED: RequestFormat = { headers: [["x-key", "1"]] }
const KEYED_JSON: RequestFormat = { ...KEYED, encoding: "json" }

test("a token request is never repeated in another encoding", () => {
  expect(formatsFor("token", KEYED_JSON)).toEqual([KEYED_JSON])
})

test("discovery is tried with the provider's headers, and then without them", () => {
  expect(formatsFor("metadata", KEYED_JSON)).toEqual([KEYED, {}])
  expect(formatsFor("metadata")).toEqual([{}])
})

test("other requests are forms, and fall back to JSON only if the provider uses it", () => {
  expect(formatsFor("auxiliary", KEYED_JSON)).toEqual([KEYED, KEYED_JSON])
  expect(formatsFor("auxiliary", KEYED)).toEqual([KEYED])
})

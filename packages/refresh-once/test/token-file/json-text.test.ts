import * as fc from "fast-check"
import { expect, test } from "vitest"

import { editJsonProperties } from "../../src/token-file/json-text.ts"

test("a changed member leaves every other character of the file as it is", () => {
  const text =
    '\uFEFF{\r\n\t"id" : 12345678901234567890,\r\n\t"a}\\"" : { "t": "old", "n": [1, {"t": 2}] }\r\n}\r\n'

  expect(editJsonProperties(text, '/a}"', { t: "new", added: 1 })).toBe(
    text.replace('"old"', '"new"').replace('{"t": 2}]', '{"t": 2}], "added": 1'),
  )
})

test("a JSON member is removed together with its comma, wherever it is", () => {
  expect(editJsonProperties('{"a": 1, "b": 2, "c": 3}', "", { a: undefined })).toBe(
    '{"b": 2, "c": 3}',
  )
  expect(editJsonProperties('{"a": 1, "b": 2, "c": 3}', "", { c: undefined })).toBe(
    '{"a": 1, "b": 2}',
  )
  expect(editJsonProperties('{"a": 1, // x\n"b": 2}', "", { b: undefined })).toBe('{"a": 1 // x\n}')
  expect(editJsonProperties('{"a": 1, "b": 2,}', "", { b: undefined })).toBe('{"a": 1, }')
  expect(editJsonProperties('{"a": 1}', "", { a: undefined, b: 2 })).toBe('{"b":2}')
})

test("a path that leads to no object changes nothing", () => {
  expect(editJsonProperties('{"a": [1]}', "/a", { b: 1 })).toBeNull()
  expect(editJsonProperties('{"a": 1}', "/b", { b: 1 })).toBeNull()
})

test("any JSON text means the same after a change but for the changed member", async () => {
  const objects = fc.dictionary(fc.string(), fc.jsonValue())
  await fc.assert(
    fc.property(objects, fc.string(), fc.jsonValue(), fc.nat(4), (object, name, value, indent) => {
      const text = JSON.stringify(object, null, indent)
      const expected = JSON.parse(
        JSON.stringify(Object.entries({ ...object }).filter(([one]) => one !== name)),
      )
      const changed = editJsonProperties(text, "", { [name]: value }) ?? ""
      const rest = editJsonProperties(changed, "", { [name]: undefined }) ?? ""
      expect(Object.getOwnPropertyDescriptor(JSON.parse(changed), name)?.value).toEqual(
        JSON.parse(JSON.stringify(value)),
      )
      expect(Object.entries(JSON.parse(rest))).toEqual(expected)
    }),
    { seed: 1, numRuns: 300 },
  )
})

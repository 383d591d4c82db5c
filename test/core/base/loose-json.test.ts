import * as fc from "fast-check"
import { expect, test } from "vitest"

import { parseLooseJson } from "../../../src/core/base/loose-json.ts"
import { CHARACTER } from "../../helpers/character.ts"

test("loose JSON is read like JSON, even with a comma after the last item", async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ stringUnit: CHARACTER }), (value) => {
      const text = JSON.stringify({ value }, null, 2)
      const commas = text.replaceAll(/(?<=[\]}"\w])(?=\n\s*[\]}])/g, ",")

      expect(parseLooseJson(text)).toEqual({ ok: true, value: JSON.parse(text) })
      expect(parseLooseJson(commas)).toEqual({ ok: true, value: JSON.parse(text) })
    }),
  )
})

test.each([
  ["comments", '{ // one\n "a": 1, /* two */ "b": "//2" # three\n}'],
  ["names without marks", "{a: 1, b: '//2',}"],
  ["text around it", 'tokens = {"a": 1, "b": "//2"};\n'],
  ["a word processor's marks", "{\u201ca\u201d: 1, \u201eb\u201c: \u2018//2\u2019}"],
])("loose JSON may have %s", (_, text) => {
  expect(parseLooseJson(text)).toEqual({ ok: true, value: { a: 1, b: "//2" } })
})

test.each([
  ["", "it is empty"],
  ["secret", "it is not JSON"],
  ['{\n"a": secret}', "line 2: a value is missing, or its quotation marks"],
  ['{"a": "secret\n}', "line 1: a quotation mark is missing"],
  ['{"a": 1\n\n"b": 2}', "line 3: a comma is missing, or a quotation mark"],
  ['{"a" 1}', "line 1: a colon is missing, or a quotation mark"],
  ['{"a": "C:\\secret",}', "line 1: an escape sequence is invalid"],
  ['{"a": 1}\n{"a": 2}', "line 1: another object begins"],
  ["{".repeat(100_000), "line 1: a name is missing"],
  ['{"a":'.repeat(100_000), "line 1: it is nested too deeply"],
  ["[".repeat(100_000), "line 1: it is nested too deeply"],
])(
  "loose JSON that has no one meaning is rejected by its line, without its text: %#",
  (text, problem) => {
    expect(parseLooseJson(text)).toEqual({ ok: false, problem })
  },
)

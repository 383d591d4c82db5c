import { expect, test } from "vitest"

import { FAILURE_ROWS } from "../../bench/failures/failures.ts"
import { type Line, withResults } from "../../bench/table.ts"
import { page } from "../helpers/docs.ts"

const ALTERNATIVES = "docs/concepts/alternatives.md"

test("the benchmark writes the rows of failures that the manual has, and no others", () => {
  const manual = page(ALTERNATIVES)
  const rows = manual.split("\n").map((row) => row.slice(2, -2).split(" | "))
  const lines = FAILURE_ROWS.map(({ isInManual, title }): Line => {
    const [, result = "", plain = ""] = rows.find(([first]) => first === title) ?? []
    return { measured: title, result, beside: { "Plain client": plain }, isInManual }
  })
  const [caption = ""] = /^`npm run bench .*/m.exec(manual) ?? []
  const emptied = withResults(manual, { name: "failures", caption: "", lines: [] })

  expect(emptied).not.toContain("One 502; strict")
  expect(withResults(emptied, { name: "failures", caption, lines })).toBe(manual)
})

test.each([ALTERNATIVES, "docs/reference/benchmarks.md"])(
  "each table of %s names the release that was measured",
  (path) => {
    const captions = page(path).match(/(?<=<!-- bench \w+ -->\n\n).*/g) ?? []

    expect(captions.filter((caption) => !/\(quorate \d+\.\d+\.\d+, /.test(caption))).toEqual([])
    expect(captions).not.toEqual([])
  },
)

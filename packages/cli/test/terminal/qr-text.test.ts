import { stripVTControlCharacters } from "node:util"

import { expect, test } from "vitest"

import { qrText } from "../../src/terminal/qr-text.ts"

test("a QR code has the margin that the standard wants, and fits into 80 columns with a long ticket", () => {
  const lines = stripVTControlCharacters(qrText("Qz".repeat(200))).split("\n")

  // Each line shows two rows of squares.
  expect(lines.slice(0, 2).join("")).toMatch(/^█+$/)
  expect(lines.filter((line) => !/^█{4}.+█{4}$/.test(line))).toEqual([lines.at(-1)])
  expect(lines[0]?.length).toBeLessThanOrEqual(80)
})

/** Runs the example `other-languages.ts`, which needs more than Node. */

import { expect, test } from "vitest"

import { runExample } from "../process/example.ts"

test("the example other-languages.ts shows what it claims", async () => {
  const { code, output } = await runExample("other-languages.ts")

  expect(output).not.toContain("✗")
  expect(output).toContain("✓")
  expect(code).toBe(0)
})

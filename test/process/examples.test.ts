// @module-tag full

/** An example succeeds only if everything that it claims is true. */

import { expect, test } from "vitest"

import { runExample } from "./example.ts"

test.each([
  "plain-oauth.ts",
  "custom-storage.ts",
  "workers.ts",
  "three-devices/main.ts",
  "two-tools.ts",
  "take-turns.ts",
  "without-vscode/main.ts",
  "phone.ts",
  "mcp-client.ts",
  "desktop/without-electron/main.mjs",
])("the example %s runs and shows what it claims", async (name) => {
  const { code, output } = await runExample(name)

  expect(output).not.toContain("✗")
  expect(output).toContain("✓")
  expect(code, `It printed:\n${output}`).toBe(0)
})

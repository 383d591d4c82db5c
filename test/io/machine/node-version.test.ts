import { expect, test } from "vitest"

import packageJson from "../../../package.json" with { type: "json" }
import { nodeVersionProblem } from "../../../src/io/machine/node-version.ts"

test("a Node below the floor of package.json is rejected by name, and none above it", () => {
  const oldest = packageJson.engines.node.replace(">=", "")

  expect(nodeVersionProblem("22.18.0")).toBe(
    `quorate needs Node ${oldest} or later, and this is 22.18.0`,
  )
  expect(nodeVersionProblem("20.20.2")).toMatch(/ 20\.20\.2$/)
  for (const version of [`${oldest}.0`, "22.23.3", "23.0.0", "24.1.0"]) {
    expect(nodeVersionProblem(version)).toBeNull()
  }
})

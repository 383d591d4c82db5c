import { expect, test } from "vitest"

import packageJson from "../../../package.json" with { type: "json" }
import refreshOnce from "../../../packages/refresh-once/package.json" with { type: "json" }
import {
  nodeUpdateHint,
  nodeVersionProblem,
  REQUIRED_NODE,
} from "../../../src/io/machine/node-version.ts"

test("both packages require the Node that the command checks for", () => {
  for (const { engines } of [packageJson, refreshOnce])
    expect(engines.node).toBe(`>=${REQUIRED_NODE}`)
})

test("an older Node is rejected by name, and no newer one", () => {
  expect(nodeVersionProblem("26", "25.9.0")).toBe(
    "quorate needs Node 26 or later, and this is 25.9.0",
  )
  expect(nodeVersionProblem("26", "26.0.0")).toBeNull()
  for (const version of ["22.23.3", "24.3.0", "24.10.0"])
    expect(nodeVersionProblem("24.11", version)).not.toBeNull()
  for (const version of ["24.11.0", "24.23.0", "25.0.0", "100.1.0"])
    expect(nodeVersionProblem("24.11", version)).toBeNull()
})

test("the remedy names the runtime that brings its own Node", () => {
  expect(nodeUpdateHint({ node: "22.20.0" })).toContain("nodejs.org")
  expect(nodeUpdateHint({ node: "22.20.0", electron: "39.0.0" })).toBe("update Electron")
  expect(nodeUpdateHint({ node: "24.3.0", bun: "1.3.0" })).toBe("update Bun")
})

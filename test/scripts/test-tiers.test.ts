import { readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { expressionOf, isSelected, testFiles, tierOfFile } from "../../scripts/test-tiers.ts"
import { NEEDED } from "../external/programs.ts"

const ROOT = join(import.meta.dirname, "../..")
// In one piece, it would be a tag of this file.
const MODULE_TAG = ["// @module", "tag"].join("-")

test.each([
  ["test/core/raft/a.test.ts", null, "quick"],
  ["test/core/raft/a.test.ts", "long", "gate"],
  ["test/core/raft/a.test.ts", "full", "full"],
  ["packages/new/test/a.test.ts", null, "gate"],
  ["packages/new/test/a.test.ts", "smoke", "quick"],
  ["test/external/a.test.ts", "long", "full"],
  ["test/process/others/a.test.ts", null, "full"],
])("%s with the tag %s is in the tier %s", (path, tag, tier) => {
  expect(tierOfFile(path, tag === null ? "" : `${MODULE_TAG} ${tag}\n`)).toBe(tier)
})

test("the tests of the packages have a tier, and those of installed packages have none", () => {
  const paths = [...testFiles(ROOT).keys()]

  expect(paths).toContain("packages/cli/test/usage.test.ts")
  expect(paths.filter((path) => path.includes("node_modules"))).toEqual([])
})

test("each package with tests has one in the quick tier", () => {
  const files = [...testFiles(ROOT)].filter(([path]) => path.startsWith("packages/"))
  const packagesOf = (some: typeof files) => new Set(some.map(([path]) => path.split("/")[1]))

  expect(packagesOf(files.filter(([, tier]) => tier === "quick"))).toEqual(packagesOf(files))
})

test("a filter selects a test that has none of its tags", () => {
  const filter = { noneOf: ["b", "c"] }

  expect(expressionOf(filter)).toBe("!b && !c")
  expect([["a"], ["a", "c"], []].map((tags) => isSelected(tags, filter))).toEqual([
    true,
    false,
    true,
  ])
})

// A machine that has a program by chance would hide that it is missing.
test("the installation script names every package that the external tests need", () => {
  const script = readFileSync(join(ROOT, ".ci/install-programs"), "utf8")
  const needed = Object.values(NEEDED).flatMap((programs) => Object.values(programs))

  expect(script.split(/\s+/)).toEqual(
    expect.arrayContaining(needed.map((name) => name.replace(/ \(.+\)$/, ""))),
  )
})

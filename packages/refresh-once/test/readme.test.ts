// The README is the only page that the package contains.

import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

const PACKAGE = join(import.meta.dirname, "..")
const read = (path: string): string => readFileSync(join(PACKAGE, path), "utf8")
const codesIn = (text: string): ReadonlySet<string> => new Set(text.match(/REFRESH_ONCE_\w+/g))

test("the README lists exactly the warning codes of the source", () => {
  const source = globSync("src/**/*.ts", { cwd: PACKAGE }).map(read).join("\n")

  expect(codesIn(read("README.md"))).toEqual(codesIn(source))
})

test("the README points to no file of the repository", () => {
  expect(read("README.md")).not.toMatch(/\]\((?!#|https:)|\bdocs\//)
})

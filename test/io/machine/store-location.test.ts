import { copyFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { fileLocationFingerprints } from "../../../src/io/machine/store-location.ts"
import { testDirectory } from "../storage/directory.ts"

test("a store that was renamed is recognised, and a copy of it is not", () => {
  const directory = testDirectory()
  const [file, renamed, copy] = ["file", "renamed", "copy"].map((name) => join(directory, name))
  writeFileSync(file!, "")
  const before = fileLocationFingerprints(file!)
  copyFileSync(file!, copy!)
  renameSync(file!, renamed!)

  expect(fileLocationFingerprints(renamed!)).toEqual(before)
  expect(fileLocationFingerprints(copy!).filter((place) => before.includes(place))).toEqual([])
})

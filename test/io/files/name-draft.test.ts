import fs, { linkSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { replaceFile } from "../../../src/io/files/change-file.ts"
import { renameUnlessExists } from "../../../src/io/files/name-draft.ts"
import { replaceIn } from "../machine/imitated.ts"
import { testDirectory } from "../storage/directory.ts"

const refusing = (code: string) => (): never => {
  throw Object.assign(new Error(code), { code })
}

test.each([
  ["has hard links", linkSync],
  ["has none, as exFAT", refusing("EISDIR")],
  ["forbids them, as a cloud drive's folder", refusing("EPERM")],
])("a draft gets its name once, and replaces nothing, where the file system %s", (_, link) => {
  const directory = testDirectory()
  const [path, first, second] = ["file", "a.new", "b.new"].map((name) => join(directory, name))
  writeFileSync(first!, "first")
  writeFileSync(second!, "second")
  replaceIn(fs, { linkSync: link })

  expect(renameUnlessExists(first!, path!)).toBe(true)
  expect(renameUnlessExists(second!, path!)).toBe(false)

  expect(readFileSync(path!, "utf8")).toBe("first")
  expect(readdirSync(directory)).toEqual(["file"])
})

test("a write that fails on a full disk reports the error and leaves no draft", () => {
  const directory = testDirectory()
  const draft = join(directory, "a.new")
  writeFileSync(draft, "text")

  replaceIn(fs, { linkSync: refusing("ENOSPC") })
  expect(() => renameUnlessExists(draft, join(directory, "file"))).toThrow("ENOSPC")
  expect(readdirSync(directory)).toEqual([])
})

test("a file is replaced as soon as a reader lets go of it, and a draft that cannot replace it is removed", () => {
  const directory = testDirectory()
  const [path, draft] = [join(directory, "file"), join(directory, "a.new")]
  writeFileSync(path, "old")
  writeFileSync(draft, "new")
  let readers = 2
  const renameOwn = renameSync

  replaceIn(fs, {
    renameSync: (from: string, to: string) => {
      readers -= 1
      if (readers >= 0) refusing(readers === 0 ? "EPERM" : "EBUSY")()
      renameOwn(from, to)
    },
  })
  replaceFile(draft, path)

  expect(readFileSync(path, "utf8")).toBe("new")
  writeFileSync(draft, "newer")
  replaceIn(fs, { renameSync: refusing("ENOSPC") })
  expect(() => replaceFile(draft, path)).toThrow("ENOSPC")
  expect(readdirSync(directory)).toEqual(["file"])
})

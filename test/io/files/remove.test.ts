import fs, { mkdirSync, readdirSync, symlinkSync, unlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { emptyFolder, removeDraft, removeFile, removeTree } from "../../../src/io/files/remove.ts"
import { isPosix } from "../../helpers/portable.ts"
import { replaceIn } from "../machine/imitated.ts"
import { testDirectory } from "../storage/directory.ts"

function filled(): { directory: string; folder: string; file: string } {
  const directory = testDirectory()
  const folder = join(directory, "José")
  const file = join(folder, "inner", "file")
  mkdirSync(join(folder, "inner"), { recursive: true })
  writeFileSync(file, "", { mode: 0o400 })
  return { directory, folder, file }
}

test.for([
  [removeTree, []],
  [emptyFolder, ["José"]],
] as const)("%o deletes all that a folder contains", ([remove, left]) => {
  const { directory, folder } = filled()

  remove(folder)

  expect(readdirSync(directory, { recursive: true })).toEqual(left)
})

test.for([removeFile, removeTree, emptyFolder])("%o accepts a missing path", (remove) => {
  expect(() => remove(join(testDirectory(), "missing", "file"))).not.toThrow()
})

test("a folder isn't deleted in place of a file", () => {
  expect(() => removeFile(filled().folder)).toThrow(/EISDIR|EPERM/)
})

test.runIf(isPosix)("a link is deleted, and what it leads to stays", () => {
  const [{ folder }, other] = [filled(), filled()]
  symlinkSync(other.folder, join(folder, "link"))
  symlinkSync("missing", join(folder, "broken"))

  removeTree(folder)

  expect(readdirSync(other.folder, { recursive: true })).toHaveLength(2)
})

test.for([
  [2, []],
  [Infinity, ["file"]],
] as const)("a draft that another program holds for %d attempts leaves %j", ([attempts, left]) => {
  const { file, folder } = filled()
  const unlink = unlinkSync
  let held: number = attempts
  replaceIn(fs, {
    unlinkSync(path: string) {
      if ((held -= 1) >= 0) throw Object.assign(new Error("EBUSY"), { code: "EBUSY" })
      unlink(path)
    },
  })

  removeDraft(file)
  held = 0

  expect(readdirSync(join(folder, "inner"))).toEqual(left)
})

import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { findProfileSubfolder } from "../src/nearby-login.ts"
import { removeFolder } from "../../../test/helpers/folders.ts"

test("a command without a login finds the one that an application keeps in a subfolder, and ignores subfolders without a whole profile", () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-nearby-"))
  onTestFinished(() => removeFolder(directory))
  const add = (folder: string, ...files: readonly string[]): void => {
    mkdirSync(join(directory, folder))
    for (const file of files) writeFileSync(join(directory, folder, file), "")
  }

  add("browser", "state.db")
  add("src", "key")
  const before = findProfileSubfolder(directory)
  add("login", "state.db", "key")

  expect(before).toBeNull()
  expect(findProfileSubfolder(directory)).toBe("login")
  expect(findProfileSubfolder(join(directory, "none"))).toBeNull()
})

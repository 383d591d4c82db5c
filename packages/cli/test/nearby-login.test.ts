import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { describeFailure } from "../src/failure.ts"
import { findProfileSubfolder } from "../src/nearby-login.ts"
import { notInitialized } from "../../../src/admin/settings.ts"
import { loginError, withErrorMessage } from "../../../src/core/base/errors.ts"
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

test("that folder is named for a missing profile, however the hint is worded", () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-nearby-"))
  const cwd = vi.spyOn(process, "cwd").mockReturnValue(directory)
  onTestFinished(() => {
    cwd.mockRestore()
    return removeFolder(directory)
  })
  mkdirSync(join(directory, "login"))
  for (const file of ["state.db", "key"]) writeFileSync(join(directory, "login", file), "")
  const missing = withErrorMessage(notInitialized("profile"), "no login", "set one up")
  const other = loginError("NOT_INITIALIZED", "no client", "call `setProvider()` first")

  expect(describeFailure(missing).hint).toContain("quorate status --profile ./login")
  expect(describeFailure(other).hint).toBe("run `quorate init` first")
})

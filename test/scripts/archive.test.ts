import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { archive } from "../../scripts/executable/archive.ts"
import { isPosix } from "../helpers/portable.ts"
import { testDirectory } from "../io/storage/directory.ts"

test.runIf(isPosix)("Windows' own tar packs the zip, although Git Bash has GNU's first", () => {
  const out = testDirectory()
  mkdirSync(join(out, "System32"))
  writeFileSync(join(out, "System32/tar.exe"), '#!/bin/sh\necho own > "$2"\n', { mode: 0o700 })
  const file = join(out, "file")
  writeFileSync(file, "")
  vi.stubEnv("SystemRoot", out)
  const platform = vi.spyOn(process, "platform", "get").mockReturnValue("win32")
  onTestFinished(() => platform.mockRestore())

  const zip = archive({ executable: file, licence: file, licences: file, manual: file }, out)

  expect(readFileSync(zip, "utf8")).toBe("own\n")
})

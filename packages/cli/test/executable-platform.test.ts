import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { readExecutablePlatform } from "../src/commands/devices/executable-platform.ts"
import { removeFolder } from "../../../test/helpers/folders.ts"

test("the system and processor of an executable file are read from the file and named as `uname` does", () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-platform-"))
  onTestFinished(() => removeFolder(directory))
  const platform = (...bytes: readonly number[]): string | null => {
    const file = join(directory, "program")
    writeFileSync(file, Buffer.concat([Buffer.from(bytes)], 64))
    return readExecutablePlatform(file)
  }
  const elf = [0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0]

  expect(platform(...elf, 0x3e, 0)).toBe("Linux x86_64")
  expect(platform(...elf, 0xb7, 0)).toBe("Linux aarch64")
  expect(platform(0xcf, 0xfa, 0xed, 0xfe, 0x0c, 0, 0, 1)).toBe("Darwin arm64")
  // Neither a program for Windows nor one for an older processor has a name here.
  expect(platform(0x4d, 0x5a)).toBeNull()
  expect(platform(...elf, 3, 0)).toBeNull()
  expect(readExecutablePlatform(join(directory, "none"))).toBeNull()
})

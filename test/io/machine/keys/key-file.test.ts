// The file that holds a profile's key: who can read it, and when quorate rejects it.

import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs"
import { symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { createKeyFile, readKeyFile } from "../../../../src/io/machine/keys/key-file.ts"
import { thrownBy } from "../../../../cluster/simulate/suites/runner.ts"
import { testDirectory } from "../../storage/directory.ts"
import { isPosix } from "../../../helpers/portable.ts"

test.runIf(isPosix)("a key file is created once, for its owner only, and can be read", () => {
  const directory = testDirectory()
  const path = join(directory, "key")
  expect(readKeyFile(path)).toBe(null)

  const key = createKeyFile(path)

  expect(key).toHaveLength(32)
  expect(readKeyFile(path)).toEqual(key)
  expect(statSync(path).mode & 0o777).toBe(0o600)
  expect(readdirSync(directory)).toEqual(["key"])
})

test("two new key files hold different keys", () => {
  const directory = testDirectory()

  expect(createKeyFile(join(directory, "a"))).not.toEqual(createKeyFile(join(directory, "b")))
})

test("a key file is never overwritten", () => {
  const directory = testDirectory()
  const path = join(directory, "key")
  const key = createKeyFile(path)

  expect(thrownBy(() => createKeyFile(path))).toBe("KEY_UNUSABLE")

  expect(readKeyFile(path)).toEqual(key)
  expect(readdirSync(directory)).toEqual(["key"])
})

test.each([0, 31, 33, 64])("a key file of %d bytes is rejected, and not changed", (length) => {
  const path = join(testDirectory(), "key")
  writeFileSync(path, new Uint8Array(length), { mode: 0o600 })

  expect(thrownBy(() => readKeyFile(path))).toBe("KEY_UNUSABLE")
  expect(() => readKeyFile(path)).toThrow(path)
  expect(readFileSync(path)).toHaveLength(length)
})

test.runIf(isPosix).each([0o640, 0o604, 0o622])(
  "a key file of mode %o is rejected, and the error names the fix",
  (mode) => {
    const path = join(testDirectory(), "key")
    createKeyFile(path)
    chmodSync(path, mode)

    const refused = () => readKeyFile(path)

    expect(thrownBy(refused)).toBe("KEY_UNUSABLE")
    expect(refused).toThrow(expect.objectContaining({ hint: `Run: chmod 600 ${path}` }))
  },
)

test.runIf(isPosix)("a symbolic link or a directory is rejected as a key file", () => {
  const directory = testDirectory()
  createKeyFile(join(directory, "key"))
  symlinkSync(join(directory, "key"), join(directory, "link"))
  mkdirSync(join(directory, "directory"))

  expect(thrownBy(() => readKeyFile(join(directory, "link")))).toBe("KEY_UNUSABLE")
  expect(thrownBy(() => readKeyFile(join(directory, "directory")))).toBe("KEY_UNUSABLE")
})

test("a key file in a place that cannot be written fails with KEY_UNUSABLE", () => {
  const directory = testDirectory()
  writeFileSync(join(directory, "file"), "")

  expect(thrownBy(() => createKeyFile(join(directory, "file", "key")))).toBe("KEY_UNUSABLE")
  expect(thrownBy(() => createKeyFile(join(directory, "absent", "key")))).toBe("KEY_UNUSABLE")
})

// Invariant §9.10: an error never contains a key.
test("an error about a key file does not show the key", () => {
  const path = join(testDirectory(), "key")
  writeFileSync(path, "SECRETSECRETSECRETSECRETSECRETSEC", { mode: 0o600 })

  expect(() => readKeyFile(path)).toThrow(
    expect.objectContaining({ message: expect.not.stringContaining("SECRET"), cause: undefined }),
  )
})

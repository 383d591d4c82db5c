import { spawnSync } from "node:child_process"
import { chmodSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { changeFile, writeDurably } from "../../../src/io/files/change-file.ts"
import { isPosix } from "../../helpers/portable.ts"
import { testDirectory } from "../storage/directory.ts"

/** Linux keeps a file's access list under this name. Node has no call for it. */
const NAME = "system.posix_acl_access"
/** The owner may read and write, the user 65534 may read, and the file's group may do nothing. */
const LIST =
  "0200000001000600ffffffff02000400feff000004000000ffffffff10000400ffffffff20000000ffffffff"

function python(code: string, file: string): string {
  const all = `import os, sys; ${code}`
  return spawnSync("python3", ["-c", all, file], { encoding: "utf8" }).stdout ?? ""
}
const listOf = (file: string): string =>
  python(`print(os.getxattr(sys.argv[1], "${NAME}").hex())`, file).trim()

test("a program's file keeps its access list when it is changed", ({ skip }) => {
  const file = join(testDirectory(), "rclone.conf")
  writeFileSync(file, "old", { mode: 0o600 })
  python(`os.setxattr(sys.argv[1], "${NAME}", bytes.fromhex("${LIST}"))`, file)
  skip(listOf(file) !== LIST, "needs Linux, Python, and a disk with access lists")
  // The group's place in the mode now shows what any named user may do.
  expect(statSync(file).mode & 0o777).toBe(0o640)

  expect(changeFile(file, "old", "new")).toBe(true)

  expect([readFileSync(file, "utf8"), listOf(file)]).toEqual(["new", LIST])
  expect(statSync(file).mode & 0o777).toBe(0o640)
})

test.runIf(isPosix)("a file is changed although `cp` ends in the middle of its work", () => {
  const folder = testDirectory()
  const file = join(folder, "rclone.conf")
  writeFileSync(file, "old", { mode: 0o640 })
  writeFileSync(join(folder, "cp"), '#!/bin/sh\necho o > "$3"; exit 1\n')
  chmodSync(join(folder, "cp"), 0o700)
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`)
  onTestFinished(() => void vi.unstubAllEnvs())

  expect(changeFile(file, "old", "new")).toBe(true)

  expect(readFileSync(file, "utf8")).toBe("new")
  expect(statSync(file).mode & 0o777).toBe(0o640)
})

test("a file can be written while another process has a draft of it", () => {
  const file = join(testDirectory(), "note")
  mkdirSync(`${file}.new`)

  writeDurably(file, "text")

  expect(readFileSync(file, "utf8")).toBe("text")
})

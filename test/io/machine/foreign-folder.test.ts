// A profile in a folder that the user can't write. Owners are imitated, so the tests need no root.

import fs from "node:fs"
import os from "node:os"
import { dirname, join } from "node:path"

import { describe, expect, test } from "vitest"

import { checkDisk } from "../../../packages/cli/src/doctor/disk.ts"
import { shellWord } from "../../../src/core/base/typed.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import { isPosix } from "../../helpers/portable.ts"
import { testDirectory } from "../storage/directory.ts"
import { replaceIn } from "./imitated.ts"

const USER = 1_000
const CHOOSE = "Choose another `profile`, in a folder that you own."

/** Makes a folder that the user can't write, below a directory that has the user's `home`. */
function unwritable(name: string, owner: number, mode: number = 0o755): string {
  const root = fs.realpathSync(testDirectory())
  const [home, folder] = [join(root, "home"), join(root, name)]
  for (const path of [home, folder]) fs.mkdirSync(path, { recursive: true })
  const { accessSync, mkdirSync, statSync } = fs
  const deny = (): never => {
    throw Object.assign(new Error("permission denied"), { code: "EACCES", syscall: "any" })
  }
  replaceIn(process, { getuid: () => USER })
  replaceIn(os, { homedir: () => home })
  replaceIn(fs, {
    accessSync: (path: string, how: number) => (path === folder ? deny() : accessSync(path, how)),
    mkdirSync: (path: string, how: object) =>
      dirname(path) === folder ? deny() : mkdirSync(path, how),
    statSync(path: string, how: object) {
      if (mode === 0o700 && dirname(path) === folder) deny()
      const stat = statSync(path, how)
      return stat && Object.assign(stat, { uid: path === folder ? owner : USER })
    },
  })
  return folder
}

function refusal(says: string, hint: unknown): Error {
  const message = expect.stringContaining(says)
  return expect.objectContaining({ code: "STORE_UNUSABLE", message, hint })
}

describe.runIf(isPosix)("a profile that can't be made or opened", () => {
  test.each([0o755, 0o700])(
    "names root's folder in the user's home, in `doctor` too (%#)",
    async (mode) => {
      const folder = unwritable("home/.local", 0, mode)
      const profile = join(folder, "state", "quorate")
      const [says, hint] = [
        `${folder} belongs to root`,
        `Run: sudo chown ${USER} ${shellWord(folder)}`,
      ]

      expect(() => openProfileDirectory(profile)).toThrow(refusal(says, hint))
      expect((await checkDisk(profile)).checks).toEqual([
        { name: "directory", result: "fault", detail: expect.stringContaining(says), hint },
      ])
    },
  )

  test("gets its files back too, if it is root's itself", () => {
    const profile = unwritable("home/quorate", 0, 0o700)

    expect(() => openProfileDirectory(profile)).toThrow(
      refusal("another user (root)", `Run: sudo chown -R ${USER} ${shellWord(profile)}`),
    )
  })

  test("gets chmod below the user's own folder", () => {
    const folder = unwritable("home/locked", USER)

    expect(() => openProfileDirectory(join(folder, "quorate"))).toThrow(
      refusal(`${folder} is yours`, `Run: chmod u+wx ${shellWord(folder)}`),
    )
  })

  test("gets neither chown nor a login below a folder of the system", () => {
    const folder = unwritable("var", 0)

    expect(() => openProfileDirectory(join(folder, "quorate"))).toThrow(
      refusal(`${folder} belongs to root`, CHOOSE),
    )
  })

  test("is no login if it is another user's empty folder", () => {
    const profile = unwritable("other", 1_001)

    expect(() => openProfileDirectory(profile)).toThrow(
      refusal("another user (user ID 1001)", CHOOSE),
    )
  })

  test("may be a login to share if another user has closed it", () => {
    const profile = unwritable("other", 1_001, 0o700)

    expect(() => openProfileDirectory(profile)).toThrow(
      refusal("another user", expect.stringContaining("ask its owner for a secret")),
    )
  })
})

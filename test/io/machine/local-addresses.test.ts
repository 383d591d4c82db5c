import child from "node:child_process"
import { chmodSync, mkdirSync, readdirSync, statSync, symlinkSync } from "node:fs"
import os from "node:os"
import { join } from "node:path"

import { expect, test } from "vitest"

import { rendezvous, temporaryDirectory } from "../../../src/io/machine/local-addresses.ts"
import { testDirectory } from "../storage/directory.ts"
import { isPosix } from "../../helpers/portable.ts"
import { imitate, replaceIn, setVariables } from "./imitated.ts"

test.runIf(isPosix)(
  "an address left in the shared directory is found under its name until it is withdrawn",
  () => {
    const directory = join(testDirectory(), "near")
    const place = rendezvous(directory)

    expect(place.read("a")).toBeNull()
    expect(place.write("a", "here")).toBe(true)
    expect(place.write("a", "there")).toBe(true)

    expect(rendezvous(directory).read("a")).toBe("there")
    expect(statSync(directory).mode & 0o777).toBe(0o700)
    expect(statSync(join(directory, "a")).mode & 0o777).toBe(0o600)
    place.remove("a")
    expect(place.read("a")).toBeNull()
  },
)

test.runIf(isPosix)(
  "a shared directory that others can enter, or that is a link, is not used",
  () => {
    const open = join(testDirectory(), "open")
    mkdirSync(open)
    chmodSync(open, 0o755)
    const link = join(testDirectory(), "link")
    symlinkSync(testDirectory(), link)

    for (const directory of [open, link]) {
      expect(rendezvous(directory).write("a", "here")).toBe(false)
      expect(rendezvous(directory).read("a")).toBeNull()
      expect(readdirSync(directory)).toEqual([])
    }
  },
)

const GETCONF = "/var/folders/a/T/"

test.each([
  ["darwin", "/tmp", undefined, GETCONF],
  ["darwin", "/t", "/t", "/t"],
  ["win32", "C:\\Windows\\Temp", undefined, "C:\\U\\me\\AppData\\Local\\Temp"],
  ["win32", "C:\\U\\me\\AppData\\Local\\Temp", undefined, "C:\\U\\me\\AppData\\Local\\Temp"],
  ["linux", "/tmp", undefined, "/tmp"],
] as const)(
  "on %s a program with the temporary folder %s and TMPDIR=%s leaves its address where desktop programs look: %s",
  (platform, tmpdir, TMPDIR, expected) => {
    imitate(platform)
    setVariables({ LOCALAPPDATA: undefined, TMPDIR })
    const home = platform === "win32" ? "C:\\U\\me" : "/people/me"
    replaceIn(os, { tmpdir: () => tmpdir, homedir: () => home })
    replaceIn(child, { execFileSync: () => `${GETCONF}\n` })

    expect(temporaryDirectory()).toBe(expected)
  },
)

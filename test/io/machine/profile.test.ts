// The profile's directory, and the reasons for rejecting it (exit code 5): another owner, an open
// mode, or a network file system.

import { execFileSync } from "node:child_process"
import { chmodSync, mkdirSync, realpathSync, statSync, symlinkSync, writeFileSync } from "node:fs"
import os from "node:os"
import { dirname, join, normalize, resolve } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { networkFileSystem } from "../../../src/io/machine/file-system.ts"
import {
  defaultProfileDirectory,
  missingDirectories,
  resolveUserPath,
  openProfileDirectory,
  profileDirectory,
  refuseLongPath,
  assertPrivateDirectory,
  refuseWindowsShare,
} from "../../../src/io/machine/profile.ts"
import { thrownBy } from "../../../cluster/simulate/suites/runner.ts"
import { isPosix, pretend } from "../../helpers/portable.ts"
import { imitate, replaceIn, setVariables } from "./imitated.ts"
import { testDirectory } from "../storage/directory.ts"

test.each([
  ["linux", {}, "/people/u/.local/state/quorate"],
  ["linux", { XDG_STATE_HOME: "/var/u" }, "/var/u/quorate"],
  ["linux", { XDG_STATE_HOME: "relative" }, "/people/u/.local/state/quorate"],
  ["linux", { XDG_STATE_HOME: "" }, "/people/u/.local/state/quorate"],
  ["freebsd", {}, "/people/u/.local/state/quorate"],
  ["darwin", { XDG_STATE_HOME: "/var/u" }, "/people/u/Library/Application Support/quorate"],
] as const)("the default profile directory on %s with %j is %s", (platform, env, expected) => {
  pretend(platform)
  setVariables({ XDG_STATE_HOME: undefined, ...env })
  replaceIn(os, { homedir: () => "/people/u" })

  expect(defaultProfileDirectory()).toBe(normalize(expected))
})

test("the default profile directory on Windows is in the local application data", () => {
  pretend("win32")
  const home = resolve("H")
  replaceIn(os, { homedir: () => home })
  setVariables({ LOCALAPPDATA: "L" })
  const named = defaultProfileDirectory()
  setVariables({ LOCALAPPDATA: undefined })
  const unnamed = defaultProfileDirectory()

  expect(named).toBe(join("L", "quorate"))
  expect(unnamed).toBe(join(home, "AppData", "Local", "quorate"))
})

test.runIf(isPosix)(
  "a profile's name may have a tilde or quotation marks that no shell has read",
  () => {
    replaceIn(os, { homedir: () => "/people/u" })
    const there = join(testDirectory(), '"q"')
    mkdirSync(there)

    expect(resolveUserPath("~/q")).toBe("/people/u/q")
    expect(resolveUserPath('"~/q"')).toBe("/people/u/q")
    expect(resolveUserPath("'/var/q' ")).toBe("/var/q")
    expect(resolveUserPath("/var/~/q")).toBe("/var/~/q")
    expect(resolveUserPath(there)).toBe(there)
  },
)

test.runIf(isPosix)("a new profile directory is created for its owner only", () => {
  const path = join(testDirectory(), "a", "b")

  const profile = openProfileDirectory(path)

  expect(statSync(path).mode & 0o777).toBe(0o700)
  expect(profile.path).toBe(realpathSync(path))
  expect(profile.stateDb).toBe(join(profile.path, "state.db"))
})

test.runIf(isPosix)("two paths to one directory are one profile", () => {
  const directory = testDirectory()
  const path = join(directory, "real")
  openProfileDirectory(path)
  symlinkSync(path, join(directory, "link"))

  expect(openProfileDirectory(join(directory, "link"))).toEqual(openProfileDirectory(path))
})

test.runIf(isPosix).each([0o750, 0o705, 0o701, 0o770])(
  "a profile directory of mode %o is rejected, and the error names the fix",
  (mode) => {
    const path = join(testDirectory(), "open")
    writeFileSync(openProfileDirectory(path).keyFile, "")
    chmodSync(path, mode)

    const refused = () => openProfileDirectory(path)

    expect(thrownBy(refused)).toBe("STORE_UNUSABLE")
    expect(refused).toThrow(path)
    expect(refused).toThrow(expect.objectContaining({ hint: `Run: chmod 700 ${path}` }))
    expect(statSync(path).mode & 0o777).toBe(mode)
  },
)

test.runIf(isPosix)("nobody is told to close a folder that isn't quorate's, such as /etc", () => {
  const path = testDirectory()
  writeFileSync(join(path, "passwd"), "")
  chmodSync(path, 0o755)

  const hint = `Choose a directory that only quorate uses, such as ${path}/quorate`
  expect(() => openProfileDirectory(path)).toThrow(expect.objectContaining({ hint }))
})

test("a profile directory of another user is rejected, also for root", () => {
  expect(thrownBy(() => assertPrivateDirectory("/p", { uid: 1000, mode: 0o40700 }, 0))).toBe(
    "STORE_UNUSABLE",
  )
  expect(thrownBy(() => assertPrivateDirectory("/p", { uid: 0, mode: 0o40700 }, 0))).toBe(null)
})

test("a profile directory on Windows is not checked for owner and mode", () => {
  expect(thrownBy(() => assertPrivateDirectory("/p", { uid: 0, mode: 0o40777 }, undefined))).toBe(
    null,
  )
})

test("a profile path that is a file, or below one, is rejected", () => {
  const path = join(testDirectory(), "file")
  writeFileSync(path, "")

  expect(thrownBy(() => openProfileDirectory(path))).toBe("STORE_UNUSABLE")
  expect(thrownBy(() => openProfileDirectory(join(path, "below")))).toBe("STORE_UNUSABLE")
})

test("the missing directories of a profile path on an absent Windows drive begin with the drive", () => {
  imitate("win32")

  const missing = missingDirectories("Q:\\a\\b")

  expect(missing).toEqual(["Q:\\", "Q:\\a", "Q:\\a\\b"])
})

test("a profile path on Windows is rejected if it is a server's, or too long for SQLite", () => {
  pretend("win32")
  const refusal = (path: string): string | null =>
    thrownBy(() => {
      refuseWindowsShare(path)
      refuseLongPath(path)
    })

  expect(refusal("C:\\a")).toBe(null)
  expect(refusal("\\\\?\\C:\\a")).toBe(null)
  expect(refusal("\\\\server\\share\\a")).toBe("STORE_UNUSABLE")
  expect(refusal("\\\\?\\UNC\\server\\share\\a")).toBe("STORE_UNUSABLE")
  expect(refusal(`C:\\${"a".repeat(220)}`)).toBe(null)
  expect(refusal(`C:\\${"a".repeat(230)}`)).toBe("STORE_UNUSABLE")
})

test.skipIf(isPosix)("a profile path on Windows may have the prefix of long paths", () => {
  const path = testDirectory()

  expect(openProfileDirectory(`\\\\?\\${path}`).path).toBe(openProfileDirectory(path).path)
})

test.runIf(isPosix)(
  "a new profile in a synced folder is rejected, and one that is there already opens",
  () => {
    const home = testDirectory()
    vi.stubEnv("HOME", home)
    onTestFinished(() => void vi.unstubAllEnvs())
    const [info, path] = [join(home, ".dropbox"), join(home, "Synced", "quorate")]
    mkdirSync(info)
    writeFileSync(join(info, "info.json"), JSON.stringify({ personal: { path: dirname(path) } }))

    expect(thrownBy(() => openProfileDirectory(path))).toBe("STORE_UNUSABLE")
    expect(() => openProfileDirectory(path)).toThrow("Dropbox, which copies it to other machines")

    writeFileSync(join(path, "state.db"), "")
    expect(openProfileDirectory(path).path).toBe(realpathSync(path))
  },
)

test.runIf(process.platform === "linux")(
  "a profile path where no directory can be created is rejected with the system's error code",
  () => {
    expect(() => openProfileDirectory("/proc/quorate/profile")).toThrow(/cannot be used \(ENOENT\)/)
  },
)

test("on Windows the host's pipe has a name that others cannot guess", () => {
  const [one, other] = [testDirectory(), testDirectory()]
  pretend("win32")

  const { socket } = profileDirectory(one)

  expect(socket).toMatch(/^\\\\\.\\pipe\\quorate-[0-9a-f]{32}$/)
  expect(profileDirectory(one).socket).toBe(socket)
  expect(profileDirectory(other).socket).not.toBe(socket)
  expect(thrownBy(() => profileDirectory(join(one, "nowhere")).socket)).toBe("STORE_UNUSABLE")
})

// Linux, include/uapi/linux/magic.h and statfs(2).
test.each([
  [0x6969, "NFS"],
  [0x517b, "SMB"],
  [0xff534d42, "CIFS"],
  [0xff534d42 | 0, "CIFS"],
  [0xfe534d42, "SMB"],
  [0x00c36400, "Ceph"],
  [0x5346414f, "AFS"],
])("the file system number %d is recognised as %s", (type, name) => {
  expect(networkFileSystem(type)).toBe(name)
})

test.each([0xef53, 0x58465342, 0x9123683e, 0x01021994, 0x2fc12fc1, 0x794c7630, 0])(
  "the file system number %d is taken for local",
  (type) => {
    expect(networkFileSystem(type)).toBe(null)
  },
)

test.runIf(isPosix)(
  "a profile that an orchestrator has opened to a group is closed again, and can be used",
  () => {
    const path = testDirectory()
    mkdirSync(join(path, "gateway"))
    const files = ["key", "state.db", "gateway/default"].map((name) => join(path, name))
    for (const file of files) writeFileSync(file, "", { mode: 0o660 })
    for (const place of [path, join(path, "gateway")]) chmodSync(place, 0o2770)
    for (const file of files) chmodSync(file, 0o660)

    openProfileDirectory(path)

    const modes = [path, ...files].map((place) => statSync(place).mode & 0o777)
    expect(modes).toEqual([0o700, 0o600, 0o600, 0o600])
  },
)

test.runIf(isPosix)("git ignores a new profile, and nothing beside it", () => {
  const cwd = testDirectory()
  const git = (...args: readonly string[]) => execFileSync("git", args, { cwd, encoding: "utf8" })
  git("init", "--quiet")
  writeFileSync(openProfileDirectory(join(cwd, "data", "login")).keyFile, "secret")
  writeFileSync(join(cwd, "data", "notes"), "")

  git("add", ".")

  expect(git("ls-files")).toBe("data/notes\n")
})

test.runIf(isPosix)("only a profile in a snap's revision folder gets a warning", () => {
  const snap = testDirectory()
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  setVariables({ SNAP_USER_DATA: join(snap, "41") })

  openProfileDirectory(join(snap, "common", "login"))
  expect(warn).not.toHaveBeenCalled()
  openProfileDirectory(join(snap, "41", ".config", "login"))

  expect(warn.mock.calls[0]?.[0]).toContain("SNAP_USER_COMMON")
})

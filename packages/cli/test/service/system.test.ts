import childProcess from "node:child_process"
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join, sep } from "node:path"

import { expect, test, vi } from "vitest"

import { LOW_MEMORY_V8_FLAGS } from "../../src/low-memory.ts"
import { stopSignal } from "../../src/service/stop-file.ts"
import {
  brokenServiceText,
  installService,
  profileServiceDefinition,
  serviceState,
  stopService,
  uninstallService,
} from "../../src/service/system.ts"
import { buildServiceDefinition } from "../../src/service/files.ts"
import { pretend } from "../../../../test/helpers/portable.ts"
import { replaceIn } from "../../../../test/io/machine/imitated.ts"
import { checkService } from "../../src/doctor/primary.ts"
import { run } from "../../src/commands/basic/run.ts"
import type { Context } from "../../src/context.ts"
import { directory } from "../../../../test/session/profiles.ts"

test.runIf(process.platform === "linux")(
  "the service starts Node with little memory for new objects, because an idle member creates few",
  () => {
    const words = [...LOW_MEMORY_V8_FLAGS, process.argv[1], "run"]

    expect(profileServiceDefinition(directory()).text).toContain(
      `" ${words.map((word) => `"${word}"`).join(" ")}`,
    )
  },
)

test.runIf(process.platform === "linux")(
  "if the service manager rejects a service, the first line of its response is shown and no file is left behind",
  () => {
    const at = directory()
    vi.stubEnv("HOME", at)
    vi.stubEnv("PATH", `${at}:${process.env["PATH"]}`)
    // Windows' programs end a line with two characters, and neither may end up in the quoted line.
    const refusing = `#!/bin/sh\nprintf 'ERROR: Access is denied.\\r\\nSee the log.\\r\\n' >&2\nexit 1\n`
    writeFileSync(join(at, "systemctl"), refusing, { mode: 0o700 })

    expect(installService(join(at, "p"))).toEqual({
      type: "refused",
      why: "systemctl exited with 1 (ERROR: Access is denied.)",
    })
    expect(existsSync(profileServiceDefinition(join(at, "p")).path)).toBe(false)
    expect(existsSync(join(at, ".config/systemd"))).toBe(false)
  },
)

test.runIf(process.platform === "linux")(
  "on macOS a new service is installed even if launchd still needs a moment to remove the old one, and a stopped service is not reported as running",
  () => {
    const at = directory()
    pretend("darwin")
    vi.stubEnv("HOME", at)
    vi.stubEnv("PATH", `${at}:${process.env["PATH"]}`)
    const launchctl = `#!/bin/sh
cd '${at}'
echo "$1" >> calls
[ "$1" = list ] && cat state && exit 0
[ "$1" = bootstrap ] || exit 0
[ -e going ] && rm going && echo 'Bootstrap failed: 5: Input/output error' >&2 && exit 5
touch going
`
    writeFileSync(join(at, "launchctl"), launchctl, { mode: 0o700 })

    expect(installService(join(at, "p"))).toMatchObject({ type: "installed" })
    expect(installService(join(at, "p"))).toMatchObject({ type: "installed" })
    expect(readFileSync(join(at, "calls"), "utf8")).toBe(
      "bootstrap\nbootout\nbootstrap\nbootstrap\n",
    )
    writeFileSync(join(at, "state"), `{ "LastExitStatus" = 0; "PID" = 4711; };`)
    expect(serviceState(join(at, "p"))).toMatchObject({ installed: true, running: true })
    writeFileSync(join(at, "state"), `{ "LastExitStatus" = 0; };`)
    expect(serviceState(join(at, "p"))).toMatchObject({ installed: true, running: false })
  },
)

test("on Windows a profile has only one service, however its path is spelled", () => {
  const at = directory()
  const [ordinary, other] = [join(at, "quorate"), join(at, "Other")]
  for (const path of [ordinary, other]) mkdirSync(path)
  // If the file system distinguishes capitals, links stand for the other spellings.
  const isSame = existsSync(join(at, "OTHER"))
  if (!isSame) symlinkSync(ordinary, join(at, "QUORATE"))
  if (!isSame) symlinkSync(other, join(at, "OTHER"))
  vi.stubEnv("LOCALAPPDATA", at)
  pretend("win32")

  for (const spelled of [`${other}${sep}`, `${at}/OTHER`])
    expect(profileServiceDefinition(spelled)).toEqual(profileServiceDefinition(other))
  expect(profileServiceDefinition(`${at}/QUORATE`).name).toBe("quorate")
  expect(profileServiceDefinition(other).name).toMatch(/^quorate-/)
})

/** Writes the file of the profile's service without calling a service manager. */
function writeService(profile: string, command: readonly string[]): void {
  const { encoding, path } = profileServiceDefinition(profile)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, buildServiceDefinition({ command, isDefault: false, profile }).text, {
    encoding,
  })
}

test.runIf(process.platform === "linux").each([stopService, uninstallService])(
  "the process of a Windows task outlives `schtasks /End`, and %o ends it",
  async (end) => {
    const profile = directory()
    vi.stubEnv("HOME", directory())
    const stopped = stopSignal(profile, "task")
    pretend("win32")
    writeService(profile, ["node", "entry.cjs"])

    end(profile)

    await expect.poll(() => stopped?.aborted).toBe(true)
  },
)

test.runIf(process.platform === "linux").each(["linux", "darwin", "win32"] as const)(
  "on %s, doctor names a service that lacks the newest setting",
  (platform) => {
    const profile = directory()
    vi.stubEnv("HOME", directory())
    vi.stubEnv("PATH", "")
    pretend(platform)
    expect(checkService(profile)).toEqual([])
    writeService(profile, ["node", "entry.cjs"])
    expect(checkService(profile)).toEqual([])
    const { encoding = "utf8", path } = profileServiceDefinition(profile)
    const added = /TimeoutStopSec=.*|<key>ExitTimeOut<.*\n.*|<Priority>.*/

    writeFileSync(path, readFileSync(path, encoding).replace(added, ""), { encoding })

    expect(checkService(profile)).toMatchObject([
      { result: "warn", detail: expect.stringContaining(`${path} is outdated`) },
    ])
  },
)

test.runIf(process.platform === "linux")("a service whose Node is gone is reported", () => {
  const [profile, node] = [directory(), join(directory(), "node")]
  vi.stubEnv("HOME", directory())
  vi.stubEnv("PATH", "")
  expect(brokenServiceText(profile)).toBeNull()
  writeFileSync(node, "")
  writeService(profile, [node, "--no-opt", import.meta.filename])
  expect(brokenServiceText(profile)).toBeNull()

  rmSync(node)

  expect(brokenServiceText(profile)).toContain(`${node} is gone`)
})

test.runIf(process.platform === "linux")(
  "a Windows task whose profile is gone is disabled, so that it doesn't start every minute",
  async () => {
    const calls: string[] = []
    replaceIn(childProcess, {
      spawnSync: (_: string, args: readonly string[]) => {
        calls.push(args.join(" "))
        return { status: 0, stdout: "", stderr: "" }
      },
    })
    const context = { profile: join(directory(), "gone") } as Context
    pretend("win32")

    await expect(run(context, { task: true })).rejects.toMatchObject({ code: "NOT_INITIALIZED" })

    expect(calls).toContain(
      `/Change /TN ${profileServiceDefinition(context.profile).name} /DISABLE`,
    )
  },
)

// Runs the service that `quorate service install` writes under a real systemd.

import { execFile, execFileSync, spawn } from "node:child_process"
import { existsSync, mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, onTestFinished, test, vi } from "vitest"

import { type Lab, lab } from "../process/cli/quorate.ts"

/**
 * Starts a systemd in the lab's folder `box`. @returns the command that runs a program there as
 * root, who has a user manager.
 */
async function boot(one: Lab): Promise<readonly [program: string, ...args: string[]]> {
  const [box, shared] = [join(one.directory, "box"), join(one.directory, "shared")]
  for (const path of [box, shared]) mkdirSync(path, { mode: 0o700 })
  const script = join(import.meta.dirname, "systemd.sh")
  const child = spawn("sh", [script, box, shared], { stdio: ["ignore", "ignore", "inherit"] })
  onTestFinished(async () => {
    child.kill("SIGKILL")
    const group = `/sys/fs/cgroup/systemd/quorate-${child.pid}`
    const gone = (): string =>
      execFileSync("find", [group, "-depth", "-type", "d", "-delete"], {
        encoding: "utf8",
        stdio: "pipe",
      })
    // The service exists until its last process has ended.
    await vi.waitFor(gone)
  })
  const pid = (): string => {
    const [found = ""] = readFileSync(
      `/proc/${child.pid}/task/${child.pid}/children`,
      "utf8",
    ).split(" ")
    if (found === "") throw new Error("it has not started yet")
    return found
  }
  const into = (): [string, ...string[]] => {
    const spaces = ["-t", pid(), "-m", "-p", "-C", "-u", "-i", "-r", "-w", "--"]
    return [
      "nsenter",
      ...spaces,
      "env",
      "HOME=/root",
      "XDG_RUNTIME_DIR=/run/user/0",
      // The service manager has started without this variable, and so looks elsewhere.
      "XDG_CONFIG_HOME=/root/other",
    ]
  }
  await vi.waitFor(
    () => {
      const [program, ...args] = into()
      execFileSync(program, [...args, "systemctl", "--user", "is-active", "default.target"], {
        stdio: "ignore",
      })
    },
    { timeout: 180_000, interval: 500 },
  )
  return into()
}

test.skipIf(!existsSync("/sys/fs/cgroup/systemd"))(
  "systemd restarts the service after a crash, and a refresh survives the end of the service",
  async () => {
    const one = await lab({ delayAfterCommitMs: 2_000 })
    const into = await boot(one)
    const [program, ...args] = into
    const systemctl = (...words: readonly string[]): string =>
      execFileSync(program, [...args, "systemctl", "--user", ...words], { encoding: "utf8" }).trim()
    one.command = [...into, ...one.command]
    one.environment = { QUORATE_PROFILE: join(one.directory, "shared/p") }
    await one.loggedInWith()

    const { code, value } = await one.json("service", "install")
    const unit = String(value["name"])
    expect({ code, always: value["always"] }).toEqual({ code: 0, always: true })
    const host = (): string => systemctl("show", unit, "--property=MainPID", "--value")
    const first = host()
    systemctl("kill", "--signal=KILL", unit)
    await expect.poll(host, { timeout: 60_000 }).toMatch(new RegExp(`^(?!0$|${first}$)`))
    await expect
      .poll(async () => (await one.json("doctor")).value["checks"], { timeout: 60_000 })
      .toContainEqual(
        expect.objectContaining({ name: "host", detail: expect.stringContaining("responds") }),
      )

    const token = one.start("token", "--force")
    await expect.poll(() => one.server.counters().posts).toBe(1)
    expect((await one.json("service", "uninstall")).value).toMatchObject({ removed: true })
    await token.ended
    const kept = await one.json("token")

    expect(kept).toMatchObject({ code: 0, value: { generation: 2 } })
    expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
    expect(await one.json("service", "status")).toMatchObject({ value: { running: false } })
  },
)

test.skipIf(!existsSync("/sys/fs/cgroup/systemd"))(
  "a refresh survives the end of the user's service manager, as at a shutdown",
  async () => {
    const one = await lab({ delayAfterCommitMs: 2_000 })
    const into = await boot(one)
    const [program, ...args] = into
    const inside = (...words: readonly string[]) =>
      promisify(execFile)(program, [...args, ...words])
    one.command = [...into, ...one.command]
    one.environment = { QUORATE_PROFILE: join(one.directory, "shared/p") }
    await one.loggedInWith()
    expect(await one.json("service", "install")).toMatchObject({ code: 0 })
    const token = one.start("token", "--force")
    await expect.poll(() => one.server.counters().posts).toBe(1)

    await inside("systemctl", "stop", "user@0")

    await token.ended
    expect(await one.json("token")).toMatchObject({ code: 0, value: { generation: 2 } })
    expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
  },
)

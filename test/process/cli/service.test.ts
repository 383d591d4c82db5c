// @module-tag full

import { existsSync, readFileSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"

import { expect, test } from "vitest"

import { open } from "../../session/profiles.ts"
import { type Lab, lab } from "./quorate.ts"

/**
 * A machine whose `systemctl` records its arguments and exits with `code`. Its service manager
 * looks in `units`, whatever the shell has set.
 */
async function machine(code: number, isActive = true): Promise<Lab> {
  const one = await lab()
  await one.setUp()
  const log = join(one.directory, "log")
  const paths = `/run/user/0/systemd/user "${one.directory}/the units/systemd/user" /etc/xdg/systemd/user`
  const failed = isActive ? "" : "*is-active*) exit 3;; "
  const show = `case "$*" in *UnitPath*) echo '${paths}'; exit ${code};; ${failed}esac`
  for (const program of ["systemctl", "loginctl"]) {
    one.file(program, `#!/bin/sh\n${show}\necho "$*" >> '${log}'\nexit ${code}\n`, 0o700)
  }
  one.environment = {
    PATH: `${one.directory}:${process.env["PATH"]}`,
    XDG_CONFIG_HOME: join(one.directory, "shell"),
  }
  return one
}

test.runIf(process.platform === "linux")(
  "`service install` starts the member with the machine, and `service uninstall` removes everything",
  async () => {
    const one = await machine(0)
    // This process stands in for the one that the service manager would start.
    await open({ profile: one.profile })
    const { code, value } = await one.json("service", "install")
    const path = String(value["path"])

    expect(code).toBe(0)
    expect(dirname(path)).toBe(join(one.directory, "the units/systemd/user"))
    expect(readFileSync(path, "utf8")).toContain(`"--profile" "${one.profile}"`)
    expect(await one.json("service", "status")).toMatchObject({
      value: { installed: true, running: true },
    })
    expect(await one.json("service", "uninstall")).toMatchObject({ value: { removed: true } })
    expect(existsSync(path)).toBe(false)
    expect(readFileSync(join(one.directory, "log"), "utf8")).toMatch(
      /^--user daemon-reload\n--user enable quorate\S*\n--user restart .*\n.*enable-linger.*\n(?:--user is-active .*\n)+--user disable --now/,
    )
  },
)

test.runIf(process.platform === "linux")(
  "`service install` leaves nothing behind if the system has no service manager",
  async () => {
    const one = await machine(1)

    expect(await one.run("service", "install")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("systemctl exited with 1"),
    })
    expect(await one.json("service", "status")).toMatchObject({ value: { installed: false } })
  },
)

test.runIf(process.platform === "linux")(
  "`service install` fails if the service ends at its start, even if an application answers instead",
  async () => {
    const one = await machine(0, false)
    await open({ profile: one.profile })

    expect(await one.run("service", "install")).toMatchObject({
      code: 2,
      stdout: "",
      stderr: expect.stringMatching(/didn't keep running.*journalctl/s),
    })
    expect(await one.json("service", "status")).toMatchObject({ value: { installed: false } })
  },
)

test.runIf(process.platform === "linux")(
  "`up` runs quorate in the background if the service ends at its start, and says so",
  async () => {
    const one = await machine(0, false)
    await one.loggedIn()

    const { code, stderr, stdout } = await one.start("up", "--yes").ended

    expect(code).toBe(0)
    expect(stderr).toContain("didn't keep running")
    expect(stdout).toContain("until the machine restarts")
    expect(await one.json("service", "status")).toMatchObject({
      value: { installed: false, running: true },
    })
    await one.run("down")
  },
)

/** Makes the profile name another place for its key. */
function moveKey(one: Lab, to: string): void {
  rmSync(join(one.profile, "key"))
  one.file("p/keychain", `${"0".repeat(32)}\n${to}\n`)
}

test.runIf(process.platform === "linux")(
  "`service install` doesn't promise a start before the keychain is unlocked",
  async () => {
    const one = await machine(0)
    await open({ profile: one.profile })
    moveKey(one, "keychain")

    expect(await one.run("service", "install")).toMatchObject({
      stdout: expect.stringContaining("whenever you log in"),
      stderr: expect.stringContaining("keychain"),
    })
  },
)

test.runIf(process.platform === "linux")(
  "after a declined keychain dialog, the service restarts only when a program has opened the login",
  async () => {
    const one = await machine(0)
    const member = await open({ profile: one.profile })
    await one.run("service", "install")
    await member.close()
    const key = readFileSync(join(one.profile, "key"), "hex")
    moveKey(one, `helper:${one.file("helper", "#!/bin/sh\necho dismissed; exit 1\n", 0o700)}`)
    one.environment = { ...one.environment, DISPLAY: ":99" }
    const service = one.start("run")
    let said = ""
    service.process.stderr?.on("data", (text) => (said += String(text)))
    await expect.poll(() => said).toContain("Trying again in an hour")
    expect(service.process.exitCode).toBeNull()

    one.file("helper", `#!/bin/sh\necho '{"Secret":"${key}"}'\n`)
    await open({ profile: one.profile, key: undefined })

    expect(await service.ended).toMatchObject({ code: 5 })
  },
)

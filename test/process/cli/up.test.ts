// @module-tag full

import { execFileSync } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { describe, expect, onTestFinished, test } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { findProcessesWithFileOpen } from "../../../src/io/machine/lock-holder.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import { onDisk } from "../../../src/session/profile/state/inspect.ts"
import { copyProfile } from "../../helpers/folders.ts"
import { visit } from "./person.ts"
import { type Lab, lab, objectOf } from "./quorate.ts"

/**
 * A machine on which `up` cannot install a service, and whose user agrees to everything in the
 * browser.
 */
async function machine(): Promise<Lab> {
  const one = await lab()
  const browser = programOf("test/process/cli/browser.ts")
  one.environment = {
    PATH: one.directory,
    DISPLAY: ":1",
    BROWSER: one.file(
      "browser",
      `#!/bin/sh\nexec '${process.execPath}' '${browser}' "$@"\n`,
      0o700,
    ),
  }
  // The process that `up` leaves running is not a child of this one.
  one.hasOwnProcesses = true
  onTestFinished(async () => {
    for (const name of ["p", "phone"]) {
      const profile = join(one.directory, name)
      if (existsSync(profile)) await one.run("service", "uninstall", "--profile", profile)
    }
  })
  return one
}

const client = (one: Lab): readonly string[] => [
  "--issuer",
  one.server.issuer,
  "--client-id",
  "quorate-public",
  "--listen",
  "127.0.0.2:0",
]

test.runIf(process.platform === "linux")(
  "`up`, `invite` and `up` set up two devices that keep running, and can be repeated",
  async () => {
    const one = await machine()
    const phone = ["--profile", join(one.directory, "phone")]
    const options = ["--name", "phone", "--listen", "127.0.0.2:0", "--json", ...phone]

    const first = await one.json("up", ...client(one))
    const { value } = await one.json("invite")
    const ticket = String(value["ticket"])
    const second = await one.runWithInput(`${ticket}\n`, "up", "-", ...options)
    const again = await one.json("up", ticket, ...phone)
    const moved = await one.run("invite", "--listen", "127.0.0.3:0", "--expires", "10s")
    const members = await one.json("devices")
    await one.run("invite")
    const whileOpen = await one.run("status")

    expect(first).toMatchObject({ code: 0, value: { stage: "ready", runs: "background" } })
    expect(objectOf(second.stdout)).toMatchObject({ devices: 2, runs: "background" })
    expect(again).toMatchObject({ code: 0, value: { devices: 2, runs: "already" } })
    expect(moved).toMatchObject({ code: 0, stderr: expect.stringContaining("in the background") })
    expect(members.value["members"]).toMatchObject([
      { self: true, connected: true },
      { name: "phone", connected: true },
    ])
    expect(one.server.counters()).toMatchObject({ refreshes: 0 })
    expect(whileOpen.stdout).toMatch(/A ticket is open until .*quorate\s.*down/s)
    expect(await one.json("down")).toMatchObject({ code: 0 })
    expect((await one.json("status")).value).not.toHaveProperty("tickets")
    expect(await one.json("service", "status")).toMatchObject({ value: { running: false } })
    expect((await one.run("token")).code).toBe(0)
  },
)

test.runIf(process.platform === "linux")(
  "`down` says that quorate has stopped only when it has closed the profile",
  async () => {
    const one = await machine()
    await one.loggedIn()
    await one.run("up")
    const { stateDb } = openProfileDirectory(one.profile)
    const [pid] = findProcessesWithFileOpen(join(one.profile, "background.lock"))
    process.kill(pid!, "SIGSTOP")

    const down = one.start("down")
    await expect.poll(() => existsSync(join(one.profile, "background"))).toBe(false)
    const early = await Promise.race([down.ended, sleep(500, "still waits")])
    process.kill(pid!, "SIGCONT")

    expect(early).toBe("still waits")
    expect(await down.ended).toMatchObject({ code: 0, stdout: expect.stringContaining("stopped") })
    expect(findProcessesWithFileOpen(stateDb)).not.toContain(pid)
  },
)

test("`down` says so if a process that it can't stop uses the login", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.start("run").prints(/started/)

  const down = await one.run("down")

  expect(down).toMatchObject({ code: 0, stdout: expect.stringContaining("still uses the login") })
})

test.runIf(process.platform === "linux")(
  "`status` says that nothing runs here, and cron can start quorate with the line that `up` prints",
  async () => {
    const one = await machine()
    await one.loggedIn()
    const statusText = async (): Promise<string> => (await one.run("status")).stdout

    expect(await statusText()).toContain("doesn't keep running on this device")
    const { stdout } = await one.run("up")
    expect(await statusText()).not.toContain("doesn't keep running")
    expect((await one.json("down")).code).toBe(0)

    const line = /: @reboot (.+)$/m.exec(stdout)?.[1] ?? ""
    expect(line).toMatch(/^HOME=/)
    execFileSync("/bin/sh", ["-c", line.replaceAll(String.raw`\%`, "%")], {
      env: { HOME: one.directory, PATH: "/usr/bin:/bin", SHELL: "/bin/sh" },
    })
    expect(await one.json("service", "status")).toMatchObject({ value: { running: true } })
  },
)

test("`up` without a terminal says what a new device needs, and creates no profile", async () => {
  const one = await lab()

  expect(await one.run("up")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("a new device needs a ticket, or --issuer and --client-id"),
  })
  expect(existsSync(one.profile)).toBe(false)
})

test("`up` asks again for an address and a client ID that are wrong", async () => {
  const one = await machine()
  one.hasOwnProcesses = false
  one.environment = { PATH: one.directory }
  const { issuer } = one.server
  const answers = ["", "127.0.0.1:1", "quorate-publc", issuer, "quorate-public", ""]
  const up = one.startHere(
    answers.map((answer) => () => answer),
    "up",
  )

  await visit(await up.printsNote(/or open (\S+)/))

  expect(await up.ended).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Ready\. `quorate token`/),
  })
})

test("a mistake in the first `init` can be corrected by a second one until somebody has logged in", async () => {
  const one = await lab()
  const { issuer } = one.server
  const wrong = await one.json("init", "--issuer", issuer, "--client-id", "quorate-publc")

  const right = await one.json("init", "--issuer", issuer, "--client-id", "quorate-public")
  const file = one.file("response.json", JSON.stringify(await one.server.mint()))
  const login = await one.run("login", "--import", file)
  const late = await one.run("init", "--issuer", issuer, "--client-id", "other")

  expect(right).toMatchObject({
    code: 0,
    value: { created: true, member: wrong.value["member"], name: wrong.value["name"] },
  })
  expect(right.value["cluster_id"]).not.toBe(wrong.value["cluster_id"])
  expect(login).toMatchObject({ code: 0 })
  expect(late).toMatchObject({ code: 2, stderr: expect.stringContaining("quorate reset") })
  expect((await one.run("token")).code).toBe(0)
})

test("`reset` of one device leaves the login to the others, and the device can join again", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.start("run").prints(/started/)
  const phone = ["--profile", join(one.directory, "phone"), "--name", "phone"]
  const at = phone.slice(0, 2)
  const ticket = async (): Promise<string> => String((await one.json("invite")).value["ticket"])
  await one.run("join", await ticket(), ...phone)

  // The status on the disk is the same before a quorum has confirmed it again. `reset` needs it
  // to decide whether it may end the login.
  expect(onDisk(openProfileDirectory(one.profile))).toMatchObject({
    epoch: 1,
    members: { length: 2 },
  })
  const asked = await one.run("reset", ...at)
  const done = await one.json("reset", "--yes", ...at)
  const left = existsSync(join(one.directory, "phone"))
  const joined = await one.run("join", await ticket(), ...phone)

  expect(asked).toMatchObject({ code: 2, stderr: expect.stringContaining("--yes") })
  expect(done).toMatchObject({ code: 0, value: { reset: true, left: true } })
  expect(left).toBe(false)
  expect(joined).toMatchObject({ code: 0 })
  expect((await one.run("token", ...at)).code).toBe(0)
})

test("`reset` of the only device ends the login at the server, but is rejected while a program uses it", async () => {
  const one = await lab()
  await one.loggedIn()
  const host = one.start("run")
  await host.prints(/started/)

  const busy = await one.json("reset", "--yes")
  host.process.kill("SIGTERM")
  await host.ended
  const done = await one.run("reset", "--yes")

  expect(busy).toMatchObject({ code: 4, value: { error: { code: "HOST_BUSY" } } })
  expect(done).toMatchObject({ code: 0, stderr: expect.stringContaining("No other device has") })
  expect(existsSync(one.profile)).toBe(false)
})

test.runIf(process.platform === "linux")(
  "`reset` leaves no empty folder where the server has ended the login",
  async () => {
    const one = await machine()
    await one.run("up", ...client(one))

    const { value } = await one.json("reset", "--yes")

    expect(value).toMatchObject({ revoked: true })
    expect(existsSync(one.profile)).toBe(false)
  },
)

test.runIf(process.platform === "linux")(
  "`reset` says where to end the login if the server can't be reached",
  async () => {
    const one = await machine()
    await one.run("up", ...client(one))
    await one.server.setOffline(true)

    const done = await one.run("reset", "--yes")

    expect(done).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("account settings at the provider"),
    })
  },
)

// A migration tool has copied the profile to a new computer, and the original stays in use.
describe.runIf(process.platform === "linux")("the copy of an only device", () => {
  async function originalAndCopy(policy = "strict") {
    const one = await machine()
    await one.run("up", ...client(one))
    expect((await one.run("set", "replay-policy", policy)).code).toBe(0)
    await one.run("down")
    const copy = join(one.directory, "phone")
    copyProfile(one.profile, copy)
    expect((await one.json("token", "--force")).value).toMatchObject({ generation: 2 })
    return { one, at: ["--profile", copy] as const }
  }

  test.each(["strict", "multi-use"])(
    "is reset without revoking the original's login under %s",
    async (policy) => {
      const { at, one } = await originalAndCopy(policy)

      const { stderr } = await one.run("reset", "--yes", ...at)

      expect((await one.json("token", "--force")).value).toMatchObject({ generation: 3 })
      expect(stderr).toContain("isn't revoked")
    },
  )

  test("joins with the original's ticket, as a device of its own", async () => {
    const { at, one } = await originalAndCopy()
    await one.run("up")
    const ticket = (await one.run("invite")).stdout.trim()

    const { value } = await one.json("up", ticket, "--yes", "--listen", "127.0.0.2:0", ...at)

    expect(value).toMatchObject({ devices: 2, stage: "ready" })
    expect((await one.json("token", "--force", ...at)).value).toMatchObject({ generation: 3 })
    expect((await one.json("token", "--force")).value).toMatchObject({ generation: 4 })
  })
})

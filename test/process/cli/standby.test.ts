// @module-tag full

import { writeFileSync, existsSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { invitedLaptop } from "./devices.ts"
import { visit } from "./person.ts"
import { lab } from "./quorate.ts"
import { type Input, redirecting } from "./run-here.ts"

test("without a quorum `login` offers a standby login at a terminal", async () => {
  const one = await lab()
  one.environment = { DISPLAY: "", WAYLAND_DISPLAY: "" }
  const { access_token: shared } = await one.loggedIn()
  const laptop = await invitedLaptop(one)
  const stuck = await one.run("token", "--force", "--timeout", "1", ...laptop)
  expect(stuck.stderr).toContain("quorate login --standby")

  const login = one.startHere([() => "y"], "login", "--browser", ...laptop)
  await visit(await login.printsNote(/log in at (\S+)\n/))
  const { code, stderr, stdout } = await login.ended

  expect([code, stdout]).toEqual([0, expect.stringContaining("has a standby login now")])
  expect(stderr).toMatch(/logs your other devices out[^]*--witness[^]*this device only\?/)
  const token = await one.json("token", "--rejected", shared, ...laptop)
  expect(token).toMatchObject({ code: 0, value: { epoch: 1, generation: 2 } })
  expect(await one.json("token", "--cached-only", ...laptop)).toMatchObject({
    value: { access_token: token.value["access_token"], generation: 2, source: "cache" },
  })
  expect(await one.json("status", ...laptop)).toMatchObject({
    value: { stage: "ready", quorum: false, standby: "active" },
  })
})

test("`login --standby` takes no imported tokens, and at a terminal it can be declined", async () => {
  const one = await lab()
  await one.loggedIn()

  const imported = await one.run("login", "--standby", "--import", "-")
  const declined = await one.startHere([() => "n"], "login", "--standby").ended

  expect(imported).toMatchObject({ code: 2, stderr: expect.stringContaining("cannot be combined") })
  expect(declined).toMatchObject({
    code: 6,
    stderr: expect.stringContaining("nothing was changed"),
  })
})

test("redirecting an output doesn't confirm `login --standby`", async () => {
  const one = await lab()
  await one.loggedIn()
  const declining = Object.assign([() => "n"], { redirected: "stdout" as const })

  expect(await one.startHere(declining, "login", "--standby").ended).toMatchObject({ code: 6 })
  expect(await one.startHere(redirecting("stderr"), "login", "--standby").ended).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("without redirecting stderr"),
  })
})

test("`reset` leaves nothing of a standby login", async () => {
  const one = await lab()
  one.environment = { DISPLAY: "", WAYLAND_DISPLAY: "" }
  await one.loggedIn()
  const login = one.startHere("", "login", "--standby", "--browser")
  await visit(await login.printsNote(/log in at (\S+)\n/))
  expect(await login.ended).toMatchObject({ code: 0 })

  expect(await one.run("reset", "--yes")).toMatchObject({ code: 0 })

  expect(existsSync(one.profile)).toBe(false)
})

test("`join` offers a standby login, and `status` advises it elsewhere", async () => {
  const one = await lab()
  one.environment = { DISPLAY: "", WAYLAND_DISPLAY: "" }
  await one.loggedIn()
  await one.start("run").prints(/started/)
  const laptop = ["--profile", join(one.directory, "laptop")]
  const ticket = String((await one.json("invite")).value["ticket"])

  // The first question is whether to keep quorate running.
  const joining = one.startHere([() => "n", () => "", () => "y"], "join", ticket, ...laptop)
  await visit(await joining.printsNote(/or open (\S+)/))

  expect(await joining.ended).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(
      /storage witness[^]*standby login now\? \[y\/N\][^]*has a standby login now/,
    ),
  })
  expect((await one.run("status", ...laptop)).stdout).not.toContain("--standby")
  expect((await one.run("status")).stdout).toContain("quorate login --standby")
  expect((await one.run("doctor")).stdout).toMatch(/warn +fallback .*quorate login --standby/)
})

test("without a terminal `join` only advises a standby login", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.start("run").prints(/started/)
  const ticket = String((await one.json("invite")).value["ticket"])

  const joined = await one.run("join", ticket, "--profile", join(one.directory, "laptop"))

  expect(joined).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("Run `quorate witness URL`, or `quorate login --standby`"),
  })
})

test("`invite` offers a standby login once the device has joined", async () => {
  const one = await lab()
  await one.loggedIn()
  const no = (): string => "n"

  // The first question is whether to keep quorate running.
  const inviting = one.startHere([no, () => "", no], "invite")
  const [ticket] = await inviting.prints(/QUORATE1\w+/)
  await one.start("join", ticket, "--profile", join(one.directory, "laptop")).ended

  expect(await inviting.ended).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/joined[^]*now\? \[y\/N\][^]*asked again: quorate up/),
  })
})

test.runIf(process.platform === "linux")(
  "`up` offers a standby login, and `invite` says what follows if it doesn't wait for the device",
  async () => {
    const one = await lab()
    // Without a PATH there is no service manager.
    one.environment = { DISPLAY: "", WAYLAND_DISPLAY: "", PATH: one.directory }
    await one.loggedIn()
    await one.start("run").prints(/started/)
    const laptop = ["--profile", join(one.directory, "laptop")]
    const invited = await one.run("invite")
    expect(invited.stderr).toContain("needs a way to work while the other is off")
    // The process that `up` leaves running is not a child of this one.
    onTestFinished(async () => {
      await one.run("service", "uninstall", ...laptop)
    })

    const joining = one.startHere([() => "", () => "y"], "up", invited.stdout.trim(), ...laptop)
    await visit(await joining.printsNote(/or open (\S+)/))

    expect(await joining.ended).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/now\? \[y\/N\][^]*has a standby login now/),
    })
  },
)

test("`login` offers a fallback again after a logout, but only at a terminal", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.start("run").prints(/started/)
  const ticket = String((await one.json("invite")).value["ticket"])
  await one.run("join", ticket, "--profile", join(one.directory, "laptop"))
  const logIn = async (input: Input): Promise<string> => {
    const file = join(one.directory, "tokens.json")
    writeFileSync(file, JSON.stringify(await one.server.mint()))
    const { code, stderr } = await one.startHere(input, "login", "--import", file).ended
    expect(code, stderr).toBe(0)
    return stderr
  }
  await one.run("logout")

  expect(await logIn([() => "", () => ""])).toMatch(/Its URL[^]*standby login now\?/)
  for (const stream of ["stdout", "stderr"] as const)
    expect(await logIn(redirecting(stream))).toContain("Run `quorate witness URL`")
})

// @module-tag full

import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { setImmediate as nextTick } from "node:timers/promises"

import { expect, onTestFinished, test } from "vitest"

import { type JsonObject, type Lab, lab } from "./quorate.ts"

const profileOf = (one: Lab, name: string): readonly [string, string] => [
  "--profile",
  join(one.directory, name),
]
const codeOf = (value: JsonObject): unknown => (value["error"] as JsonObject)["code"]

test("`join` with a pairing code gets the token, and then the invitation ends", async () => {
  const one = await lab()
  const { access_token } = await one.loggedIn()
  const inviting = one.start("invite", "--code")
  const [, spoken = ""] = await inviting.prints(/^((?:[0-9A-Z]{4}-){3}[0-9A-Z]{4})\n$/)

  const joined = await one.json(
    "join",
    spoken.toLowerCase(),
    "--name",
    "phone",
    ...profileOf(one, "phone"),
  )
  const { code, stderr } = await inviting.ended
  const token = await one.run("token", "--cached-only", ...profileOf(one, "phone"))
  const members = await one.run("devices")

  const { fingerprint } = joined.value
  expect(joined).toMatchObject({ code: 0, value: { joined: true, generation: 1 } })
  expect(token.stdout.trim()).toBe(access_token)
  expect(code).toBe(0)
  expect(stderr).toContain(`"phone" (${process.platform}, ${String(fingerprint)}) joined`)
  expect(members.stdout).toMatch(new RegExp(`^phone .*${String(fingerprint)}$`, "m"))
})

test("a device that is invited as a witness says so, and has no token", async () => {
  const one = await lab()
  await one.loggedIn()
  const inviting = one.start("invite", "--witness")
  const [, ticket = ""] = await inviting.prints(/^(QUORATE1[A-Z2-7]+)\n$/)

  const joined = await one.run("join", ticket, "--name", "server", ...profileOf(one, "server"))
  await inviting.ended
  const token = await one.json("token", "--cached-only", ...profileOf(one, "server"))
  const { value } = await one.json("devices")

  expect(joined).toMatchObject({ code: 0, stdout: expect.stringContaining("It is a witness") })
  expect(token.code).not.toBe(0)
  expect(value["members"]).toMatchObject([
    { self: true },
    { name: "server", capability: "witness" },
  ])
})

test("a device that invites another one before the first login keeps its vote, and can log in", async () => {
  const one = await lab()
  await one.setUp()
  const phone = profileOf(one, "phone")
  const inviting = one.start("invite")
  const [, ticket = ""] = await inviting.prints(/^(QUORATE1[A-Z2-7]+)\n$/)

  const joined = await one.run("join", ticket, "--name", "phone", ...phone)
  await inviting.ended
  const file = one.file("response.json", JSON.stringify(await one.server.mint()))
  const login = await one.run("login", "--import", file)
  const { value } = await one.json("devices")

  expect([joined.code, login]).toMatchObject([0, { code: 0 }])
  expect(joined.stderr).toMatch(/devices (?:can )?reach this one/)
  expect(value["members"]).toMatchObject([{ role: "voter" }, { name: "phone", role: "learner" }])
})

test("`run` ends at once at a signal, even after it has admitted a device", async () => {
  const one = await lab()
  await one.loggedIn()
  const host = one.start("run")
  await host.prints(/started/)
  const { value } = await one.json("invite")
  const phone = [...profileOf(one, "phone"), "--name", "phone"]
  expect(await one.run("join", String(value["ticket"]), ...phone)).toMatchObject({ code: 0 })

  host.process.kill("SIGTERM")

  expect(await host.ended).toMatchObject({ code: 143 })
})

test("a host admits only one device per ticket, and `remove --compromised` revokes the grant", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.start("run").prints(/started/)

  const { code, value } = await one.json("invite", "--expires", "5m")
  const ticket = String(value["ticket"])
  const taken = await one.json("join", ticket)
  const phone = [...profileOf(one, "phone"), "--name", "phone"]
  const joined = await one.runWithInput(`${ticket.toLowerCase()}\n`, "join", "-", ...phone)
  const used = await one.json("join", ticket, ...profileOf(one, "late"))
  const removed = await one.run("remove", "phone", "--compromised")

  expect({ code, keys: Object.keys(value) }).toEqual({ code: 0, keys: ["ticket", "expires_at"] })
  expect(Number(value["expires_at"]) - Date.now() / 1_000).toBeGreaterThan(200)
  expect([taken.code, codeOf(taken.value)]).toEqual([2, "ALREADY_INITIALIZED"])
  expect(joined.code).toBe(0)
  expect([used.code, codeOf(used.value)]).toEqual([6, "BAD_TICKET"])
  expect(removed.stdout).toMatch(
    /^Removed "phone" .*\nThe server has revoked the login.\nThe thief may still .* at the provider/,
  )
  expect(removed.stdout).toMatch(
    /only the provider can revoke it sooner.\nThen log in again: quorate login/,
  )
  expect((await one.run("token")).code).toBe(3)
})

// This is how `quorate invite | ssh laptop quorate join -` works. The invitation's output stays
// open until the device has joined.
test("`join -` reads its ticket from one line, and does not wait for the end of the input", async () => {
  const one = await lab()
  await one.loggedIn()
  const inviting = one.start("invite")
  const joining = one.start("join", "-", ...profileOf(one, "phone"), "--name", "phone")
  const [line] = await inviting.prints(/^QUORATE1.*\n/)

  joining.process.stdin?.write(line)

  expect(await joining.ended).toMatchObject({ code: 0 })
  expect(await inviting.ended).toMatchObject({ code: 0 })
})

test("`invite` ends when its ticket expires, `join` creates no profile for an invalid ticket, and --confirm needs a terminal", async () => {
  const one = await lab()
  await one.setUp()

  const expired = await one.run("invite", "--expires", "1s")
  const junk = await one.run("join", "eyJhbGciOi.not-a-ticket", ...profileOf(one, "phone"))
  const confirm = await one.run("invite", "--confirm")

  expect(expired.code).toBe(0)
  expect(expired.stdout).toMatch(/^QUORATE1[A-Z2-7]+\n$/)
  expect(expired.stderr).toContain("the ticket has expired, and no device has joined")
  expect(junk).toMatchObject({ code: 6, stdout: "" })
  expect(junk.stderr).not.toContain("eyJ")
  expect(existsSync(join(one.directory, "phone"))).toBe(false)
  expect(confirm.code).toBe(2)
})

test.runIf(process.platform === "linux")(
  "a ticket among the arguments does not appear in the list of processes",
  async () => {
    const one = await lab()
    const joining = one.start("join", "-", ...profileOf(one, "phone"), "--name", "x".repeat(200))
    const arguments_ = (): string =>
      readFileSync(`/proc/${joining.process.pid}/cmdline`, "utf8").replaceAll("\0", " ").trim()

    await expect.poll(arguments_).toBe("quorate")

    joining.process.stdin?.end("")
    expect((await joining.ended).code).toBe(6)
  },
)

test.skipIf(process.platform !== "linux")(
  "a ticket among the arguments is overwritten before the command is loaded",
  async () => {
    const one = await lab()
    // The command has one argument too many, so it ends before `join` itself runs.
    const joining = one.start("join", "QUORATE1SECRET", "more")
    const seen = new Set<string>()
    let isOver = false
    void joining.ended.then(() => (isOver = true))
    while (!isOver) {
      seen.add(argumentsOf(joining.process.pid))
      await nextTick()
    }

    expect([...seen].filter((text) => text.startsWith("quorate"))).toEqual(["quorate"])
  },
)

/** The arguments of a process as other users see them. Empty after the process has ended. */
function argumentsOf(pid: number | undefined): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").replace(/[\0 ]+$/, "")
  } catch {
    return ""
  }
}

test("`invite` says when there is no login to share", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.run("logout")

  const { stderr } = await one.run("invite", "--expires", "1s")

  expect(stderr).toContain("there is no login to share yet")
})

test.for(["up", "join"])(
  "the prompt of `%s` reads all lines of a wrapped ticket",
  async (command) => {
    const one = await lab()
    await one.loggedIn()
    await one.start("run").prints(/started/)
    const ticket = String((await one.json("invite")).value["ticket"])
    const paste = () => ticket.replaceAll(/.{40}/g, "$&\r\n").trim()
    const laptop = ["--profile", join(one.directory, "laptop")]
    onTestFinished(async () => {
      await one.run("down", ...laptop)
    })

    const { code, stderr } = await one.startHere([paste], command, "--json", ...laptop).ended

    expect(code, stderr).toBe(0)
    expect((await one.json("devices")).value["members"]).toHaveLength(2)
  },
)

test("the prompt doesn't wait for a second line of a code", async () => {
  const one = await lab()
  const typed = () => "ABCD-EFGH-JKMN-PQR\nST"

  const { stderr } = await one.startHere([typed], "join").ended

  expect(stderr).toContain("the code has 15 letters")
})

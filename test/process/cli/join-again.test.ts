// @module-tag full

// The commands of a device that had a login of its own, or was reinstalled.

import { execFileSync } from "node:child_process"

import { expect, onTestFinished, test } from "vitest"

import { directory, loggedIn, open } from "../../session/profiles.ts"
import { lab } from "./quorate.ts"

const LOOPBACK = "127.0.0.1:0"

test("a device gives its own login up only with consent, and sends nothing to the server", async () => {
  const laptop = await lab()
  await laptop.init()
  const expired = { ...(await laptop.server.mint()), expires_in: undefined, expires_at: 1 }
  await laptop.run("login", "--import", laptop.file("response.json", JSON.stringify(expired)))
  const { session: desk } = await loggedIn(laptop.server, { cluster: { listen: [LOOPBACK] } })
  const { ticket } = await desk.invite()
  const { posts } = laptop.server.counters()

  for (const command of ["join", "up"]) {
    const { stderr } = await laptop.run(command, ticket, "--yes")
    expect(stderr).toMatch(/invite the other one from here[^]*--discard-login/)
  }
  const args = ["join", ticket, "--listen", LOOPBACK]
  const no = () => "n"
  expect(await laptop.startHere([no], ...args).ended).toMatchObject({ code: 2 })
  expect(await laptop.startHere([() => "y", no, () => "", no], ...args).ended).toMatchObject({
    code: 0,
  })

  expect((await laptop.run("token")).stdout.trim()).toBe(desk.peekToken().accessToken)
  expect(laptop.server.counters()).toMatchObject({ posts, familiesRevoked: 0 })
})

test("`up TICKET`, `leave` and `login` work beside a process that keeps running", async () => {
  const laptop = await lab()
  onTestFinished(async () => {
    await laptop.run("down")
  })
  await laptop.loggedIn()
  const daemon = laptop.start("run")
  await daemon.prints(/started/)
  const { session: desk } = await loggedIn(laptop.server, { cluster: { listen: [LOOPBACK] } })
  const token = async () => (await laptop.run("token")).stdout.trim()

  for (const more of [["--discard-login"], []]) {
    const { ticket } = await desk.invite()
    expect(await laptop.start("up", ticket, "--listen", LOOPBACK, ...more).ended).toMatchObject({
      code: 0,
    })
    expect(await token()).toBe((await desk.getToken()).accessToken)
    expect(await laptop.run("leave")).toMatchObject({ code: 0 })
    await desk.getToken({ mode: "force" })
  }
  const tokens = await laptop.server.mint()
  await laptop.run("login", "--import", laptop.file("response.json", JSON.stringify(tokens)))

  expect(await token()).toBe(tokens.access_token)
  expect(daemon.process.exitCode).toBeNull()
})

test("a reinstalled device offers to remove its old member, and then works alone", async () => {
  const laptop = await lab()
  const witnessStorage = directory()
  execFileSync("git", ["init", "--quiet", "--bare", witnessStorage])
  const cluster = { listen: [LOOPBACK], witnessStorage }
  const { session: desk } = await loggedIn(laptop.server, { name: "desk", cluster })
  const first = await desk.invite()
  await (
    await open({ profile: directory(), name: "laptop", cluster, ticket: first.ticket })
  ).close()
  const { ticket } = await desk.invite()
  const [keepsRunning, removes, url] = [() => "n", () => "y", () => witnessStorage]

  const args = ["join", ticket, "--name", "laptop", "--listen", LOOPBACK]
  const { stderr } = await laptop.startHere([keepsRunning, removes, url], ...args).ended

  expect(stderr).toMatch(/still lists "laptop"[^]*removed "laptop"[^]*Done/)
  await desk.close()
  expect(await laptop.run("token", "--force")).toMatchObject({ code: 0 })
  expect(laptop.server.counters().tokensSentTwice).toBe(0)
})

test("white space around a pasted URL is ignored", async () => {
  const one = await lab()
  const repository = directory()
  execFileSync("git", ["init", "--quiet", "--bare", repository])

  await one.loggedInWith("--issuer", ` ${one.server.issuer}\n`)

  expect(await one.run("witness", `${repository} `)).toMatchObject({ code: 0 })
})

// @module-tag full

import { once } from "node:events"
import { connect } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import { deskAndPhone } from "./devices.ts"
import { lab, objectOf } from "./quorate.ts"
import { createServer } from "../../helpers/tcp.ts"

const STATUS_KEYS = [
  "stage",
  "cause",
  "since",
  "next_attempt_at",
  "generation",
  "epoch",
  "expires_at",
  "quorum",
  "leader",
  "leader_seen_at",
  "holder",
  "role",
  "server",
  "if_closed",
  "irreplaceable",
  "members",
]
const MEMBER_KEYS = [
  "id",
  "name",
  "role",
  "connected",
  "generation",
  "last_seen",
  "self",
  "release",
]

test("`status` and `members` print exactly the documented JSON keys, with times in whole seconds", async () => {
  const one = await lab()
  await one.loggedIn()

  const status = await one.json("status")
  const members = await one.json("devices")

  expect(Object.keys(status.value)).toEqual(STATUS_KEYS)
  expect(status).toMatchObject({
    code: 0,
    value: { stage: "ready", cause: null, generation: 1, epoch: 1, quorum: true, role: "leader" },
  })
  for (const key of ["since", "expires_at", "leader_seen_at"]) {
    expect(Number.isInteger(status.value[key])).toBe(true)
    expect(Math.abs(Number(status.value[key]) - Date.now() / 1_000)).toBeLessThan(400)
  }
  const [member] = members.value["members"] as readonly Record<string, unknown>[]
  expect(Object.keys(members.value)).toEqual(["leader", "members", "gateway_clients"])
  expect(Object.keys(member ?? {})).toEqual(MEMBER_KEYS)
  expect(member).toMatchObject({ role: "voter", connected: true, generation: 1, self: true })
  expect(member?.["id"]).toBe(status.value["leader"])
  expect((await one.run("status")).stdout).toMatch(/^\S+ at 127\.0\.0\.1:\d+\nReady\. If this /)
  expect((await one.run("devices")).stdout).toMatch(/^DEVICE +STATE .+\n\S+ +here /)
})

test("`status` without a login says what to do", async () => {
  const one = await lab()
  await one.setUp()

  const { code, stderr, stdout } = await one.run("status")

  expect({ code, stderr }).toEqual({ code: 0, stderr: "" })
  expect(stdout).toMatch(/^Log in to begin\n/)
  expect(stdout).toContain("nobody has logged in yet")
  expect(stdout).not.toContain("\u001B")
})

test("`status` is in English even in a Chinese environment, so that no output mixes two languages", async () => {
  const one = await lab()
  await one.setUp()
  one.environment = { LC_ALL: "zh_CN.UTF-8" }

  const { stdout } = await one.run("status")

  expect(stdout).toMatch(/^Log in to begin\n/)
  expect(stdout).not.toMatch(/\p{Script=Han}/u)
  expect((await one.json("status")).value).toMatchObject({ cause: "never_logged_in" })
})

test("`run` reports events, serves other commands, and exits with the signal's code", async () => {
  const one = await lab()
  await one.setUp()
  const host = one.start("run", "--json")
  await host.prints(/"event":"started"/)
  const minted = await one.server.mint()

  await one.runWithInput(JSON.stringify(minted), "login", "--import", "-")
  const token = await one.json("token", "--force")
  expect(token).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(await one.json("status")).toMatchObject({ value: { stage: "ready", generation: 2 } })
  // `init` with the same settings works while the host is running.
  expect(await one.init()).toMatchObject({ code: 0 })
  await host.prints(/"event":"token","generation":2/)
  host.process.kill("SIGTERM")
  const { code, stderr, stdout } = await host.ended

  const lines = stdout.trimEnd().split("\n").map(objectOf)
  expect({ code, stderr }).toEqual({ code: 143, stderr: "" })
  expect(lines.at(0)).toMatchObject({ event: "started", profile: one.profile })
  expect(lines.at(-1)).toEqual({ event: "stopped", signal: "SIGTERM" })
  expect(lines.filter(({ event }) => event === "token").at(-1)).toMatchObject({ generation: 2 })
  expect(stdout).not.toContain(minted.access_token)
  expect(stdout).not.toContain(String(token.value["access_token"]))
})

test("an interrupted command exits with the code of the signal and reports it once", async () => {
  const one = await lab()
  await one.loggedIn()
  const host = one.start("run")
  await host.prints(/started/)
  const watching = one.start("status", "--watch", "--json")
  await watching.prints(/"stage":"ready"/)
  const reading = one.start("token", "--rejected", "-", "--json")
  // This is more than a pipe can hold. So when it has been written, the command is reading.
  await new Promise((resolve) => reading.process.stdin?.write("x".repeat(900_000), resolve))

  // A terminal sends this signal when it is closed.
  watching.process.kill("SIGHUP")
  for (const each of [reading, host]) each.process.kill("SIGINT")
  const [watched, read, hosted] = await Promise.all([watching.ended, reading.ended, host.ended])

  expect(watched).toMatchObject({ code: 129, stderr: "" })
  expect(objectOf(watched.stdout.trimEnd().split("\n").at(-1))).toHaveProperty("stage")
  expect(read).toMatchObject({ code: 130, stderr: "" })
  expect(objectOf(read.stdout)).toMatchObject({ error: { code: "INTERRUPTED" } })
  expect(hosted).toMatchObject({ code: 130, stderr: "" })
  expect(hosted.stdout).toMatch(/stopped by SIGINT\n$/)
})

test("`run --until-stdin-ends` stops properly when its stdin ends, or at a signal before that", async () => {
  const one = await lab()
  await one.setUp()
  for (const end of ["stdin", "SIGTERM"] as const) {
    const host = one.start("run", "--until-stdin-ends", "--json")
    await host.prints(/"event":"started"/)

    if (end === "stdin") host.process.stdin?.end()
    else host.process.kill(end)

    const { code, stderr, stdout } = await host.ended
    expect({ code, stderr }).toEqual({ code: end === "stdin" ? 0 : 143, stderr: "" })
    expect(objectOf(stdout.trimEnd().split("\n").at(-1))).toEqual({
      event: "stopped",
      signal: end === "stdin" ? null : end,
    })
  }
})

test("after `logout` through a running host, no token is left", async () => {
  const one = await lab()
  await one.setUp()
  const host = one.start("run")
  await host.prints(/started/)
  await one.runWithInput(JSON.stringify(await one.server.mint()), "login", "--import", "-")

  const logout = await one.json("logout")

  expect(logout).toEqual({ code: 0, value: { logged_out: true, epoch: 2 } })
  await expect.poll(async () => (await one.run("token")).code).toBe(3)
  expect(await one.run("token", "--cached-only")).toMatchObject({ code: 4, stdout: "" })
  expect(await one.run("logout")).toMatchObject({ code: 0 })
})

// This once failed. A process that had only restored its token did not report the logout, so the
// stored copy of the token stayed.
test("after `logout` without a host, no token is left", async () => {
  const one = await lab()
  await one.loggedIn()

  expect(await one.run("logout")).toMatchObject({ code: 0 })

  expect(await one.run("token")).toMatchObject({ code: 3, stdout: "" })
})

test("`logout` without a quorum takes effect here at once, and on the other devices when they run again", async () => {
  const one = await lab()
  const { desk, phone } = await deskAndPhone(one)
  // Only the desk can decide, so it is stopped last.
  for (const { host } of [phone, desk]) {
    host.process.kill("SIGTERM")
    await host.ended
  }

  const logout = await one.run("logout", ...phone.at)
  const cached = await one.run("token", "--cached-only", ...phone.at)

  expect(logout).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Logged out on this device\. /),
  })
  expect(cached).toMatchObject({ code: 4, stdout: "" })
  expect(await one.run("token", "--cached-only", ...desk.at)).toMatchObject({ code: 0 })

  for (const { at } of [desk, phone]) one.start("run", ...at)
  await expect.poll(async () => (await one.run("token", "--cached-only", ...desk.at)).code).toBe(4)
})

test("once `status` says that the other device carries on, this one may close, and the other refreshes", async () => {
  const one = await lab()
  const { desk, phone } = await deskAndPhone(one)
  const first = async (): Promise<string> => (await one.run("status", ...desk.at)).stdout

  await expect.poll(first).toMatch(/now, phone (?:takes|can take) over\./)
  desk.host.process.kill("SIGTERM")
  await desk.host.ended

  expect(await one.run("token", "--force", ...phone.at)).toMatchObject({ code: 0 })
  expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test("a port that another program uses stops no command, and `run` listens there once it is free", async () => {
  const one = await lab()
  const { desk, phone } = await deskAndPhone(one, "voter")
  desk.host.process.kill("SIGTERM")
  await desk.host.ended
  const thief = createServer().listen(desk.port, "127.0.0.1")
  await once(thief, "listening")
  onTestFinished(() => void thief.close())

  const status = await one.run("status", ...desk.at)
  const forced = await one.run("token", "--force", ...desk.at)
  const run = one.start("run", ...desk.at)

  expect(status.code).toBe(0)
  expect(forced.code).toBe(0)
  await run.printsNote(/cannot listen on .* keeps trying/)
  // The phone has the new token a moment later.
  const tokenOfPhone = async (): Promise<string> => (await one.run("token", ...phone.at)).stdout
  await expect.poll(tokenOfPhone).toBe(forced.stdout)

  thief.close()
  await vi.waitFor(async () => {
    const socket = connect(desk.port, "127.0.0.1")
    await once(socket, "connect").finally(() => socket.destroy())
  })
})

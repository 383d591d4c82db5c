// @module-tag long

// The commands of a device that had a login of its own, or was reinstalled.

import { execFileSync } from "node:child_process"

import { expect, onTestFinished, test } from "vitest"

import { directory, loggedIn, open } from "../../session/profiles.ts"
import { lab } from "./quorate.ts"

const LOOPBACK = "127.0.0.1:0"

test("a device with its own login is told to log out without revoking, and then joins", async () => {
  const laptop = await lab()
  onTestFinished(async () => {
    await laptop.run("down")
  })
  await laptop.loggedIn()
  const { session: desk } = await loggedIn(laptop.server, { cluster: { listen: [LOOPBACK] } })
  const { ticket } = await desk.invite()
  for (const command of ["join", "up"])
    expect((await laptop.run(command, ticket)).stderr).toContain("quorate logout --keep-grant")
  await laptop.run("logout", "--keep-grant")

  expect(await laptop.start("up", ticket, "--listen", LOOPBACK).ended).toMatchObject({ code: 0 })

  expect((await laptop.run("token")).stdout.trim()).toBe(desk.peekToken().accessToken)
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

// @module-tag full

import { join } from "node:path"

import { expect, test } from "vitest"

import { openSession } from "../../../src/session/process/open/open-profile.ts"
import { deskAndPhone } from "./devices.ts"
import { lab, type Lab, type Running } from "./quorate.ts"

type At = readonly ["--profile", string]

/** Another profile joins and keeps running, with `args` as the arguments of `run`. */
async function joined(one: Lab, name: string, ...args: readonly string[]): Promise<[At, Running]> {
  const at = ["--profile", join(one.directory, name)] as const
  const { value } = await one.json("invite")
  const ran = await one.run("join", String(value["ticket"]), "--name", name, ...at)
  if (ran.code !== 0) throw new Error(ran.stderr)
  const running = one.start("run", ...args, ...at, "--json")
  await running.prints(/"event":"started"/)
  return [at, running]
}

test("`recover` lets a device continue alone after its cluster is lost", async () => {
  const one = await lab()
  await one.loggedIn()
  const first = one.start("run", "--json")
  await first.prints(/"event":"started"/)
  const [phone] = await joined(one, "phone")
  expect((await one.json("recover", "--yes", ...phone)).value).toMatchObject({
    error: { code: "DECLINED", message: expect.stringContaining("nothing to recover") },
  })
  first.process.kill("SIGKILL")
  await first.ended

  const preview = await one.json("recover", "--preview", ...phone)
  const done = await one.json("recover", "--yes", ...phone)
  const token = await one.json("token", "--force", ...phone)

  expect(preview).toMatchObject({ code: 0, value: { advice: "possible", holder: null } })
  expect(preview.value["survivors"]).toMatchObject([{ epoch: 1, generation: 1 }])
  expect(preview.value["missing"]).toHaveLength(1)
  expect(done).toMatchObject({ code: 0, value: { recovered: true } })
  expect(token).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})

test("`recover` names the command for another attempt if its login fails", async () => {
  const one = await lab()
  const { desk, phone } = await deskAndPhone(one)
  desk.host.process.kill("SIGKILL")
  await desk.host.ended
  one.environment = { DISPLAY: ":1", BROWSER: "true" }
  const yesWithoutServer = async (): Promise<"y"> => {
    await one.server.setOffline(true)
    return "y"
  }

  const answers = [() => "y", () => "y", yesWithoutServer]

  const ran = await one.startHere(answers, "recover", ...phone.at).ended

  expect(ran).toMatchObject({ code: 4, stdout: "This device continues alone.\n" })
  expect(ran.stderr).toMatch(/To try again: quorate login\n[^]*cannot be reached/)
})

test("`recover` asks about an absent device, and removes it if the user doesn't keep it", async () => {
  const one = await lab()
  const { desk, phone } = await deskAndPhone(one)
  desk.host.process.kill("SIGKILL")
  await desk.host.ended

  const answers = [() => "y", () => "n", () => "n"]
  const ran = await one.startHere(answers, "recover", ...phone.at).ended

  expect(ran).toMatchObject({ code: 0, stderr: expect.stringMatching(/removed "/) })
  const { value } = await one.json("devices", ...phone.at)
  expect(value["members"]).toMatchObject([{ name: "phone" }])
})

test("`token --force` asks for the new login that the user chose at a recovery", async () => {
  const one = await lab()
  const { desk, phone } = await deskAndPhone(one)
  for (const { host } of [desk, phone]) {
    host.process.kill("SIGKILL")
    await host.ended
  }
  const session = await openSession({ profile: phone.at[1] })
  await session.recover({ newLogin: true })
  await session.close()

  expect(await one.run("token", ...phone.at)).toMatchObject({ code: 0 })
  expect(await one.run("token", "--force", ...phone.at)).toMatchObject({
    code: 3,
    stderr: expect.stringContaining("run `quorate login`"),
  })
  expect(one.server.counters()).toMatchObject({ posts: 0 })
})

test("a witness votes, cannot read a token, and refuses to invite or remove members", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.start("run", "--json").prints(/"event":"started"/)
  const [server, running] = await joined(one, "server", "--witness")

  await running.prints(/"event":"witness"/)

  const members = await one.json("devices")
  const [{ id, name }] = members.value["members"] as [{ id: string; name: string }]
  const acts = [["token"], ["invite"], ["remove", id], ["logout"]]
  const refused = []
  for (const act of acts) refused.push(await one.json(...act, ...server))
  const hints = [
    "get the token on another device",
    ...["invite", "remove it", "log out"].map((act) => `${act} on ${name}`),
  ]
  expect(refused).toMatchObject(
    hints.map((hint) => ({ code: 6, value: { error: { code: "DECLINED", hint } } })),
  )
  expect(members.value["members"]).toMatchObject([{}, { name: "server", capability: "witness" }])
})

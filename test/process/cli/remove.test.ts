// @module-tag full

import { join } from "node:path"

import { expect, test } from "vitest"

import { untilUnused } from "../../helpers/folders.ts"
import { deskAndPhone, invitedLaptop, runningDevices } from "./devices.ts"
import { type JsonObject, lab } from "./quorate.ts"

const errorOf = (value: JsonObject): JsonObject => value["error"] as JsonObject

test("`remove` ends a membership, but rejects a member that is refreshing unless it is gone", async () => {
  const one = await lab({ delayBeforeCommitMs: Infinity })
  const { desk, phone } = await deskAndPhone(one)
  one.start("token", "--force", ...phone.at)
  const holder = async (): Promise<unknown> =>
    (await one.json("status", ...desk.at)).value["holder"]
  await expect.poll(holder).toBe(phone.id)

  const refused = await one.json("remove", "phone", ...desk.at)
  const still = await one.json("devices", ...desk.at)
  const removed = await one.json("remove", phone.id.slice(0, 12), "--holder-is-gone", ...desk.at)
  const left = await one.json("devices", ...desk.at)

  expect(refused).toMatchObject({ code: 6, value: { error: { code: "HOLDS_TURN" } } })
  expect(errorOf(refused.value)["message"]).toContain(
    "removing it can make the server revoke the login",
  )
  expect(errorOf(refused.value)["hint"]).toContain("--holder-is-gone")
  expect(still.value["members"]).toHaveLength(2)
  expect(removed).toEqual({ code: 0, value: { removed: true, id: phone.id, name: "phone" } })
  expect(left.value["members"]).toMatchObject([{ name: "desk" }])
})

test("`reset` keeps a device whose refresh is in doubt, and says to wait", async () => {
  // With this lifetime and a declared `strict`, no committer waits for the resend.
  const one = await lab({ accessTokenTtlSeconds: 3_600, dropReplyAfterCommit: 1 })
  const { phone } = await deskAndPhone(one)
  await one.run("set", "replay-policy", "strict", ...phone.at)
  const refresh = one.start("token", "--force", ...phone.at)
  const cause = async (): Promise<unknown> => (await one.json("status", ...phone.at)).value["cause"]
  await expect.poll(cause).toBe("in_doubt")
  for (const { ended, process } of [refresh, phone.host]) {
    process.kill("SIGTERM")
    await ended
  }
  await untilUnused(phone.at[1])

  const refused = await one.json("reset", "--yes", ...phone.at)

  expect(refused).toMatchObject({ code: 6, value: { error: { code: "HOLDS_TURN" } } })
  expect(errorOf(refused.value)["hint"]).toContain("that the refresh is over")
})

test("`remove` without a running host waits until the removed member's tokens are replaced", async () => {
  const one = await lab()
  await one.loggedIn()
  const phone = ["--profile", join(one.directory, "phone")]
  const inviting = one.start("invite")
  const [, ticket = ""] = await inviting.prints(/^(QUORATE1[A-Z2-7]+)\n$/)
  await one.run("join", ticket, "--name", "phone", ...phone)
  await inviting.ended

  const removed = await one.run("remove", "phone")
  const { posts } = one.server.counters()

  expect(removed).toMatchObject({ code: 0, stderr: "" })
  expect(posts).toBe(1)
})

test("`leave` passes the vote on, and after that the profile says that it has left", async () => {
  const one = await lab()
  const { desk, phone } = await deskAndPhone(one)

  const left = await one.json("leave", ...desk.at)
  // The device's host is another process, which still has to forget the token.
  await expect.poll(async () => (await one.run("token", ...desk.at)).code).not.toBe(0)
  const token = await one.json("token", ...desk.at)
  const invited = await one.json("invite", ...desk.at)
  const tookOver = await one.json("takeover", "--yes", ...desk.at)
  const members = await one.json("devices", ...phone.at)
  const newer = await one.json("token", "--force", ...phone.at)
  const alone = await one.json("leave", ...phone.at)

  expect(left).toMatchObject({ code: 0, value: { left: true } })
  for (const refused of [token, invited, tookOver]) {
    expect(refused).toMatchObject({ code: 6, value: { error: { code: "NOT_A_MEMBER" } } })
  }
  expect(members.value["members"]).toMatchObject([{ id: phone.id, role: "voter" }])
  expect(newer).toMatchObject({ code: 0, value: { generation: 2, source: "refresh" } })
  expect(alone).toMatchObject({ code: 6, value: { error: { code: "LAST_VOTER" } } })
})

test("without a quorum, `leave` erases the tokens only with --force, and never on the last device", async () => {
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  const { clientId, issuer } = one.server
  await one.run("init", "--issuer", issuer, "--client-id", clientId)
  await one.runWithInput(JSON.stringify(await one.server.mint()), "login", "--import", "-")
  const last = await one.json("leave", "--force")
  const laptop = await invitedLaptop(one)
  await untilUnused(one.profile)

  const unattended = await one.json("leave", ...laptop)
  const kept = await one.run("token", ...laptop)
  const forced = await one.run("leave", "--force", ...laptop)
  const token = await one.json("token", ...laptop)

  expect(last).toMatchObject({ code: 6, value: { error: { code: "LAST_VOTER" } } })
  expect(errorOf(unattended.value)).toMatchObject({
    code: "NO_QUORUM",
    hint: expect.stringContaining("--force"),
  })
  expect(kept.code).toBe(0)
  expect(forced).toMatchObject({ code: 0, stderr: expect.stringContaining("erases") })
  expect(token.value).toMatchObject({ error: { code: "NOT_A_MEMBER" } })
})

test("`remove --compromised` names each device of unknown origin, except those that should stay", async () => {
  const one = await lab()
  const roles = { desk: "voter", phone: "learner", tablet: "learner", server: "learner" } as const
  const [desk] = await runningDevices(one, roles)

  const options = ["--compromised", "--keep", "server", ...desk!.at]
  const { code, stderr } = await one.run("remove", "phone", ...options)

  expect(code).toBe(0)
  expect(stderr).toMatch(/who invited "tablet" .*: quorate remove [\da-f-]{24}\n$/)
  expect(stderr).not.toMatch(/"(?:desk|server)"/)
})

// @module-tag long

// "Sign out this computer": after its own `leave()`, a device logs in again in the same profile.

import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test, vi } from "vitest"

import { describeStage, type Session } from "../../../../src/index.ts"
import { directory, loggedIn, login, open, server } from "../../profiles.ts"

const cluster = { listen: ["127.0.0.1:0"] }
const soon = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 20_000 })
const ownId = (session: Session) => session.status().members.find(({ self }) => self)?.id ?? ""

/** The old cluster's versions are higher than those of a new one. */
async function paired() {
  const as = await server()
  const { session: desk } = await loggedIn(as, { name: "desk", cluster })
  await login(as, desk)
  const { ticket } = await desk.invite()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const options = { profile: directory(), name: "laptop", provider, cluster, ticket }
  const laptop = await open(options)
  await laptop.getToken({ mode: "force" })
  const asUser = { way: "browser", openBrowser: as.completeLogin } as const
  return { as, asUser, desk, laptop, options }
}

test("the same session gets a login of its own, and nothing carries over", async () => {
  const { as, asUser, desk, laptop, options } = await paired()
  await laptop.login({ ...asUser, standby: true })
  const secret = join(options.profile, "gateway", "client")
  mkdirSync(join(options.profile, "gateway"), { recursive: true })
  writeFileSync(secret, "secret")
  const [oldId, invitation] = [ownId(laptop), await laptop.invite()]
  await laptop.leave()

  await Promise.all([laptop.ensureLogin(asUser), laptop.ensureLogin(asUser)])

  expect(await laptop.getToken({ mode: "force" })).toMatchObject({ epoch: 1, generation: 2 })
  expect(laptop.status()).toMatchObject({ members: [{ name: "laptop", self: true }] })
  expect(ownId(laptop)).not.toContain(oldId.slice(0, 40))
  expect(await invitation.completed()).toEqual({ type: "withdrawn" })
  const leftovers = [secret, join(options.profile, "standby.binding")]
  expect(leftovers.filter((path) => existsSync(path))).toEqual([])
  // The background member watches this folder, and Windows reports its deletion endlessly.
  expect(existsSync(join(options.profile, "gateway"))).toBe(true)
  expect(await desk.getToken({ mode: "force" })).toMatchObject({ epoch: 2 })
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})

test("an IPC client logs in beside the primary process, and the old ticket stays ignored", async () => {
  const { as, laptop, options } = await paired()
  await laptop.leave()
  await laptop.close()
  const [later, other] = [await open(options), await open(options)]
  const tokens = await as.mint({ accountId: "bob" })

  expect(describeStage(other.status()).title).toBe("Signed out")

  await other.login(tokens)

  expect(await later.getToken()).toMatchObject({ accessToken: tokens.access_token, epoch: 1 })
  await other.close()
  await later.close()

  const next = await open(options)
  expect(await next.getToken()).toMatchObject({ accessToken: tokens.access_token })
  const { ticket } = await next.invite()
  const third = await open({ profile: directory(), cluster, ticket })
  expect(await third.getToken()).toMatchObject({ accessToken: tokens.access_token })
})

test("sessions without a provider log in at the same time, at the server of the old cluster", async () => {
  const { as, asUser, laptop, options } = await paired()
  const { profile } = options
  const sessions = [await open({ profile }), await open({ profile })]
  await laptop.signOut()
  await soon(() => expect(sessions.map((one) => one.status().hasLeft)).toEqual([true, true]))

  await Promise.all(sessions.map((one) => one.ensureLogin(asUser)))

  expect(await laptop.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  expect(as.counters().tokensSentTwice).toBe(0)
})

test("a login that is still needed keeps the profile as it is", async () => {
  const { as, laptop, options } = await paired()
  await laptop.leave()
  await laptop.close()
  const session = await open(options)
  const record = join(options.profile, "gateway", ".move.released")
  mkdirSync(join(options.profile, "gateway"), { recursive: true })
  writeFileSync(record, "a login")

  await expect(login(as, session)).rejects.toMatchObject({ problem: "old_login_pending" })

  expect(existsSync(record)).toBe(true)
  await soon(() => expect(session.status().cause).toBe("removed"))
})

test("a device that another one has removed logs in only after it has left too", async () => {
  const { asUser, desk, laptop } = await paired()
  await desk.removeMember(ownId(laptop))
  await soon(() => expect(laptop.status().cause).toBe("removed"))

  await expect(laptop.ensureLogin(asUser)).rejects.toMatchObject({ code: "NOT_A_MEMBER" })
  let title = ""
  laptop.subscribe(
    (event) => event.type === "status" && (title = describeStage(event.status).title),
  )
  await laptop.signOut()
  await soon(() => expect(title).toBe("Signed out"))
  await laptop.ensureLogin(asUser)

  expect(laptop.status()).toMatchObject({ stage: "ready", epoch: 1 })
})

test("a repeated revocation cancels a login that began during the first", async () => {
  const { asUser, desk } = await paired()

  const first = desk.logout({ revoke: true })
  const loggingIn = desk.login(asUser).catch((error: unknown) => error)
  await Promise.all([first, desk.logout({ revoke: true })])

  expect(await loggingIn).toMatchObject({ code: "DECLINED" })
})

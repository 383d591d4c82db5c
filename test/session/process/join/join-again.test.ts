// @module-tag long

// Joining with a profile that was opened before. That replaces its state, so nothing may be lost.

import { execFileSync } from "node:child_process"
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import {
  describeStage,
  joinCluster,
  type Session,
  type SessionOptions,
} from "../../../../src/index.ts"
import { machineLock } from "../../../../src/io/machine/lock.ts"
import { profileDirectory } from "../../../../src/io/machine/profile.ts"
import { sqliteStorage } from "../../../../src/io/storage/sqlite.ts"
import { isOnlyDevice } from "../../../../src/session/profile/state/joinable.ts"
import { untilUnused } from "../../../helpers/folders.ts"
import { visit } from "../../../process/cli/person.ts"
import { directory, loggedIn, login, open, server } from "../../profiles.ts"

const listen = ["127.0.0.1:0"]
const soon = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 20_000 })
const ownId = (session: Session) => session.status().members.find(({ self }) => self)?.id ?? ""
const voters = (session: Session) => session.status().members.filter(({ role }) => role === "voter")

async function home(more: SessionOptions["cluster"] = {}, rotate = true) {
  const as = await server({ rotate })
  const cluster = { listen, ...more }
  const { session: desk } = await loggedIn(as, { name: "desk", cluster })
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const laptop = { profile: directory(), name: "laptop", provider, cluster }
  const joinLaptop = (ticket: string, ifNeeded = false) =>
    joinCluster({ profile: laptop.profile, key: "file", listen, ticket, ifNeeded })
  return { as, desk, laptop, joinLaptop }
}

async function expectSameLogin(one: Session, other: Session): Promise<void> {
  const { accessToken } = await one.getToken({ mode: "force" })
  await soon(() => expect(other.peekToken().accessToken).toBe(accessToken))
}

/** A laptop that has refreshed, and has then left. */
async function homeAfterLeaving(rotate = true) {
  const made = await home({}, rotate)
  const { ticket } = await made.desk.invite()
  const session = await open({ ...made.laptop, ticket })
  await session.getToken({ mode: "force" })
  const oldId = ownId(session)
  await session.leave()
  await session.close()
  return { ...made, oldId, oldTicket: ticket }
}

test("an application that was started once joins with its old key, and can keep passing the code", async () => {
  const { as, desk, laptop } = await home()
  await (await open(laptop)).close()
  const key = readFileSync(join(laptop.profile, "key"))
  const code = (await desk.invite({ code: true })).code ?? ""

  await (await open({ ...laptop, ticket: code })).close()
  const again = await open({ ...laptop, ticket: code.toLowerCase() })

  await expectSameLogin(again, desk)
  expect(readFileSync(join(laptop.profile, "key"))).toEqual(key)
  expect(as.counters().tokensSentTwice).toBe(0)
})

test("a failed join leaves the profile as it was, and `ifNeeded` returns null for an unusable ticket", async () => {
  const { as, desk, joinLaptop, laptop } = await home()
  await (await open(laptop)).close()
  const withdrawn = await desk.invite()
  await withdrawn.withdraw()
  const { ticket: declined } = await desk.invite({ confirm: () => false })

  await expect(open({ ...laptop, ticket: declined })).rejects.toMatchObject({ code: "DECLINED" })
  await expect(open({ ...laptop, ticket: "typo" })).rejects.toMatchObject({ code: "BAD_TICKET" })
  for (const ticket of ["", withdrawn.ticket]) expect(await joinLaptop(ticket, true)).toBeNull()

  // It still knows its provider.
  const alone = await open({ profile: laptop.profile, ticket: "" })
  await login(as, alone)
  expect(await alone.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
})

test("a profile with a login rejects another cluster's ticket without using it, and ignores its own", async () => {
  const { as, desk, joinLaptop, laptop } = await home()
  const own = await open(laptop)
  await login(as, own)
  const { ticket: ownTicket } = await own.invite()
  await own.close()
  const { code, ticket } = await desk.invite({ code: true })

  for (const other of [ticket, code ?? ""]) {
    const error = { code: "ALREADY_INITIALIZED", problem: "has_own_login" }
    await expect(open({ ...laptop, ticket: other })).rejects.toMatchObject(error)
  }
  expect(await joinLaptop(ticket, true)).toBeNull()

  const kept = await open({ ...laptop, ticket: ownTicket })
  expect(await kept.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  await expectSameLogin(await open({ ...laptop, profile: directory(), ticket }), desk)
})

const ENDINGS: Record<string, (session: Session) => Promise<unknown>> = {
  "has logged out": (session) => session.logout(),
  "has revoked its login": (session) => session.logout({ revoke: true }),
  async "has a rejected login"(session) {
    await session.login({ access_token: "a", refresh_token: "unknown", expires_in: 3_600 })
    await expect(session.getToken({ rejected: "a" })).rejects.toMatchObject({ kind: "login" })
  },
}

test.for(Object.keys(ENDINGS))(
  "an only device that %s joins, and ends nothing there",
  async (how) => {
    const { as, desk, laptop } = await home()
    const own = await open(laptop)
    await login(as, own)
    await own.getToken({ mode: "force" })
    await ENDINGS[how]?.(own)
    await own.close()

    const joined = await open({ ...laptop, ticket: (await desk.invite()).ticket })

    await expectSameLogin(joined, desk)
    expect(desk.status()).toMatchObject({ epoch: 1, generation: 2 })
    // Nothing of the first login stands in the way of a later join.
    await joined.leave()
    await joined.close()
    await expectSameLogin(await open({ ...laptop, ticket: (await desk.invite()).ticket }), desk)
  },
)

test("a standby login that has outlived the shared one is kept until the logout", async () => {
  const { as, desk, joinLaptop, laptop } = await home()
  const { refreshToken, session } = await loggedIn(as, laptop)
  await session.login({ standby: true, way: "browser", openBrowser: (url) => void visit(url) })
  as.revokeFamily(refreshToken)
  await session.getToken({ mode: "force" }).catch(() => {})
  await session.close()
  const { ticket } = await desk.invite()
  await expect(joinLaptop(ticket)).rejects.toMatchObject({ problem: "has_own_login" })

  const again = await open(laptop)
  await again.logout()
  await again.close()

  await expectSameLogin(await open({ ...laptop, ticket }), desk)
})

test("the copy of an only device is offered a login, and can log out and join instead", async () => {
  const { as, desk, laptop } = await home()
  const original = await loggedIn(as)
  await original.session.close()
  await untilUnused(original.profile)
  cpSync(original.profile, laptop.profile, { recursive: true })
  const copy = await open(laptop)
  await soon(() => expect(copy.status().restoredFrom).toBeDefined())
  expect(describeStage(copy.status()).action).toMatch(/take over.*log in again/)

  await copy.logout()
  await copy.close()

  await expectSameLogin(await open({ ...laptop, ticket: (await desk.invite()).ticket }), desk)
})

test("a logged-out device joins elsewhere only once its other device has left", async () => {
  const { as, desk, joinLaptop, laptop } = await home()
  const { session: other } = await loggedIn(as, { cluster: { listen } })
  const { ticket } = await other.invite()
  await joinLaptop((await desk.invite()).ticket)
  await expect(joinLaptop(ticket)).rejects.toMatchObject({ problem: "has_login" })
  const session = await open(laptop)
  await session.getToken()
  await session.logout()
  await expect(joinLaptop(ticket)).rejects.toMatchObject({ problem: "has_login" })

  await desk.leave()
  await soon(() => expect(isOnlyDevice(profileDirectory(laptop.profile))).toBe(true))
  await session.close()

  await expectSameLogin(await open({ ...laptop, ticket }), other)
})

test.for(["ticket", "code"] as const)(
  "a fresh %s works on a device that was removed while it was off",
  async (kind) => {
    const { desk, laptop } = await home()
    const session = await open({ ...laptop, ticket: (await desk.invite()).ticket })
    const oldId = ownId(session)
    await session.close()
    await desk.removeMember(oldId)
    const invitation = await desk.invite({ code: true })

    const again = await open({ ...laptop, ticket: invitation[kind] ?? "" })

    expect(ownId(again)).not.toBe(oldId)
    await expectSameLogin(again, desk)
  },
)

test("a member ignores a fresh ticket of its own cluster", async () => {
  const { desk, laptop } = await home()
  const session = await open({ ...laptop, ticket: (await desk.invite()).ticket })
  const id = ownId(session)
  await session.close()

  const again = await open({ ...laptop, ticket: (await desk.invite()).ticket })

  await expectSameLogin(again, desk)
  expect([ownId(again), desk.status().members.length]).toEqual([id, 2])
})

test("without a witness, `completed()` says that the new device needs a fallback", async () => {
  const { desk, laptop } = await home()
  const invitation = await desk.invite()
  await open({ ...laptop, ticket: invitation.ticket })

  const end = await invitation.completed({ standbyAdvice: "our text" })

  expect(end).toMatchObject({
    worksAlone: false,
    advice: { code: "add-fallback", text: "our text" },
  })
})

test("invalid options don't use the ticket", async () => {
  const { desk, joinLaptop, laptop } = await home()
  const { ticket } = await desk.invite()

  for (const wrong of [{ idleLimitMs: -1 }, { origins: ["no origin"] }]) {
    const opening = open({ ...laptop, ...wrong, ticket })
    await expect(opening).rejects.toMatchObject({ code: "INVALID_OPTIONS" })
  }

  expect(desk.status().members).toHaveLength(1)
  expect(await joinLaptop(ticket, true)).not.toBeNull()
})

test("a double click joins once", async () => {
  const { desk, joinLaptop, laptop } = await home()
  const code = (await desk.invite({ code: true })).code ?? ""

  const [first, second, session] = await Promise.all([
    joinLaptop(code),
    joinLaptop(code),
    open({ ...laptop, ticket: code }),
  ])

  expect(second).toEqual(first)
  await expectSameLogin(session, desk)
  expect(desk.status().members).toHaveLength(2)
})

test("a device that has left joins again under new keys, but not with its old ticket", async () => {
  const { as, desk, laptop, oldId, oldTicket } = await homeAfterLeaving()
  const removed = await open({ ...laptop, ticket: oldTicket })
  expect(removed.status().cause).toBe("removed")
  await removed.close()

  const again = await open({ ...laptop, ticket: (await desk.invite()).ticket })

  expect(ownId(again).split(".")[0]).not.toBe(oldId.split(".")[0])
  await expectSameLogin(again, desk)
  expect(as.counters().tokensSentTwice).toBe(0)
})

test("the last response of a server that doesn't rotate is no obstacle", async () => {
  const { desk, laptop } = await homeAfterLeaving(false)

  const again = await open({ ...laptop, ticket: (await desk.invite()).ticket })

  expect(await again.getToken()).toMatchObject({ epoch: 1 })
})

test("a device that was removed during its refresh keeps the new tokens, and doesn't join", async () => {
  const { as, desk, laptop } = await home()
  const session = await open({ ...laptop, ticket: (await desk.invite()).ticket })
  await session.getToken()
  as.knobs.delayAfterCommitMs = 5_000
  void session.getToken({ mode: "force" }).catch(() => {})
  await soon(() => expect(as.counters().posts).toBe(1))
  await desk.removeMember(ownId(session), { holderIsGone: true })
  await soon(() => expect(session.status().cause).toBe("removed"))
  await session.close()
  const { ticket } = await desk.invite()

  await vi.waitFor(() => expect(open({ ...laptop, ticket })).rejects.toThrow(/may lack/))
})

test("a removed device with a standby login gets only the tokens of its next cluster", async () => {
  const { as, desk, laptop } = await home()
  await login(as, desk)
  const session = await open({ ...laptop, ticket: (await desk.invite()).ticket })
  await session.login({ standby: true, way: "browser", openBrowser: (url) => void visit(url) })
  await desk.removeMember(ownId(session))
  await soon(() => expect(session.status().cause).toBe("removed"))
  await session.close()
  const { session: other } = await loggedIn(as, { cluster: { listen } })

  const again = await open({ ...laptop, ticket: (await other.invite()).ticket })

  await expectSameLogin(again, other)
  expect(again.status()).toMatchObject({ epoch: 1, generation: 2 })
  expect(existsSync(join(laptop.profile, "standby.binding"))).toBe(false)
})

const PENDING: Record<string, (profile: string) => void> = {
  "a refresh in progress"(profile) {
    const lock = machineLock(join(profile, "courier.lock"))
    onTestFinished(() => lock.close())
    expect(lock.tryAcquire()).toBe(true)
  },
  "a login on its way to or from a program's file"(profile) {
    mkdirSync(join(profile, "gateway"), { recursive: true })
    writeFileSync(join(profile, "gateway", ".move.released"), "")
  },
  "a login that the server hasn't revoked"(profile) {
    const storage = sqliteStorage(join(profile, "state.db"))
    storage.writeBlob("unended", Uint8Array.of(1))
    storage.close()
  },
}

test.for(Object.keys(PENDING))("a device that has left with %s doesn't join", async (what) => {
  const { desk, laptop } = await homeAfterLeaving()
  PENDING[what]?.(laptop.profile)

  await expect(open({ ...laptop, ticket: (await desk.invite()).ticket })).rejects.toMatchObject({
    code: "ALREADY_INITIALIZED",
    message: expect.stringContaining(what),
  })
})

test("with a pasted storage URL in the options, either device can exit as soon as its call has resolved", async () => {
  const witnessStorage = directory()
  execFileSync("git", ["init", "--quiet", "--bare", witnessStorage])
  const { desk, laptop } = await home({ witnessStorage: ` ${witnessStorage}\n` })
  const unused = await open(laptop)
  await soon(() => expect(unused.status().members).toHaveLength(2))
  await unused.close()
  const invitation = await desk.invite()

  await Promise.all([
    open({ ...laptop, ticket: invitation.ticket }).then((session) => session.close()),
    invitation.completed().then(() => expect(voters(desk)).toHaveLength(3)),
  ])
  await desk.close()

  const alone = await open(laptop)
  expect(await alone.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
})

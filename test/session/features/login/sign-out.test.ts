// @module-tag long

// When `signOut()` resolves, the device's keys open no working refresh token.

import { cpSync, globSync, mkdirSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setImmediate } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import type { AuthorizationServer } from "../../../../cluster/authorization-server/start.ts"
import { readableTokens } from "../../../../cluster/simulate/life-cycle/readable-tokens.ts"
import {
  describeError,
  describeStage,
  type Session,
  type StageAction,
} from "../../../../src/index.ts"
import { gitStorage } from "../../git-storage.ts"
import { directory, loggedIn, login, open, server } from "../../profiles.ts"

const cluster = { listen: ["127.0.0.1:0"] }
const soon = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 30_000 })
const ownId = (session: Session) => session.status().members.find(({ self }) => self)?.id ?? ""

async function refusal(call: Promise<unknown>) {
  const error: unknown = await call.then(() => null).catch((thrown) => thrown)
  return { error, button: describeError(error).actions[0] as StageAction }
}

async function workingTokens(as: AuthorizationServer, profile: string, objects: Uint8Array[] = []) {
  return (await readableTokens(profile, objects)).filter((token) => as.isAlive(token))
}

async function paired(more: { witnessStorage?: string } = {}) {
  const onCommit = vi.fn<() => void>()
  const as = await server({ onCommit })
  const options = { cluster: { ...cluster, ...more } }
  const desk = await loggedIn(as, { name: "desk", ...options })
  const invitation = await desk.session.invite()
  const profile = directory()
  const session = await open({ profile, name: "laptop", ticket: invitation.ticket, ...options })
  await invitation.completed()
  await session.getToken()
  return { as, desk, laptop: { profile, session }, onCommit }
}

/** The last device, with a storage that has its current pair. */
async function lastDevice(kind: "single" | "former pair") {
  const storage = gitStorage()
  const witnessStorage = storage.url
  const { as, desk, laptop } = await (kind === "single"
    ? server().then(async (one) => ({
        as: one,
        desk: await loggedIn(one, { cluster: { ...cluster, witnessStorage } }),
        laptop: null,
      }))
    : paired({ witnessStorage }))
  await laptop?.session.signOut()
  await soon(() => expect(desk.session.status().storageWitness).toBe("ok"))
  await desk.session.getToken({ mode: "force" })
  const stored = async (): Promise<number> =>
    (await workingTokens(as, desk.profile, storage.objects())).length -
    (await workingTokens(as, desk.profile)).length
  await soon(async () => expect(await stored()).toBeGreaterThan(0))
  return { as, ...desk, storage, tokens: () => workingTokens(as, desk.profile, storage.objects()) }
}

function addGatewayClient(profile: string): void {
  mkdirSync(join(profile, "gateway"), { recursive: true })
  writeFileSync(join(profile, "gateway", "client"), "secret")
}

test.for([
  ["single", true],
  ["former pair", true],
  ["former pair", false],
] as const)("the last device (%s, online: %s) needs no confirmation", async ([kind, isOnline]) => {
  const { as, session, storage, tokens } = await lastDevice(kind)
  storage.setReachable(isOnline)

  await session.signOut()

  expect(await tokens()).toEqual([])
  expect(as.counters().familiesRevoked).toBe(0)
  await login(as, session)
})

test.for(["single", "former pair"] as const)(
  "with a gateway's client, the last device (%s) keeps its cluster and cleans the storage",
  { tags: "full" },
  async (kind) => {
    const { as, profile, session, storage, tokens } = await lastDevice(kind)
    const id = ownId(session)
    addGatewayClient(profile)
    storage.setReachable(false)

    const { button, error } = await refusal(session.signOut())

    expect(error).toMatchObject({ code: "NO_QUORUM" })
    expect(button).toMatchObject({ type: "sign-out", risks: ["dependents"] })
    await expect(session.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })

    storage.setReachable(true)
    await session.signOut()

    expect(await tokens()).toEqual([])
    await login(as, session)
    expect(ownId(session)).toBe(id)
  },
)

test.for([
  ["primary", "browser"],
  ["primary", "given tokens"],
  ["IPC client", "given tokens"],
])(
  "a login that the last device's sign-out prompts gets a new cluster (%s, %s)",
  async ([role, way]) => {
    const { as, profile, session } = await lastDevice("single")
    const watcher = role === "primary" ? session : await open({ profile })
    const tokens = await as.mint()
    const prompted = Promise.withResolvers<unknown>()
    const stop = watcher.subscribe(() => {
      if (watcher.status().stage !== "relogin") return
      stop()
      prompted.resolve(
        way === "browser"
          ? watcher.ensureLogin({ way, openBrowser: as.completeLogin })
          : watcher.login(tokens),
      )
    })

    await Promise.all([session.signOut(), prompted.promise])

    expect(await watcher.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  },
)

test.for(["logout", "signOut"] as const)(
  "%s() cancels a login that waits for the last device's sign-out",
  async (ending) => {
    const { as, profile, session, tokens } = await lastDevice("single")
    addGatewayClient(profile)
    const given = await as.mint()
    const signingOut = session.signOut()
    await soon(() => expect(session.status().stage).toBe("relogin"))
    const loggingIn = session.login(given).catch((error: unknown) => error)
    await setImmediate()

    await Promise.all([session[ending](), signingOut, loggingIn])

    expect(await tokens()).toEqual([])
  },
)

test("the sign-out of a computer that was never linked names no other devices", async () => {
  const { session } = await lastDevice("single")

  await session.signOut()

  const error = await session.getToken().catch(describeError)
  for (const shown of [describeStage(session.status()), error])
    expect(shown).toMatchObject({ text: expect.not.stringMatching(/your (other )?devices/) })
})

test("if the storage can't be cleaned, the button erases the keys", async () => {
  const { profile, session, storage, tokens } = await lastDevice("single")
  addGatewayClient(profile)
  storage.setReachable(false)

  await session.perform((await refusal(session.signOut())).button)

  expect(await tokens()).toEqual([])
})

test.for([false, true])(
  "a restored copy that seems to be the last device spares the others (gateway's client: %s)",
  { tags: "full" },
  async (hasClient) => {
    const { as, profile, session, storage } = await lastDevice("single")
    const options = { cluster: { ...cluster, witnessStorage: storage.url } }
    await session.close()
    const copy = directory()
    cpSync(profile, copy, { recursive: true })
    const desk = await open({ profile, ...options })
    const invitation = await desk.invite()
    const laptop = await open({ profile: directory(), ticket: invitation.ticket, ...options })
    await invitation.completed()
    await laptop.getToken({ mode: "force" })
    await desk.close()
    if (hasClient) addGatewayClient(copy)
    const restored = await open({ profile: copy, ...options })

    await restored.signOut({ force: true })

    expect(await workingTokens(as, copy, storage.objects())).toEqual([])
    await laptop.getToken({ mode: "force" })
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test("a single device without a storage only logs out", async () => {
  const as = await server()
  const { profile, session } = await loggedIn(as)
  await session.getToken({ mode: "force" })

  await session.signOut()

  expect(await workingTokens(as, profile)).toEqual([])
  expect(session.status().cause).toBe("logged_out")
  await expect(session.signOut({ force: "yes" as never })).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
  })
})

test("an IPC client signs out without a quorum, and its button is void in the next cluster", async () => {
  const { as, desk, laptop } = await paired()
  await desk.session.close()
  const client = await open({ profile: laptop.profile })
  const { button } = await refusal(client.signOut())
  expect(await workingTokens(as, laptop.profile)).not.toEqual([])

  await client.perform(button)

  expect(await workingTokens(as, laptop.profile)).toEqual([])
  await login(as, client)
  await expect(client.perform(button)).rejects.toMatchObject({ problem: "not_offered" })
  expect(await laptop.session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
})

test("the standby login is gone when an IPC client's sign-out resolves", async () => {
  const { as, laptop } = await paired()
  const { profile, session } = laptop
  await session.login({ standby: true, way: "browser", openBrowser: as.completeLogin })
  const client = await open({ profile })
  const stores = (): string[] => globSync("standby/*/state.db", { cwd: profile })
  expect(stores()).toHaveLength(1)

  await client.signOut()

  expect(stores()).toEqual([])
})

/** @returns a function that restores the standby login's profile, as if a kill had spared it. */
async function withStandby(as: AuthorizationServer, profile: string, session: Session) {
  await session.login({ standby: true, way: "browser", openBrowser: as.completeLogin })
  const [folder, copy] = [join(profile, "standby"), directory()]
  cpSync(folder, copy, { recursive: true, filter: (path) => !statSync(path).isSocket() })
  return () => cpSync(copy, folder, { recursive: true })
}

test("the next start deletes a standby login that a killed sign-out has left", async () => {
  const { as, laptop } = await paired()
  const { profile, session } = laptop
  const restore = await withStandby(as, profile, session)
  await session.signOut()
  await session.close()
  restore()

  await open({ profile, cluster, waitForMember: true })

  expect(globSync("standby/*/state.db", { cwd: profile })).toEqual([])
})

test("the last device's sign-out deletes a standby login that a killed one has left", async () => {
  const { as, desk, laptop } = await paired()
  const { profile, session } = desk
  const restore = await withStandby(as, profile, session)
  await laptop.session.signOut()
  await session.signOut()
  restore()

  await session.signOut()

  expect(globSync("standby/*/state.db", { cwd: profile })).toEqual([])
})

test("a removed device that has handed a pair in asks, at a sign-out and at a login", async () => {
  const { as, desk, laptop, onCommit } = await paired()
  const { session } = laptop
  as.knobs.delayAfterCommitMs = Infinity
  session.getToken({ mode: "force" }).catch(() => {})
  await soon(() => expect(onCommit).toHaveBeenCalled())
  await desk.session.removeMember(ownId(session), { holderIsGone: true })
  await soon(() => expect(session.status().cause).toBe("removed"))
  as.knobs.delayAfterCommitMs = 0
  await soon(() => expect(desk.session.status().generation).toBeGreaterThan(1))

  const atSignOut = await refusal(session.signOut())
  expect(session.status().hasLeft).toBeUndefined()
  await session.leave()
  const atLogin = await refusal(login(as, await open({ profile: laptop.profile })))

  for (const { button, error } of [atSignOut, atLogin]) {
    expect(error).toMatchObject({ problem: "old_login_pending" })
    expect(button).toMatchObject({ type: "sign-out", risks: ["tokens"] })
  }
  await session.perform(atLogin.button)
  await login(as, session)
})

test("a pending revocation keeps its token, until a sign-out has sent it", async () => {
  const as = await server()
  const { refreshToken, session } = await loggedIn(as)
  await as.setOffline(true)
  await session.logout({ revoke: true })

  const { button, error } = await refusal(session.signOut())

  expect(error).toMatchObject({ code: "DECLINED", problem: "revocation_pending" })
  expect(button.warning).toContain("revoke that grant at the provider")
  await as.setOffline(false)
  await session.signOut()
  expect(as.isAlive(refreshToken)).toBe(false)
})

test.for(["sign-out", "join"] as const)("a confirmed %s gives a revocation up", async (type) => {
  const as = await server()
  const { session: desk } = await loggedIn(as, { cluster })
  const { session } = await loggedIn(as, { cluster })
  await as.setOffline(true)
  await session.logout({ revoke: true })
  await login(as, session).catch(() => {})
  const { ticket } = await desk.invite()
  const { button } = await refusal(type === "join" ? session.join(ticket) : session.signOut())
  expect(button).toMatchObject({ type, risks: ["revocation"] })
  await expect(session.perform({ ...button, risks: [] }, { ticket })).rejects.toMatchObject({
    problem: "risk_changed",
  })

  await session.perform(
    (await refusal(type === "join" ? session.join(ticket) : session.signOut())).button,
    { ticket },
  )

  expect(session.status().unendedSince).toBeUndefined()
})

// The standby login with real files, sockets and keys, at a real authorization server. The
// switching rules are tested in virtual time, in test/simulations/standby.test.ts.

import { cpSync, existsSync, readdirSync, rmSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import type { SessionEvent } from "../../../../src/index.ts"
import { profileDirectory } from "../../../../src/io/machine/profile.ts"
import { readCachedToken } from "../../../../src/session/profile/state/cached-token.ts"
import { openKey } from "../../../../src/session/profile/setup/settings.ts"
import { StandbyFiles, standbyProfile } from "../../../../src/session/profile/standby/files.ts"
import { readLoginOf } from "../../../../src/session/profile/standby/standby-profiles.ts"
import type { SavedLogin } from "../../../../src/session/profile/standby/types.ts"
import { API_SCOPES, FIRST, isFor, NOTES } from "../../apis.ts"
import { directory, open, server } from "../../profiles.ts"
import {
  cutOff,
  inBrowser,
  isAccepted,
  oneDevice,
  standbyIds,
  twoDevices,
} from "../../features/standby/devices.ts"
import { untilUnused } from "../../../helpers/folders.ts"

async function savedLogins(profile: string): Promise<{ shared: SavedLogin; standby: SavedLogin }> {
  const key = await openKey(profileDirectory(profile))
  const paths = [profile, standbyProfile(profile, standbyIds(profile)[0] ?? "")]
  const [shared, standby] = await Promise.all(
    paths.map((path) => readLoginOf(profileDirectory(path), key, null)),
  )
  if (shared == null || standby == null) throw new Error("a login is missing")
  return { shared, standby }
}

test(
  "all processes of a device without a quorum use its standby login, until the quorum is back",
  { tags: ["long"] },
  async () => {
    const { as, desk, laptop } = await twoDevices()
    const host = await cutOff(desk, laptop)
    const ipcClient = await open({ profile: laptop.profile })
    const tokens: SessionEvent[] = []
    host.subscribe((event) => event.type === "token" && tokens.push(event))
    const shared = await host.getToken()

    // The primary process waits, while the user logs in with another process.
    const waiting = host.getToken({ rejected: shared.accessToken })
    await inBrowser(ipcClient, { standby: true })
    const first = await waiting
    expect(await ipcClient.getToken({ rejected: shared.accessToken })).toMatchObject({
      accessToken: first.accessToken,
    })
    const second = await ipcClient.getToken({ mode: "force" })

    expect([first, second]).toMatchObject([
      { epoch: 1, generation: 2 },
      { epoch: 1, generation: 3 },
    ])
    expect(await isAccepted(as, second)).toBe(true)
    expect(host.status()).toMatchObject({
      stage: "ready",
      standby: "active",
      quorum: false,
      generation: 3,
      fallbackRefreshes: 1,
    })
    await expect
      .poll(() => readCachedToken(laptop.profile))
      .toMatchObject({ accessToken: second.accessToken, generation: 3 })

    const voter = await open({ profile: desk.profile })
    await expect
      .poll(() => [host.status().standby, ipcClient.status().standby])
      .toEqual(["ready", "ready"])

    const { accessToken } = await voter.getToken()
    expect(await host.getToken()).toMatchObject({ accessToken, epoch: 1, generation: 4 })
    expect(await ipcClient.getToken()).toMatchObject({ accessToken, epoch: 1, generation: 4 })
    expect(tokens).toMatchObject([2, 3, 4].map((generation) => ({ token: { generation } })))
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test(
  "a plain login without a quorum fails, and names the standby login",
  { tags: ["long"] },
  async () => {
    const { desk, laptop } = await twoDevices()
    const session = await cutOff(desk, laptop)

    const hint = expect.stringContaining("login({ standby: true })")
    await expect(inBrowser(session, { timeoutMs: 100 })).rejects.toMatchObject({
      code: "NO_QUORUM",
      hint,
    })
    await expect(session.getToken({ mode: "force", timeoutMs: 100 })).rejects.toMatchObject({
      code: "TIMEOUT",
      hint,
    })
    expect(standbyIds(laptop.profile)).toEqual([])
  },
)

test(
  "a device that is logged out and cut off logs in for itself, and out again, in all processes",
  { tags: ["long"] },
  async () => {
    const { as, desk, laptop } = await twoDevices()
    const host = await cutOff(desk, laptop)
    const ipcClient = await open({ profile: laptop.profile })
    await ipcClient.logout()

    const token = await inBrowser(ipcClient, { standby: true })

    const { accessToken } = token
    expect(await isAccepted(as, token)).toBe(true)
    await expect.poll(() => host.status().standby).toBe("active")
    expect(await host.getToken()).toMatchObject({ accessToken })
    await expect.poll(() => readCachedToken(laptop.profile)).toMatchObject({ accessToken })

    // The desk may have a newer token of the shared login.
    expect(await ipcClient.logout({ revoke: "own" })).toEqual({ revoked: false })

    expect([await isAccepted(as, token), await readCachedToken(laptop.profile)]).toEqual([
      false,
      null,
    ])
    await expect.poll(() => host.status().standby).not.toBe("active")
    await expect(host.getToken({ mode: "cached-only" })).rejects.toMatchObject({
      code: "NO_VALID_TOKEN",
    })
  },
)

test("a standby login of given tokens is refreshed without a quorum", async () => {
  const { as, desk, laptop } = await twoDevices()
  const session = await cutOff(desk, laptop)
  const { scope } = await session.getToken()
  const tokens = { ...(await as.mint()), scope: scope ?? undefined }

  for (const _start of [1, 2]) {
    await session.login({ standby: true, tokens })
    expect(await isAccepted(as, await session.getToken({ mode: "force" }))).toBe(true)
  }

  expect(session.status()).toMatchObject({ epoch: 1, standby: "active" })
  expect(as.counters().tokensSentTwice).toBe(0)
})

test("a standby login for another account is rejected", async () => {
  const as = await server()
  const { profile, session } = await oneDevice(as)
  const claims = Buffer.from(JSON.stringify({ sub: "other" })).toString("base64url")
  await session.login({ ...(await as.mint({ accountId: "other" })), id_token: `e30.${claims}.x` })

  await expect(inBrowser(session, { standby: true })).rejects.toMatchObject({
    code: "LOGIN_FAILED",
    message: expect.stringContaining("another account"),
  })
  expect(standbyIds(profile)).toEqual([])
})

test("a standby login is deleted when a refresh shows that it is for another account", async () => {
  const as = await server()
  const { profile, session } = await oneDevice(as)
  await session.login({ ...(await as.mint({ accountId: "other" })) })
  await inBrowser(session, { standby: true })

  await session.getToken({ mode: "force" })

  await expect.poll(() => standbyIds(profile)).toEqual([])
  expect(session.status().standby).toBeUndefined()
})

test("another device repeats the scope and parameters of the shared login", async () => {
  const parameters = { organization: "acme", ui_locales: "de", invitation: "once" }
  const scope = "openid offline_access unknown"
  const { desk, laptop } = await twoDevices({}, { scope, parameters })
  await desk.session.getToken({ mode: "force" })
  const urls: string[] = []

  await inBrowser(laptop.session, {
    standby: true,
    parameters: { organization: "other", audience: "other", ui_locales: "fr" },
    progress: (step) => step.type === "page" && urls.push(step.url),
  })

  const asked = Object.fromEntries(new URL(urls[0] ?? "").searchParams)
  expect(asked).toMatchObject({ scope, organization: "acme", ui_locales: "fr" })
  expect([asked["audience"], asked["invitation"]]).toEqual([undefined, undefined])
})

test.each([
  [{ organization: "acme", prompt: "consent" }, 1],
  [{ organization: "other" }, 0],
])("a new shared login with %o leaves %i standby login", async (parameters, left) => {
  const as = await server()
  const { profile, session } = await oneDevice(as, { parameters: { organization: "acme" } })
  await inBrowser(session, { standby: true })

  await inBrowser(session, { parameters })

  expect(standbyIds(profile)).toHaveLength(left)
})

test("a standby token that may have arrived isn't resent", { tags: ["long"] }, async () => {
  const { as, desk, laptop } = await twoDevices({ secondLogin: "shared-grant" })
  await inBrowser(laptop.session, { standby: true })
  const session = await cutOff(desk, laptop, { lastResort: "resend" })
  await session.getToken({ mode: "force" })
  as.knobs.dropReplyAfterCommit = 1

  void session.getToken({ mode: "force" }).catch(() => {})

  // A standby login whose resend is planned would stay active.
  await expect.poll(() => session.status().standby, { timeout: 20_000 }).toBe("possible")
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})

test("a new shared login in the meantime isn't reported as a standby login", async () => {
  const as = await server()
  const { profile, session } = await oneDevice(as)
  const opened = Promise.withResolvers<void>()
  const result = session
    .login({ standby: true, way: "browser", openBrowser: () => opened.resolve() })
    .catch((error: unknown) => error)
  await opened.promise

  await session.login({ ...(await as.mint()) })

  expect(await result).toMatchObject({ code: "LOGIN_FAILED", hint: "log in again" })
  expect(standbyIds(profile)).toEqual([])
})

test("a standby login has the refresh parameters of the shared login, and its own DPoP key", async () => {
  const as = await server({ dpop: true })
  const { profile, session } = await oneDevice(as, {
    dpop: true,
    refreshParameters: { tenant: "a" },
  })

  await inBrowser(session, { standby: true, refreshParameters: { tenant: "ignored" } })

  const { shared, standby } = await savedLogins(profile)
  expect(standby).toMatchObject({
    subject: shared.subject,
    scope: shared.scope,
    terms: { parameters: [["tenant", "a"]] },
  })
  expect(standby.terms?.dpopKey).toBeDefined()
  expect(standby.terms?.dpopKey).not.toEqual(shared.terms?.dpopKey)
})

test("all targets switch together", { tags: ["long"] }, async () => {
  const { as, desk, laptop } = await twoDevices(
    { apiScopes: API_SCOPES },
    { targets: [FIRST, NOTES], scope: "offline_access read" },
  )
  const before = await laptop.session.getToken(NOTES)
  await inBrowser(laptop.session, { standby: true })
  const session = await cutOff(desk, laptop)

  const notes = await session.getToken({ ...NOTES, rejected: before.accessToken })
  const first = await session.getToken()

  expect(notes.generation).toBeGreaterThan(before.generation)
  expect(await isFor(as, notes.accessToken)).toBe(await isFor(as, before.accessToken))
  expect(await isFor(as, first.accessToken)).toContain(FIRST.resource)
  expect(session.status().standby).toBe("active")
})

test("a standby login follows setProvider", async () => {
  const { profile, session } = await oneDevice(await server())
  await inBrowser(session, { standby: true })

  await session.setProvider({ replayPolicy: "reject" })

  const policy = async () => (await savedLogins(profile)).standby.provider.settings.replayPolicy
  await expect.poll(policy).toEqual({ type: "reject" })
})

test.each([
  [false, true],
  [true, false],
])(
  "a logout (revoke: %s) deletes the standby login (still valid at the server: %s)",
  async (revoke, isAlive) => {
    const as = await server()
    const { profile, session } = await oneDevice(as)
    await inBrowser(session, { standby: true })
    const { standby } = await savedLogins(profile)

    expect(await session.logout({ revoke })).toEqual({ revoked: revoke || null })

    expect(standbyIds(profile)).toEqual([])
    expect(as.isAlive(standby.refreshToken)).toBe(isAlive)
  },
)

test(
  "a standby login that an older program left behind at a logout is never served",
  { tags: ["long"] },
  async () => {
    const { desk, laptop } = await twoDevices()
    const session = await cutOff(desk, laptop)
    await inBrowser(session, { standby: true })
    await session.getToken({ mode: "force" })
    await session.close()
    await untilUnused(laptop.profile)
    // An older program logs out, and doesn't know these files.
    const [kept, names] = [directory(), ["standby", "standby.binding"]]
    for (const name of names)
      cpSync(join(laptop.profile, name), join(kept, name), { recursive: true })
    for (const name of names) rmSync(join(laptop.profile, name), { recursive: true })
    const older = await open({ profile: laptop.profile })
    await older.logout()
    await older.close()
    for (const name of names)
      cpSync(join(kept, name), join(laptop.profile, name), { recursive: true })

    expect(await readCachedToken(laptop.profile)).toBeNull()
    const next = await open({ profile: laptop.profile })
    await expect(next.getToken({ mode: "cached-only" })).rejects.toMatchObject({
      code: "NO_VALID_TOKEN",
    })
    expect(standbyIds(laptop.profile)).toEqual([])
  },
)

test("a profile from a backup deletes its standby login unsent", { tags: ["long"] }, async () => {
  const { as, desk, laptop } = await twoDevices()
  await inBrowser(laptop.session, { standby: true })
  await (await cutOff(desk, laptop)).close()
  await untilUnused(laptop.profile)
  const backup = directory()
  cpSync(laptop.profile, backup, { recursive: true })
  const session = await open({ profile: laptop.profile })
  await session.getToken({ mode: "force" })
  await session.getToken({ mode: "force" })
  await session.close()
  const { posts } = as.counters()
  await untilUnused(laptop.profile)
  for (const name of readdirSync(laptop.profile))
    rmSync(join(laptop.profile, name), { recursive: true })
  cpSync(backup, laptop.profile, { recursive: true })

  const restored = await open({ profile: laptop.profile })

  await expect.poll(() => standbyIds(laptop.profile)).toEqual([])
  expect(restored.status().standby).not.toBe("ready")
  expect(as.counters()).toMatchObject({ posts, tokensSentTwice: 0 })
})

test("right after a switch, the saved token from before it isn't served", async () => {
  const { profile, session } = await oneDevice(await server())
  await inBrowser(session, { standby: true })
  await session.close()
  const files = new StandbyFiles(profile, await openKey(profileDirectory(profile)))
  expect((await readCachedToken(profile))?.leftMs).toBeGreaterThan(0)

  // A session has returned to generation 2 of the shared login, and the primary process hasn't
  // saved it yet.
  files.writeSelection({ epoch: 1, standby: null, first: 6, offset: 4, sharedGeneration: 2 })

  expect((await readCachedToken(profile))?.leftMs).toBeLessThan(0)
})

test("the standby login has no key of its own", async () => {
  const { profile, session } = await oneDevice(await server())
  await inBrowser(session, { standby: true })
  await session.close()
  const standby = profileDirectory(standbyProfile(profile, standbyIds(profile)[0] ?? ""))

  expect([standby.courierDb, standby.keyFile, standby.keychainFile].map(existsSync)).toEqual([
    true,
    false,
    false,
  ])
})

test('`fallback: "never"` creates no standby login', async () => {
  const { session } = await oneDevice(await server(), {}, { fallback: "never" })

  await expect(inBrowser(session, { standby: true })).rejects.toMatchObject({ code: "USAGE" })
})

// @module-tag long

// A login that is in progress when the user logs out or signs out on the same device.

import { existsSync, unlinkSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import type { LoginOptions, Session } from "../../../../src/index.ts"
import { deleteProfile } from "../../../../src/admin/reset.ts"
import { resolveLoginServer } from "../../../../src/io/oauth/login/login.ts"
import { signOutWith } from "../../../../src/plugin/handover.ts"
import { authorize } from "../../../../src/session/features/login/authorize.ts"
import {
  AnswerQueue,
  RedirectInbox,
} from "../../../../src/session/features/login/redirect-inbox.ts"
import { SessionProvider } from "../../../../src/session/features/provider/session-provider.ts"
import { type MockedServer, mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"
import { app, inBrowser } from "./mocked-login.ts"

const REDIRECT = "com.example.app:/callback"
const CANCELLED = { code: "DECLINED", message: expect.stringContaining("logged out") }
const LATE = { ...TOKENS, access_token: "late", refresh_token: "late-rt" }

const failureOf = (login: Promise<unknown>): Promise<unknown> =>
  login.then(
    () => null,
    (error: unknown) => error,
  )

async function expectLoggedOut(...sessions: readonly Session[]): Promise<void> {
  for (const session of sessions)
    await expect.poll(() => failureOf(session.getToken())).toMatchObject({ code: "LOGIN_REQUIRED" })
}

/** Begins a login whose page stays open until `agree` is called. */
async function atPage(session: Session, options: LoginOptions = {}) {
  const page = Promise.withResolvers<string>()
  const openBrowser = async (url: string): Promise<void> => page.resolve(url)
  const login = session.login({ way: "browser", redirectUri: REDIRECT, openBrowser, ...options })
  const failure = failureOf(login)
  const state = new URL(await page.promise).searchParams.get("state") ?? ""
  return { agree: () => session.takeRedirect(`${REDIRECT}?code=c&state=${state}`), failure }
}

const exchanges = (as: MockedServer): number =>
  as.tokenRequests().filter((form) => form.get("grant_type") === "authorization_code").length

test.for([
  { end: "logout", isFirst: false, isSameProcess: true },
  { end: "logout", isFirst: true, isSameProcess: false },
  { end: "signOut", isFirst: false, isSameProcess: false },
  { end: "signOut", isFirst: true, isSameProcess: true },
] as const)("no code is exchanged after %o", async ({ end, isFirst, isSameProcess }) => {
  const [as, profile] = [await mockedServer(), directory()]
  const session = await app(as, profile)
  const other = isSameProcess ? session : await app(as, profile)
  if (!isFirst) await session.login(TOKENS)
  const { agree, failure } = await atPage(session)

  await other[end]()
  agree()

  expect(await failure).toMatchObject(CANCELLED)
  expect(exchanges(as)).toBe(0)
  await expectLoggedOut(session, other)
  await inBrowser(session)
  expect((await session.getToken()).accessToken).toBe("at")
})

test("a device flow ends at a logout in another process, without the user's response", async () => {
  const code = { device_code: "d", user_code: "U", expires_in: 600, interval: 1 }
  const as = await mockedServer(({ path }) =>
    path === "/device"
      ? [200, { ...code, verification_uri: `${as.issuer}/verify` }]
      : [400, { error: "authorization_pending" }],
  )
  const profile = directory()
  const [primary, client] = [await app(as, profile), await app(as, profile)]
  const shown = Promise.withResolvers<unknown>()
  const failure = failureOf(client.login({ way: "device", progress: shown.resolve }))
  await shown.promise

  await primary.logout()

  expect(await failure).toMatchObject(CANCELLED)
})

/** Runs a logout when the login's tokens are already on their way to the member. */
function logOutBeforeStore(session: Session): void {
  const spy = vi.spyOn(SessionProvider.prototype, "store")
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementationOnce(async function (this: SessionProvider, ...given) {
    await session.logout()
    return this.store(...given)
  })
}

test.for(["interactive", "given"])(
  "a logout that overtakes %s tokens covers them",
  async (kind) => {
    const [as, profile] = [await mockedServer(() => [200, LATE]), directory()]
    const [primary, client] = [await app(as, profile), await app(as, profile)]
    await primary.login(TOKENS)
    logOutBeforeStore(primary)

    const login = kind === "given" ? client.login(LATE) : inBrowser(client)

    expect(await failureOf(login)).toMatchObject(CANCELLED)
    await expectLoggedOut(primary, client)
    // This server may revoke all of the user's grants together.
    expect(as.asked.filter(({ path }) => path === "/revoke")).toEqual([])
  },
)

/** Calls `end` when the log has the login's tokens, but their caller doesn't know that yet. */
function afterStore(end: () => Promise<unknown>): void {
  const spy = vi.spyOn(SessionProvider.prototype, "store")
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementationOnce(async function (this: SessionProvider, ...given) {
    const token = await this.store(...given)
    await end()
    return token
  })
}

async function twoComputers() {
  const [as, cluster, profile] = [await server(), { listen: ["127.0.0.1:0"] }, directory()]
  const { session: desk } = await loggedIn(as, { cluster })
  const laptop = await open({ profile, ticket: (await desk.invite()).ticket, cluster })
  await laptop.getToken()
  return { desk, laptop, second: await open({ profile, cluster }), tokens: await as.mint() }
}

test.for([
  { end: "signOut", by: "laptop" },
  { end: "leave", by: "second" },
] as const)("%o during a login doesn't log the other computers out", async ({ by, end }) => {
  const sessions = await twoComputers()
  const { desk, laptop, tokens } = sessions
  let leaving: Promise<void> | undefined
  afterStore(async () => void (leaving = sessions[by][end]()))

  const failure = await failureOf(laptop.login(tokens))
  await leaving

  await desk.catchUp()
  expect(await desk.getToken()).toMatchObject({ epoch: 2 })
  expect(failure).toBeNull()
  await expect.poll(() => failureOf(laptop.getToken())).not.toBeNull()
})

test.for([
  { by: "this process", leave: (session: Session) => session.leave() },
  { by: "another process", leave: (session: Session) => session.leave() },
  { by: "the CLI", leave: (session: Session) => signOutWith(session, { refusesLast: true }) },
])("a refused `leave` of $by doesn't log the only device out", async ({ by, leave }) => {
  const [as, profile] = [await mockedServer(), directory()]
  const session = await app(as, profile)
  const other = by === "this process" ? session : await app(as, profile)
  afterStore(() => expect(leave(other)).rejects.toMatchObject({ problem: "only_device" }))

  await session.login(TOKENS)

  expect((await session.getToken()).accessToken).toBe("at")
})

test("a logout that overtakes a login covers it on the other computers too", async () => {
  const { desk, laptop, second, tokens } = await twoComputers()
  logOutBeforeStore(second)

  expect(await failureOf(laptop.login(tokens))).toMatchObject(CANCELLED)

  await expectLoggedOut(desk, laptop)
})

test("a moment in which the file can't be read isn't a logout", async () => {
  const profile = directory()
  const session = await app(await mockedServer(), profile)
  await session.logout()
  afterStore(async () => unlinkSync(join(profile, "logged-out")))

  await session.login(TOKENS)

  expect((await session.getToken()).accessToken).toBe("at")
})

test("`ensureLogin` doesn't use its tokens after a logout during its check", async () => {
  const session = await app(await mockedServer())
  const failure = failureOf(session.ensureLogin({ tokens: LATE }))

  await session.logout()

  expect(await failure).toMatchObject(CANCELLED)
  await expectLoggedOut(session)
})

test.for([
  ["app.authkit.app", 1],
  ["login.example", 0],
] as const)("late tokens of %s are revoked %i times", async ([host, times]) => {
  const { issuer } = await mockedServer()
  const settings = {
    issuer,
    tokenEndpoint: null,
    clientId: "app",
    clientAuthentication: "none",
    scope: null,
    replayPolicy: { type: "strict" },
  } as const
  const revoke = vi.fn<() => Promise<never>>()
  const response = { text: JSON.stringify(LATE), issuedAtMs: Date.now(), clockOffsetMs: 0 }
  const status = (): never => ({ epoch: 0 }) as never

  // The host only selects what is known about the server. No request goes there.
  const login = authorize(
    { way: "device" },
    {
      coordinator: { status, subscribe: () => () => {}, token: () => null } as never,
      hasLoggedOut: () => true,
      inbox: new RedirectInbox(),
      queue: new AnswerQueue(),
      loginRequests: { resolveLoginServer, revoke, runInteractiveLogin: async () => response },
    },
    async (ended) => ({
      provider: { clientSecret: null, settings: { ...settings, issuer: `https://${host}` } },
      server: await resolveLoginServer(settings, null, ended),
      asks: {},
      parameters: undefined,
      store: () => Promise.reject(new Error("logged out")),
      revokesUnused: true,
    }),
  )

  await expect(login).rejects.toThrow("logged out")
  expect(revoke).toHaveBeenCalledTimes(times)
})

test("a standby login doesn't undo a second logout without a quorum", async () => {
  const [as, cluster] = [await server(), { listen: ["127.0.0.1:0"] }]
  const { session: desk } = await loggedIn(as, { cluster })
  const { ticket } = await desk.invite()
  const laptop = await open({ profile: directory(), ticket, cluster })
  await laptop.getToken()
  await desk.close()
  await laptop.logout()
  const page = Promise.withResolvers<string>()
  const openBrowser = async (url: string): Promise<void> => page.resolve(url)
  const failure = failureOf(laptop.login({ way: "browser", openBrowser, standby: true }))
  await page.promise

  await laptop.logout()

  expect(await failure).toMatchObject(CANCELLED)
  await expectLoggedOut(laptop)
})

test("a reset deletes the file that tells of a logout", async () => {
  const profile = directory()
  const session = await app(await mockedServer(), profile)
  await session.logout()
  await session.close()
  expect(existsSync(join(profile, "logged-out"))).toBe(true)

  const { signal } = new AbortController()
  await deleteProfile(profile, { beforeDeleting: () => {}, epoch: null, signal })

  expect(existsSync(join(profile, "logged-out"))).toBe(false)
})

// The ID token of a login is kept when a refresh brings no new one. If there is no valid one, the
// server is asked for it only once.

import { expect, onTestFinished, test, vi } from "vitest"

import { joinCluster, type Session, type SessionOptions } from "../../../../src/index.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { readCachedToken } from "../../../../src/session/profile/state/cached-token.ts"
import { type MockedServer, mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { directory, open } from "../../profiles.ts"

const NOW_SECONDS = Math.floor(Date.now() / 1_000)

/**
 * An ID token with a wrong signature. Nobody checks it, because the token comes directly from the
 * server over TLS.
 */
function idToken(issuer: string, endsInSeconds: number): string {
  const claims = {
    iss: issuer,
    aud: "app",
    sub: "ada",
    iat: NOW_SECONDS - 600,
    exp: NOW_SECONDS + endsInSeconds,
  }
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url")
  return `${part({ alg: "RS256" })}.${part(claims)}.c2lnbmF0dXJl`
}

/**
 * A login whose ID token expires in `endsInSeconds`. If `next` is given, each refresh brings a new
 * ID token with that lifetime.
 */
async function loggedIn(
  endsInSeconds: number,
  next?: number,
  options: Partial<SessionOptions> = {},
): Promise<{
  readonly profile: string
  readonly server: MockedServer
  readonly session: Session
}> {
  let issuer = ""
  let count = 0
  const server = await mockedServer(() => {
    count += 1
    const more = next === undefined ? {} : { id_token: idToken(issuer, next) }
    return [200, { ...TOKENS, ...more, access_token: `at-${count}`, refresh_token: `rt-${count}` }]
  })
  ;({ issuer } = server)
  const profile = directory()
  const session = await open({ ...options, profile, provider: { issuer, clientId: "app" } })
  await session.login({ tokens: { ...TOKENS, id_token: idToken(issuer, endsInSeconds) } })
  return { profile, server, session }
}

test("a valid ID token stays if a refresh brings no new one", async () => {
  const { server, session } = await loggedIn(3_000)
  const first = await session.idToken()

  await session.getToken({ mode: "force" })

  expect((await session.idToken()).idToken).toBe(first.idToken)
  expect(first.idToken).toBe(idToken(server.issuer, 3_000))
  expect(first.expiresAt / 1_000).toBeCloseTo(NOW_SECONDS + 3_000, -1)
  expect(server.tokenRequests()).toHaveLength(1)
})

test("an expired ID token is replaced by a refresh", async () => {
  const { server, session } = await loggedIn(-60, 3_000)

  expect((await session.idToken()).idToken).toBe(idToken(server.issuer, 3_000))
  await session.idToken()

  expect(server.tokenRequests()).toHaveLength(1)
})

test.each([
  ["valid", 2_000, 2_000, 0],
  ["expired", -60, 3_000, 1],
])(
  "a device that has just joined gets a valid ID token if the login's is %s",
  async (_, first, expected, refreshes) => {
    const cluster = { listen: ["127.0.0.1:0"] }
    const { server, session } = await loggedIn(first, 3_000, { cluster })
    const profile = directory()
    await joinCluster({ profile, ticket: (await session.invite()).ticket, key: "file" })

    const found = await (await open({ profile, cluster })).idToken()

    expect(found.idToken).toBe(idToken(server.issuer, expected))
    expect(server.tokenRequests()).toHaveLength(refreshes)
  },
)

test("an expired ID token is never returned, and the server is asked only once for another", async () => {
  const { server, session } = await loggedIn(-60)

  for (let call = 0; call < 3; call += 1) {
    await expect(session.idToken()).rejects.toMatchObject({
      code: "NO_ID_TOKEN",
      kind: "login",
      hint: expect.stringContaining("invalid or longer than 16384"),
    })
  }

  expect(server.tokenRequests()).toHaveLength(1)
  expect(await session.getToken()).toMatchObject({ accessToken: "at-1" })
})

test("the status names the account and its server in every process, even after a refresh without an ID token", async () => {
  const { profile, server, session } = await loggedIn(-60)
  await session.getToken({ mode: "force" })
  const ipcClient = await open({ profile })

  for (const one of [session, ipcClient]) {
    expect(one.status()).toMatchObject({ account: "ada", server: server.issuer })
  }
})

test("a saved ID token is used only while it is valid by both clocks", async () => {
  const { profile, session } = await loggedIn(3_000)
  await session.close()
  const saved = async () => (await readCachedToken(profile))?.idToken(0)
  expect(await saved()).toHaveProperty("idToken")

  vi.useFakeTimers({ now: Date.now() + 3_600_000, toFake: ["Date"] })
  onTestFinished(() => void vi.useRealTimers())

  expect(await saved()).toBe(null)
})

test("after a restart with an old clock, an ID token that outlived its access token is replaced", async () => {
  let aheadMs = 0
  const date = () => ({ date: new Date(Date.now() + aheadMs).toUTCString() })
  const server = await mockedServer(
    () => [200, { ...TOKENS, id_token: idToken(server.issuer, 10_000) }, date()],
    () => ({}),
    date,
  )
  const boot = vi.spyOn(systemClock, "bootId").mockReturnValue("first")
  const profile = directory()
  const before = await open({ profile, provider: { issuer: server.issuer, clientId: "app" } })
  await before.login({ ...TOKENS, expires_in: 0, id_token: idToken(server.issuer, 3_000) })
  await before.close()
  aheadMs = 7_200_000
  boot.mockReturnValue("second")

  const found = await (await open({ profile })).idToken()

  expect(found.idToken).toBe(idToken(server.issuer, 10_000))
})

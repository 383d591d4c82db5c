// At some servers a refresh revokes the previous access token. A program uses its token until the
// expiry that the gateway has stated, so nothing that quorate plans may refresh before that.

import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { placeholderFor } from "../src/clients.ts"
import { OneTokenServers } from "../src/one-token-servers.ts"
import type { Session } from "../../../src/index.ts"
import { readStoredLogin } from "../../../src/session/profile/state/cached-token.ts"
import { type MockedServer, mockedServer, TOKENS } from "../../../test/helpers/mocked-server.ts"
import { serve } from "../../adapters/test/api.ts"
import { app, inBrowser } from "../../../test/session/features/login/mocked-login.ts"
import { directory, open } from "../../../test/session/profiles.ts"
import { gatewayOf, inFrontOf } from "./gateways.ts"

const LIFE_S = 10_000
/** The time that a test may take on a busy machine. */
const SLACK_S = 100

const GITLAB = (issuer: string): object => ({
  jwks_uri: `${issuer}/oauth/discovery/keys`,
  scopes_supported: ["api", "read_repository"],
})
const OTHER = (): object => ({})

interface Stated {
  readonly access_token: string
  readonly expires_in: number
}
type Ask = (form?: Readonly<Record<string, string>>) => Promise<Stated>

interface Server extends MockedServer {
  readonly state: { isDown: boolean; issued: number }
}

async function serverLike(kind: (issuer: string) => object): Promise<Server> {
  const state = { isDown: false, issued: 0 }
  const as = await mockedServer(() => {
    if (state.isDown) return [429, {}, { "retry-after": "600" }]
    const number = (state.issued += 1)
    const pair = { access_token: `at${number}`, refresh_token: `rt${number}` }
    return [200, { ...TOKENS, ...pair, expires_in: LIFE_S }]
  }, kind)
  return { ...as, state }
}

/** Imports the token `at`, which no request has brought, so the member has seen no metadata. */
async function imported(as: Server, ageS: number, more: object = {}): Promise<Session> {
  const session = await app(as)
  const tokens = { ...TOKENS, expires_in: LIFE_S, ...more }
  await session.login({ tokens, issuedAtMs: Date.now() - ageS * 1_000 })
  return session
}

/** Starts a gateway that knows the kind of its server, and returns the requests of one program. */
async function programAt(session: Session): Promise<Ask> {
  // On a busy machine the lookup may take longer than the gateway waits for it.
  const includes = vi.spyOn(OneTokenServers.prototype, "includes")
  onTestFinished(() => includes.mockRestore())
  includes.mockImplementation(async function (this: OneTokenServers, facts) {
    return vi.waitFor(
      async () => (await LOOK_UP.call(this, facts)) ?? Promise.reject(new Error("pending")),
    )
  })
  return programAtNewGateway(session)
}

// oxlint-disable-next-line typescript/unbound-method -- it is called with its object
const LOOK_UP = OneTokenServers.prototype.includes

async function programAtNewGateway(session: Session): Promise<Ask> {
  const clients = join(directory(), "gateway")
  const refresh_token = placeholderFor(clients, "program")
  const { url } = await gatewayOf(session, { clients })
  // On a busy machine a refresh may take longer than the gateway waits.
  const getToken = session.getToken.bind(session)
  session.getToken = (options) => getToken({ ...options, timeoutMs: 60_000 })
  return async (form = {}) => {
    const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token, ...form })
    return (await (await fetch(`${url}/oauth/token`, { method: "POST", body })).json()) as Stated
  }
}

function expectStated(stated: Stated, accessToken: string, seconds: number): void {
  expect(stated.access_token).toBe(accessToken)
  expect(stated.expires_in).toBeLessThanOrEqual(seconds)
  expect(stated.expires_in).toBeGreaterThan(seconds - SLACK_S)
}

/** Lets the gateway believe that its last response was more than a minute ago. */
function aMinuteLater(): void {
  const now = performance.now.bind(performance)
  const spy = vi.spyOn(performance, "now").mockImplementation(() => now() + 61_000)
  onTestFinished(() => spy.mockRestore())
}

test.each([
  ["60 % of a new token's life", GITLAB, 0, {}, "at", 6_000],
  ["what is left of those 60 %", GITLAB, 4_000, {}, "at", 2_000],
  ["the same token in their last minutes", GITLAB, 5_800, {}, "at", 200],
  ["60 % of a shorter refresh token", GITLAB, 0, { refresh_token_expires_in: 5_000 }, "at", 3_000],
  ["the same token if it lives five minutes", GITLAB, 0, { expires_in: 300 }, "at", 180],
  ["the whole life at another server", OTHER, 4_000, {}, "at", 6_000],
  ["a new token in the last minutes there", OTHER, 0, { expires_in: 300 }, "at1", LIFE_S],
])("the token endpoint states %s", async (_, kind, ageS, more, token, seconds) => {
  const as = await serverLike(kind)
  const ask = await programAt(await imported(as, ageS, more))

  expectStated(await ask(), token, seconds)
  expect(as.state.issued).toBe(token === "at" ? 0 : 1)
})

test("the gateway's request for the metadata has the provider's headers", async () => {
  const keys: unknown[] = []
  const issuer = await serve((request, response) => {
    keys.push(request.headers["x-key"])
    response.writeHead(404).end()
  })
  const provider = { issuer, clientId: "app", headers: { "x-key": "k" } }
  const session = await open({ profile: directory(), provider })
  await session.login({ tokens: { ...TOKENS, expires_in: LIFE_S } })
  const ask = await programAt(session)

  await ask()

  await vi.waitFor(() => expect(keys[0]).toBe("k"))
})

test("while the metadata is pending, the expiry is short, and asking again is no rejection", async () => {
  const metadata = Promise.withResolvers<void>()
  let refreshes = 0
  const issuer = await serve(async (request, response) => {
    if (request.method === "POST") refreshes += 1
    await metadata.promise
    const document = { issuer, token_endpoint: `${issuer}token` }
    response.setHeader("content-type", "application/json").end(JSON.stringify(document))
  })
  const session = await open({ profile: directory(), provider: { issuer, clientId: "app" } })
  await session.login({ tokens: { ...TOKENS, expires_in: LIFE_S } })
  const ask = await programAtNewGateway(session)

  expect(await ask()).toMatchObject({ access_token: "at", expires_in: 5 })
  aMinuteLater()
  metadata.resolve()

  await vi.waitFor(async () => expectStated(await ask(), "at", LIFE_S))
  expectStated(await ask(), "at", LIFE_S)
  expect(refreshes).toBe(0)
})

test.each([
  ["without a quorum", { quorum: false, holder: null, inDoubtSince: null }, false],
  ["during a backoff", { quorum: true, holder: null, inDoubtSince: null }, false],
  ["after a lost response", { quorum: true, holder: "desk", inDoubtSince: 1 }, false],
  ["while a request is on its way", { quorum: true, holder: "desk", inDoubtSince: null }, true],
])("a program that has waited in vain, and asks %s, waits again: %j", async (_, status, waits) => {
  const as = await serverLike(GITLAB)
  as.state.isDown = true
  const session = await imported(as, 6_010)
  const ask = await programAt(session)
  await ask()
  const now = session.status()
  session.status = () => ({ ...now, ...status })
  const getToken = vi.spyOn(session, "getToken")
  const clock = vi.spyOn(performance, "now").mockReturnValue(performance.now())
  onTestFinished(() => clock.mockRestore())

  await ask()

  const forRefresh = getToken.mock.calls.find(([options]) => options?.minTtlMs !== undefined)
  expect(forRefresh?.[0]?.timeoutMs).toBe(waits ? 500 : 1)
})

test("after the stated expiry, the token endpoint refreshes first", async () => {
  const as = await serverLike(GITLAB)
  const ask = await programAt(await imported(as, 6_010))

  expectStated(await ask(), "at1", 6_000)
  expectStated(await ask(), "at1", 6_000)
  expect(as.state.issued).toBe(1)
})

test("if that refresh fails, the valid token is served for a few seconds at a time", async () => {
  const as = await serverLike(GITLAB)
  as.state.isDown = true
  const ask = await programAt(await imported(as, 6_010))

  for (const stated of [await ask(), await ask()])
    expect(stated).toMatchObject({ access_token: "at", expires_in: 5 })
})

test.each([
  ["in the last 330 s is no rejection", 5_700, {}, "at"],
  ["earlier is a rejection", 4_000, {}, "at1"],
  ["with a reason is a rejection", 5_700, { refresh_reason: "unauthorized_recovery" }, "at1"],
])("asking again %s", async (_, ageS, form, token) => {
  const ask = await programAt(await imported(await serverLike(GITLAB), ageS))
  await ask()
  aMinuteLater()

  expect(await ask(form)).toMatchObject({ access_token: token })
})

test("a gateway that isn't the primary process states the same expiry, and other callers get the real one", async () => {
  const as = await serverLike(GITLAB)
  const profile = directory()
  await inBrowser(await app(as, profile))
  const session = await open({ profile })

  expectStated(await (await programAt(session))(), "at1", 6_000)
  const real = await (await inFrontOf(session)).ask("/v1/token")
  expectStated((await real.json()) as Stated, "at1", LIFE_S)
  expect((await session.getToken()).expiresAt).toBeGreaterThan(Date.now() + 9_000_000)
})

test.each([
  ["a login", (session: Session) => inBrowser(session)],
  [
    "a refresh",
    async (session: Session) => {
      await session.login({ tokens: TOKENS })
      await session.getToken({ mode: "force" })
    },
  ],
])(
  "after %s, git's helper doesn't ask for half of the token's life, and the gateway needs no metadata",
  async (_, getToken) => {
    let kind = GITLAB
    const as = await serverLike((issuer) => kind(issuer))
    const profile = directory()
    const before = await app(as, profile)
    await getToken(before)
    await before.close()
    kind = OTHER

    expect((await readStoredLogin(profile)).token).not.toHaveProperty("halfLifeMs")
    expectStated(await (await programAt(await open({ profile })))(), "at1", 6_000)
  },
)

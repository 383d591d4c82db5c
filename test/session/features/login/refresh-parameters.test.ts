// Additional parameters of a login and its refreshes, at a server that insists on them.

import { expect, test } from "vitest"

import { type ReceivedRequest, mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { directory, open } from "../../profiles.ts"
import { app, inBrowser } from "./mocked-login.ts"

const API = "https://api.example/v1"

const DEVICE = {
  device_code: "d",
  user_code: "u",
  verification_uri: "http://127.0.0.1/",
  expires_in: 60,
  interval: 0.01,
}

/** Rejects each token request that does not name the API. */
const insists = ({ form, path }: ReceivedRequest): readonly [number, object] => {
  if (path === "/device") return [200, DEVICE]
  return form.get("resource") === API ? [200, TOKENS] : [400, { error: "invalid_request" }]
}

test("the API of a login is named on the login page, in the code exchange and in each refresh", async () => {
  const as = await mockedServer(insists)
  const session = await app(as)
  const more = { refreshParameters: { audience: "mobile", scope: "read" } }

  const page = await inBrowser(session, { resource: API, ...more })
  await session.getToken({ mode: "force" })
  await session.getToken({ mode: "force" })

  expect(page.searchParams.getAll("resource")).toEqual([API])
  const [exchange, ...refreshes] = as.tokenRequests().map((form) => Object.fromEntries(form))
  expect(exchange).toMatchObject({ grant_type: "authorization_code", resource: API })
  // RFC 6749 allows a scope in a refresh, but not in the exchange of a code.
  expect(exchange).not.toHaveProperty("scope")
  expect(refreshes).toHaveLength(2)
  for (const refresh of refreshes) {
    expect(refresh).toMatchObject({ resource: API, audience: "mobile", scope: "read" })
  }
})

test("a login with a device code also names its API and its parameters to the server", async () => {
  const as = await mockedServer(insists)
  const session = await app(as)

  await session.login({
    way: "device",
    progress: () => {},
    resource: API,
    parameters: { audience: "x" },
  })
  await session.getToken({ mode: "force" })

  const [device, ...others] = as.asked.map(({ form }) => form)
  expect(Object.fromEntries(device ?? [])).toMatchObject({ resource: API, audience: "x" })
  expect(others.map((form) => form.get("resource"))).toEqual([API, API])
})

test("a login with tokens from the application keeps its API when another process becomes the primary process", async () => {
  const as = await mockedServer(insists)
  const profile = directory()
  const first = await app(as, profile)
  const ipcClient = await app(as, profile)
  await ipcClient.login({ tokens: TOKENS, resource: [API, "https://other.example/"] })
  await first.close()

  await ipcClient.getToken({ mode: "force" })

  expect(as.tokenRequests().map((form) => form.getAll("resource"))).toEqual([
    [API, "https://other.example/"],
  ])
})

test.each([
  ["a resource without a scheme", { resource: "api" }, "resource: must be an absolute URI"],
  ["a resource with a fragment", { resource: `${API}#x` }, "resource: must have no #fragment"],
  [
    "a grant type",
    { refreshParameters: { grant_type: "x" } },
    "refreshParameters: grant_type is set by the",
  ],
  [
    "a resource among the parameters",
    { refreshParameters: { resource: API } },
    "refreshParameters: resource has its own option",
  ],
  [
    "a long parameter",
    { refreshParameters: { a: "x".repeat(9_000) } },
    "must not have more than 8192 characters",
  ],
])("a login with %s is rejected before a page opens", async (_, bad, why) => {
  const as = await mockedServer()
  const session = await app(as)
  const shown: string[] = []

  const login = session.login({ way: "browser", openBrowser: (url) => shown.push(url), ...bad })

  await expect(login).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
    message: expect.stringContaining(why) as string,
  })
  expect(shown).toEqual([])
})

test("at a server without metadata, a login needs only the endpoints that the application names", async () => {
  const as = await mockedServer()
  const provider = {
    tokenEndpoint: `${as.issuer}/token`,
    authorizationEndpoint: `${as.issuer}/login`,
    revocationEndpoint: `${as.issuer}/end`,
    clientId: "app",
  }
  const profile = directory()
  const session = await open({ profile, provider })

  const page = await inBrowser(session)
  await session.getToken({ mode: "force" })
  expect(await session.logout({ revoke: "own" })).toEqual({ revoked: true })

  expect(page.pathname).toBe("/login")
  expect(as.asked.map(({ path }) => path)).toEqual(["/token", "/token", "/end"])

  await session.close()
  const moved = { ...provider, authorizationEndpoint: `${as.issuer}/moved` }
  expect((await inBrowser(await open({ profile, provider: moved }))).pathname).toBe("/moved")
})

// The provider's `encoding` and `headers` at each endpoint of its server.

import { expect, test } from "vitest"

import { serve } from "../../../../packages/adapters/test/api.ts"
import type { Session } from "../../../../src/index.ts"
import { discover } from "../../../../src/io/oauth/metadata.ts"
import { TOKENS } from "../../../helpers/mocked-server.ts"
import { codeOf } from "../../calls.ts"
import { Computer, refreshed } from "./app-updates.ts"

interface Seen {
  readonly path: string
  readonly isJson: boolean
  readonly hasKey: boolean
}
type Rejection = readonly [status: number, error?: string, headers?: Record<string, string>]

const METADATA = "/metadata"
const KEY = { headers: [["apikey", "key"]] } as const

async function server(rejects: (request: Seen) => Rejection | false) {
  const seen: Seen[] = []
  const url = await serve(({ headers, url: asked = "" }, response, body) => {
    const path = asked.includes("well-known") ? METADATA : asked
    const isJson = headers["content-type"] === "application/json" && body.startsWith("{")
    const request = { path, isJson, hasKey: headers["apikey"] === "key" }
    seen.push(request)
    const bodies: Record<string, object> = {
      [METADATA]: {
        issuer,
        token_endpoint: `${issuer}/token`,
        device_authorization_endpoint: `${issuer}/device`,
        revocation_endpoint: `${issuer}/revoke`,
      },
      "/device": { device_code: "d", user_code: "u", verification_uri: issuer, interval: 0.1 },
      "/token": { ...TOKENS, access_token: `at${seen.length}`, refresh_token: `rt${seen.length}` },
    }
    const [status, error, more]: Rejection = rejects(request) || [200]
    response.writeHead(status, { "content-type": "application/json", ...more })
    response.end(JSON.stringify(status === 200 ? bodies[path] : { error }))
  })
  const issuer: string = url.replace(/\/$/, "")
  const provider = {
    issuer,
    clientId: "app",
    encoding: "json",
    headers: { apikey: "key" },
  } as const
  return { issuer, seen, start: () => new Computer().start(provider) }
}

const logIn = (session: Session) => session.login({ way: "device", progress: () => {} })
const jsonOnly =
  (rejection: Rejection) =>
  ({ isJson, path }: Seen) =>
    path !== METADATA && !isJson && rejection

test.each<[string, (request: Seen) => Rejection | false]>([
  ["rejects forms with 415", jsonOnly([415])],
  ["finds no token in a form", jsonOnly([400, "invalid_token"])],
  ["finds no client in a form", jsonOnly([401])],
  ["wants JSON only for tokens", ({ isJson, path }) => isJson !== (path === "/token") && [400]],
  ["wants its key everywhere", ({ hasKey }) => !hasKey && [401]],
  [
    "rejects the key for its metadata",
    ({ hasKey, path }) => hasKey === (path === METADATA) && [401],
  ],
])("login, refresh and revocation work at a server that %s", async (_, rejects) => {
  const { seen, start } = await server(rejects)
  const session = await start()

  await logIn(session)
  await refreshed(session)

  expect(await session.logout({ revoke: true })).toEqual({ revoked: true })
  const accepted = seen.filter((one) => one.path !== METADATA && !rejects(one))
  expect(accepted.map(({ path }) => path)).toEqual(["/device", "/token", "/token", "/revoke"])
})

test("a rejected refresh isn't repeated in another encoding", async () => {
  const { seen, start } = await server(({ isJson }) => isJson && [400, "invalid_request"])
  const session = await start()
  await session.login(TOKENS)

  expect(await codeOf(refreshed(session))).toBe("CLIENT_REFUSED")
  expect(seen.filter(({ path }) => path === "/token")).toMatchObject([{ isJson: true }])
})

test.each([true, false])(
  "a login fails with the reason of the request that the server could read (JSON: %s)",
  async (readsJson) => {
    const { start } = await server(
      ({ isJson, path }) =>
        path === "/device" && [
          400,
          isJson === readsJson ? "unauthorized_client" : "invalid_request",
        ],
    )

    await expect(logIn(await start())).rejects.toThrow("unauthorized_client")
  },
)

test("a device that names no provider discovers with the headers of the login", async () => {
  const session = await (await server(({ hasKey }) => !hasKey && [401])).start()
  await session.login(TOKENS)

  const joined = await new Computer().start(undefined, await session.invite())

  expect(await refreshed(joined)).not.toBe(TOKENS.access_token)
})

test("the headers don't follow a redirect to another origin", async () => {
  const other = await server(() => false)
  const first = await server(() => [302, "", { location: `${other.issuer}${METADATA}` }])

  await discover(first.issuer, { format: KEY })

  expect([...first.seen, ...other.seen].map(({ hasKey }) => hasKey)).toEqual([true, false])
})

test.each([true, false])(
  "a server without metadata needs only its token endpoint (wants the key: %s)",
  async (wantsKey) => {
    const { issuer } = await server(({ hasKey }) => [hasKey === wantsKey ? 404 : 401])
    const token = `${issuer}/own`

    expect((await discover(issuer, { format: KEY, endpoints: { token } })).tokenEndpoint).toBe(
      token,
    )
  },
)

test("refused metadata isn't reported as a rejected refresh", async () => {
  const session = await (await server(() => [401])).start()
  await session.login(TOKENS)

  await expect(refreshed(session)).rejects.toThrow(/metadata_refused/)
})

// Where real servers want their callers to log in, and what happens to logins that they don't keep
// properly.

import { beforeEach, expect, test } from "vitest"

import type { HttpClient } from "../src/http-client.ts"
import { loginFolderFor } from "../src/login-folder.ts"
import { serve } from "../../adapters/test/api.ts"
import { client, ownHome, type Person, person } from "./remote.ts"

beforeEach(ownHome)

type Answer = readonly [status: number, body: object, headers?: Readonly<Record<string, string>>]

interface Asked {
  readonly base: string
  readonly path: string
  readonly query: URLSearchParams
  readonly form: URLSearchParams
  readonly method: unknown
  readonly token: string | undefined
}

interface Mock {
  readonly url: string
  /** This server's clients. A test may clear the set. */
  readonly clients: Set<string>
  /** The access tokens that it accepts. */
  readonly tokens: Set<string>
}

const PLACE = "/.well-known/oauth-protected-resource/mcp"
const METADATA = "/.well-known/oauth-authorization-server"

function metadata(base: string): Readonly<Record<string, unknown>> {
  return {
    issuer: base,
    authorization_endpoint: `${base}/authorize`,
    token_endpoint: `${base}/token`,
    registration_endpoint: `${base}/register`,
    response_types_supported: ["code"],
    code_challenge_methods_supported: ["S256"],
  }
}

/**
 * An MCP server and its authorization server at one address. `own` may answer first.
 *
 * @param more is added to each token response.
 */
async function mock(
  own: (asked: Asked) => Answer | null,
  more: object = { refresh_token: "rt" },
): Promise<Mock> {
  const clients = new Set<string>()
  const tokens = new Set<string>()
  let count = 0
  const usual = ({ base, form, method, path, query, token }: Asked): Answer => {
    if (path === PLACE) return [200, { resource: `${base}/mcp`, authorization_servers: [base] }]
    if (path === METADATA) return [200, metadata(base)]
    if (path === "/register") {
      count += 1
      clients.add(`client-${count}`)
      return [201, { client_id: `client-${count}`, client_secret_expires_at: 0 }]
    }
    if (path === "/authorize") {
      if (!clients.has(query.get("client_id") ?? "")) return [422, {}]
      const back = new URL(query.get("redirect_uri") ?? "")
      back.search = String(new URLSearchParams({ code: "c", state: query.get("state") ?? "" }))
      return [302, {}, { location: back.href }]
    }
    if (path === "/token" && form.get("grant_type") === "authorization_code") {
      count += 1
      tokens.add(`at-${count}`)
      return [200, { access_token: `at-${count}`, token_type: "Bearer", expires_in: 300, ...more }]
    }
    if (path !== "/mcp") return [path === "/token" ? 400 : 404, { error: "invalid_grant" }]
    return tokens.has(token ?? "") ? [200, { id: 1, result: { method } }] : [401, {}]
  }
  const url = await serve((request, response, body) => {
    const base = url.slice(0, -1)
    const { pathname: path, searchParams: query } = new URL(request.url ?? "", base)
    const method = path === "/mcp" && body !== "" ? JSON.parse(body).method : null
    const token = request.headers.authorization?.slice("Bearer ".length)
    const asked = { base, path, query, form: new URLSearchParams(body), method, token }
    const [status, said, headers] = own(asked) ?? usual(asked)
    response.writeHead(status, { "content-type": "application/json", ...headers })
    response.end(JSON.stringify(said))
  })
  return { clients, tokens, url: `${url}mcp` }
}

/** Two programs of one machine, and its user. */
function machine({ url }: Mock): {
  readonly programs: readonly HttpClient[]
  readonly someone: Person
} {
  const options = { url, key: "file" } as const
  const folder = loginFolderFor(options)
  const someone = person(folder, options)
  return { someone, programs: [1, 2].map(() => client(folder, url, someone)) }
}

async function call(http: HttpClient | undefined): Promise<number | undefined> {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "tools/call", params: {} })
  const signal = AbortSignal.timeout(60_000)
  const answer = await http?.send({ method: "POST", headers: [], body, signal })
  return answer?.resume().statusCode
}

test("if a server asks for a login only at a tool call, its response says where to log in", async () => {
  const mocked = await mock(({ base, method, path, token }) => {
    if (path === PLACE) return [404, {}]
    if (path === "/about")
      return [200, { resource: `${base}/mcp`, authorization_servers: [`${base}/as`] }]
    if (path === `${METADATA}/as`) return [200, { ...metadata(base), issuer: `${base}/as` }]
    if (path === METADATA) return [404, {}]
    if (path !== "/mcp" || token !== undefined) return null
    if (method !== "tools/call") return [200, { id: 0, result: {} }]
    return [401, {}, { "www-authenticate": `Bearer resource_metadata="${base}/about"` }]
  })

  expect(await call(machine(mocked).programs[0])).toBe(200)
})

test("an authorization server with a path may leave the path out in its own name", async () => {
  const mocked = await mock(({ base, path }) => {
    if (path === PLACE) return [200, { authorization_servers: [`${base}/tenant-7`] }]
    if (path === `${METADATA}/tenant-7`) return [200, metadata(base)]
    return path === METADATA ? [404, {}] : null
  })

  expect(await call(machine(mocked).programs[0])).toBe(200)
})

test("an authorization server that calls itself by a tenant ID gets its login under that name", async () => {
  const tenant = "/9188040d-6c67-4c5b-b112-36a304b66dad"
  const mocked = await mock(({ base, path }) => {
    if (path === PLACE) return [200, { authorization_servers: [`${base}/prod`] }]
    return path.startsWith(METADATA) ? [200, { ...metadata(base), issuer: base + tenant }] : null
  })

  expect(await call(machine(mocked).programs[0])).toBe(200)
  expect(loginFolderFor({ url: mocked.url }).record()?.issuer).toContain(tenant)
})

test("an authorization server without a path may have one in its own name", async () => {
  const mocked = await mock(({ base, path }) => {
    if (path === PLACE) return [404, {}]
    return path === METADATA ? [200, { ...metadata(base), issuer: `${base}/oauth` }] : null
  })
  const { programs } = machine(mocked)

  expect(await call(programs[0])).toBe(200)
  expect(loginFolderFor({ url: mocked.url }).record()?.issuer).toBe(new URL(mocked.url).origin)
})

test("an authorization server that uses another name for itself is called by that name", async () => {
  const own = await mock(() => null)
  const mocked = await mock(({ path }) =>
    path === METADATA ? [200, metadata(new URL(own.url).origin)] : null,
  )

  await call(machine(mocked).programs[0]).catch(() => {})

  expect([own.clients.size, mocked.clients.size]).toEqual([1, 0])
})

test("an authorization server that names no PKCE methods can be used", async () => {
  const mocked = await mock(({ base, path }) => {
    const { code_challenge_methods_supported: _, ...rest } = metadata(base)
    return path === METADATA ? [200, rest] : null
  })

  expect(await call(machine(mocked).programs[0])).toBe(200)
})

test("a user never sees the page of a forgotten client, because another client is registered", async () => {
  const mocked = await mock(() => null)
  const { programs, someone } = machine(mocked)
  await call(programs[0])
  mocked.clients.clear()
  mocked.tokens.clear()

  expect(await call(programs[1])).toBe(200)
  expect([mocked.clients.size, someone.pages.count]).toEqual([1, 2])
})

test.each([400, 401, 404, 422])(
  "a login page that answers %i to requests without a browser does not cost a login its client",
  async (status) => {
    const shown: (string | null)[] = []
    const mocked = await mock(({ path, query }) => {
      if (path !== "/authorize") return null
      if (query.get("prompt") === "none") return [status, {}]
      shown.push(query.get("client_id"))
      return null
    })
    const { programs } = machine(mocked)
    await call(programs[0])
    const before = loginFolderFor({ url: mocked.url }).record()
    mocked.tokens.clear()

    expect(await call(programs[1])).toBe(200)
    expect(shown).toEqual(["client-1", "client-1"])
    expect(loginFolderFor({ url: mocked.url }).record()).toEqual(before)
  },
)

test("a firewall that answers for the login page once does not cost a login its client", async () => {
  const shown: (string | null)[] = []
  let isBlocked = false
  const mocked = await mock(({ path, query }) => {
    if (path !== "/authorize") return null
    if (isBlocked) {
      isBlocked = false
      return [400, {}]
    }
    if (query.get("prompt") !== "none") shown.push(query.get("client_id"))
    return null
  })
  const { programs } = machine(mocked)
  await call(programs[0])
  mocked.tokens.clear()
  isBlocked = true

  expect(await call(programs[1])).toBe(200)
  expect(shown).toEqual(["client-1", "client-1"])
})

test("a firewall that answers 401 for the token endpoint does not make the user log in twice", async () => {
  let isBlocked = false
  const mocked = await mock(({ form, path }) => {
    const isLogin = path === "/token" && form.get("grant_type") === "authorization_code"
    return isBlocked && isLogin ? [401, {}] : null
  })
  const { programs, someone } = machine(mocked)
  await call(programs[0])
  const before = loginFolderFor({ url: mocked.url }).record()
  mocked.tokens.clear()
  isBlocked = true

  await expect(call(programs[1])).rejects.toThrow("HTTP 401")
  expect([mocked.clients.size, someone.pages.count]).toEqual([1, 2])
  expect(loginFolderFor({ url: mocked.url }).record()).toEqual(before)
})

test("a login survives a proxy that answers 404 for the token endpoint, and no page is shown", async () => {
  const mocked = await mock(({ form, path }) =>
    path === "/token" && form.get("grant_type") === "refresh_token" ? [404, {}] : null,
  )
  const { programs, someone } = machine(mocked)
  await call(programs[0])
  mocked.tokens.clear()

  await expect(call(programs[1])).rejects.toMatchObject({ statusCause: "refused_unclear_http_404" })
  expect([mocked.clients.size, someone.pages.count]).toEqual([1, 1])
})

test("a login without a refresh token serves all programs until its token ends, and is asked for again", async () => {
  const mocked = await mock(() => null, {})
  const { programs, someone } = machine(mocked)

  expect([await call(programs[0]), await call(programs[1])]).toEqual([200, 200])
  expect(someone.pages.count).toBe(1)

  mocked.tokens.clear()
  expect([await call(programs[0]), await call(programs[1])]).toEqual([200, 200])
  expect(someone.pages.count).toBe(2)
})

import type { IncomingMessage } from "node:http"

import { beforeEach, expect, test, vi } from "vitest"

import type { HttpClient } from "../src/http-client.ts"
import { logIn } from "../src/log-in.ts"
import type { RemoteLoginOptions } from "../src/login-options.ts"
import { loginFolderFor, type RemoteLogin, remoteLogins } from "../src/login-folder.ts"
import { client, ownHome, type Person, person, remoteServer } from "./remote.ts"
import type { RemoteServer } from "./remote-server.ts"
import { mockedServer } from "../../../test/helpers/mocked-server.ts"
import { visit } from "../../../test/process/cli/person.ts"
import { serve } from "../../adapters/test/api.ts"
import { profileAskNotes } from "../../../src/session/profile/state/asked.ts"
import { readStoredLogin } from "../../../src/session/profile/state/cached-token.ts"
import { joinCluster } from "../../../src/session/process/join/join.ts"
import { directory, open } from "../../../test/session/profiles.ts"

beforeEach(ownHome)

interface Machine {
  /** Programs that start at the same time. */
  readonly clients: readonly HttpClient[]
  readonly someone: Person
}

function machine(url: string, options: Partial<RemoteLoginOptions> = {}, answer?: string): Machine {
  const all = { url, key: "file", ...options } as const
  const folder = loginFolderFor(all)
  const someone = person(folder, all, answer)
  return { someone, clients: Array.from({ length: 5 }, () => client(folder, url, someone)) }
}

async function call(http: HttpClient, name = "read"): Promise<number | undefined> {
  const begun = await send(http, "initialize", {})
  const session = String(begun.headers["mcp-session-id"])
  return (await send(http, "tools/call", { name }, session)).statusCode
}

async function send(
  http: HttpClient,
  method: string,
  params: object,
  session?: string,
): Promise<IncomingMessage> {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params })
  const signal = AbortSignal.timeout(60_000)
  const headers = session === undefined ? [] : [["mcp-session-id", session] as const]
  const answer = await http.send({ method: "POST", headers, body, signal })
  return answer.resume()
}

/** The token is rejected, and so are the refreshes that follow. */
function refuseRefresh(remote: RemoteServer, status: number, error: string, remaining = 2): void {
  remote.refuse(remote.calls.at(-1) ?? "")
  remote.as.knobs.turnAway = { status, error, remaining, retryAfter: null }
}

test("five programs that start at once show one login page, and share the login", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url)

  expect(await Promise.all(clients.map((one) => call(one)))).toEqual([200, 200, 200, 200, 200])

  expect(someone.pages.count).toBe(1)
  expect(new Set(remote.calls).size).toBe(1)
})

test("a token that the server rejects before its end costs one refresh for all programs, and no page", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url)
  await Promise.all(clients.map((one) => call(one)))

  remote.refuse(remote.calls[0] ?? "")
  expect(await Promise.all(clients.map((one) => call(one)))).toEqual([200, 200, 200, 200, 200])

  expect(remote.as.counters()).toMatchObject({ posts: 1, refreshes: 1, familiesRevoked: 0 })
  expect(someone.pages.count).toBe(1)
})

test("a server that rejects a new token too causes no further refresh, until it has accepted one", async () => {
  const remote = await remoteServer()
  const [http] = machine(remote.url).clients as [HttpClient]
  await call(http)

  remote.refusesAll = true
  expect([await call(http), await call(http)]).toEqual([401, 401])
  expect(remote.as.counters().refreshes).toBe(1)

  remote.refusesAll = false
  await call(http)
  remote.refuse(remote.calls.at(-1) ?? "")
  expect(await call(http)).toBe(200)
})

test(
  "a token that expires normally is refreshed once for all programs",
  { tags: "long" },
  async () => {
    const remote = await remoteServer()
    // A little more than the time that a token must still live to be used for a request.
    remote.as.knobs.accessTokenTtlSeconds = 12
    const { clients } = machine(remote.url)
    await call(clients[0] as HttpClient)
    remote.as.knobs.accessTokenTtlSeconds = 300

    await vi.waitFor(async () => {
      await Promise.all(clients.map((one) => call(one)))
      expect(new Set(remote.calls).size).toBeGreaterThan(1)
    })

    // A busy machine may have needed a second refresh.
    const refreshes = new Set(remote.calls).size - 1
    expect(remote.as.counters()).toMatchObject({ posts: refreshes, refreshes })
  },
)

test("a call that needs more rights asks for them once, and earlier scopes stay", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url)
  const [first, second] = clients as [HttpClient, HttpClient]
  await call(first)

  expect(await Promise.all([call(first, "write"), call(second, "write")])).toEqual([200, 200])
  expect(await call(second, "read")).toBe(200)

  expect(someone.pages.count).toBe(2)
  // The login with fewer scopes has ended.
  const headers = { authorization: `Bearer ${remote.calls[0]}` }
  await vi.waitFor(async () => expect((await fetch(remote.url, { headers })).status).toBe(401))
})

test("after a logout no open program goes on with the login, and its event stream ends", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url)
  const [first, second] = clients as [HttpClient, HttpClient]
  await Promise.all([call(first), call(second)])
  const folder = loginFolderFor({ url: remote.url })
  const events = await serve((_, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders()
  })
  const listen = (http: HttpClient): Promise<IncomingMessage> =>
    http.send({ method: "GET", headers: [], signal: AbortSignal.timeout(60_000) })
  const stream = await listen(client(folder, events, someone))
  const ended = new Promise((resolve) => stream.resume().once("close", resolve))

  // The server would still accept the token.
  folder.remove()

  await ended
  await expect(listen(first)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
  expect(someone.pages.count).toBe(1)
  expect(await Promise.all([call(first), call(second)])).toEqual([200, 200])
  expect(someone.pages.count).toBe(2)
  expect(new Set(remote.calls).size).toBe(2)
})

test("a user who declines is not asked again by the next call", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url, {}, "deny")
  const [first, second] = clients as [HttpClient, HttpClient]

  await expect(call(first)).rejects.toThrow("the login was declined at the server; run: log in")
  await expect(call(second)).rejects.toThrow("the login was not finished; run: log in")

  expect(someone.pages.count).toBe(1)
})

test("two accounts at one server are two logins", async () => {
  const remote = await remoteServer()
  const [own, work] = [machine(remote.url), machine(remote.url, { account: "work" })]

  await Promise.all([own, work].map(({ clients: [one] }) => call(one as HttpClient)))

  expect(new Set(remote.calls).size).toBe(2)
})

test("a login that the server ended is asked for again", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url)
  const [first, second] = clients as [HttpClient, HttpClient]
  await call(first)

  refuseRefresh(remote, 400, "invalid_grant")
  expect(await call(second)).toBe(200)

  expect(someone.pages.count).toBe(2)
})

test("a program that only knows the folder of an ended login can log in again there", async () => {
  const remote = await remoteServer()
  const { clients } = machine(remote.url, {
    account: "work",
    parameters: { prompt: "consent" },
    resource: remote.url,
  })
  await call(clients[0] as HttpClient)
  const [{ asked, folder }] = remoteLogins() as [RemoteLogin]
  refuseRefresh(remote, 400, "invalid_grant")

  const other = client(folder, remote.url, person(loginFolderFor(asked), { key: "file", ...asked }))
  expect(await call(other)).toBe(200)

  expect(remoteLogins()).toHaveLength(1)
})

test("a client that the server has forgotten is registered again", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url)
  const [first, second] = clients as [HttpClient, HttpClient]
  await call(first)

  refuseRefresh(remote, 401, "invalid_client")
  expect(await call(second)).toBe(200)

  expect(someone.pages.count).toBe(2)
})

test.each([
  ["has expired, and the server rejects it", -1, 2, 1],
  ["has expired, but the server still accepts it", -1, 0, 0],
  ["is valid", 3_600_000, 2, 0],
])(
  "a login is checked by a refresh only if its client's secret has expired: it %s",
  async (_, leftMs, rejections, pages) => {
    const remote = await remoteServer()
    const { clients } = machine(remote.url)
    await call(clients[0] as HttpClient)
    const options = { url: remote.url, key: "file" } as const
    const folder = loginFolderFor(options)
    folder.writeRecord({ ...folder.record()!, clientEndsAt: Date.now() + leftMs })
    remote.as.knobs.turnAway = {
      status: 401,
      error: "invalid_client",
      remaining: rejections,
      retryAfter: null,
    }
    const stop = new AbortController()
    const openBrowser = vi.fn<() => void>(() => stop.abort())

    await logIn(folder, { ...options, way: "browser", openBrowser }, () => {}, stop.signal).catch(
      () => {},
    )

    expect(openBrowser).toHaveBeenCalledTimes(pages)
  },
)

test("a login survives a token endpoint that rejects the client only once", async () => {
  const remote = await remoteServer()
  const { clients, someone } = machine(remote.url)
  const [first, second] = clients as [HttpClient, HttpClient]
  await call(first)

  refuseRefresh(remote, 401, "invalid_client", 1)
  expect(await call(second)).toBe(200)

  expect(someone.pages.count).toBe(1)
  expect(remote.as.counters()).toMatchObject({ refreshes: 1, familiesRevoked: 0 })
})

test(
  "a login that fails because the server is away does not count as declined",
  { tags: "long" },
  async () => {
    const remote = await remoteServer()
    const { clients } = machine(remote.url)
    await call(clients[0] as HttpClient)
    const options = { url: remote.url, key: "file", isClientRefused: true } as const
    const folder = loginFolderFor(options)
    remote.as.knobs.turnAway = { status: 503, remaining: Infinity, retryAfter: "600" }

    await logIn(folder, options, () => {}, AbortSignal.timeout(60_000)).catch(() => {})

    expect(folder.progress()).toMatchObject({ end: "failed" })
  },
)

test("a login that has started tells other programs its page", async () => {
  const options = { url: (await remoteServer()).url, key: "file", way: "browser" } as const
  const folder = loginFolderFor(options)
  const stop = new AbortController()
  const seen: (string | undefined)[] = []

  const login = logIn(
    folder,
    { ...options, openBrowser: () => {} },
    (step) => {
      if (step.type !== "page") return
      seen.push(step.url, folder.progress()?.page)
      stop.abort()
    },
    stop.signal,
  )
  await login.catch(() => {})

  expect(seen).toEqual([expect.stringMatching(/^http:/), seen[0]])
})

test("a machine that shares a login keeps it when the other one needs another client", async () => {
  const remote = await remoteServer()
  const options = { url: remote.url, key: "file" } as const
  const folder = loginFolderFor(options)
  const someone = person(folder, options)
  const http = client(folder, remote.url, someone)
  await call(http)
  const desk = await open({ profile: folder.profile(folder.record()?.profile ?? "") })
  const { ticket } = await desk.invite()
  const profile = directory()
  await joinCluster({ profile, ticket, key: "file" })
  const other = await open({ profile })
  await other.getToken()
  await desk.close()

  expect(await call(http, "write")).toBe(200)

  await vi.waitFor(() => expect(other.status().members).toHaveLength(1))
  expect(await other.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  expect(someone.pages.count).toBe(2)
})

test("a machine whose `mcp join` was killed needs no login page, because its programs use the joined login", async () => {
  const remote = await remoteServer()
  const desk = machine(remote.url)
  await call(desk.clients[0] as HttpClient)
  const folder = loginFolderFor({ url: remote.url })
  const session = await open({ profile: folder.profile(folder.record()?.profile ?? "") })
  const { ticket } = await session.invite()
  const other = loginFolderFor({ url: remote.url, account: "other" })
  await joinCluster({ profile: other.profile("1"), ticket, key: "file" })

  const { clients, someone } = machine(remote.url, { account: "other" })

  expect(await call(clients[0] as HttpClient)).toBe(200)
  expect([someone.pages.count, other.record()?.profile]).toEqual([0, "1"])
  expect(session.status().members).toHaveLength(2)

  // After a pause, the bridge asks the other device before it sends the stored token.
  await expect.poll(async () => (await readStoredLogin(other.profile("1"))).token).not.toBeNull()
  const notes = profileAskNotes(other.profile("1"))
  notes.save("done", { wallMs: 0, uptimeMs: 0 })
  expect(await call(clients[1] as HttpClient)).toBe(200)
  expect(notes.last()?.leftMs).toBeGreaterThan(0)
})

test("an authorization server that the remote server names later gets no tokens of the login", async () => {
  const other = await mockedServer(undefined, () => ({
    code_challenge_methods_supported: ["plain"],
  }))
  const remote = await remoteServer()
  const { clients } = machine(remote.url)
  const [first, second] = clients as [HttpClient, HttpClient]
  await call(first)

  remote.issuer = other.issuer
  remote.refuse(remote.calls[0] ?? "")
  expect(await call(second)).toBe(200)
  refuseRefresh(remote, 400, "invalid_grant")
  await expect(call(second)).rejects.toThrow("does not support PKCE")

  expect(other.asked).toEqual([])
})

test("a login page whose address is not a web page is not opened", async () => {
  const remote = await remoteServer()
  const metadata = { code_challenge_methods_supported: ["S256"] }
  const other = await mockedServer(
    () => [201, { client_id: "x" }],
    (issuer) => ({
      ...metadata,
      registration_endpoint: `${issuer}/register`,
      authorization_endpoint: "file:///etc/passwd",
    }),
  )
  remote.issuer = other.issuer
  const { clients, someone } = machine(remote.url)

  await expect(call(clients[0] as HttpClient)).rejects.toThrow("insecure authorization endpoint")

  expect(someone.pages.count).toBe(0)
})

test("if a remote server can't be reached, the error says so", async () => {
  const remote = await remoteServer()
  const options = { url: remote.url, key: "file" } as const
  await remote.close()

  const login = logIn(loginFolderFor(options), options, () => {}, AbortSignal.timeout(60_000))

  await expect(login).rejects.toMatchObject({
    code: "DISCOVERY_FAILED",
    message: expect.stringContaining("ECONNREFUSED"),
  })
})

test("a remote server of 2025-03-26 without metadata has its endpoints at its own address", async () => {
  const asked: string[] = []
  const tokens = {
    access_token: "at-1",
    refresh_token: "rt-1",
    expires_in: 300,
    token_type: "Bearer",
  }
  const base = await serve((request, response, body) => {
    const { pathname, searchParams } = new URL(request.url ?? "", base)
    const json = (status: number, said: object): void =>
      void response
        .writeHead(status, { "content-type": "application/json" })
        .end(JSON.stringify(said))
    asked.push(pathname)
    if (pathname === "/register") return json(201, { ...JSON.parse(body), client_id: "c" })
    if (pathname === "/token") return json(200, tokens)
    if (pathname === "/authorize") {
      const back = new URL(searchParams.get("redirect_uri") ?? "")
      back.search = new URLSearchParams({
        code: "x",
        state: searchParams.get("state") ?? "",
      }).toString()
      return void response.writeHead(302, { location: back.href }).end()
    }
    if (pathname !== "/mcp") return json(404, {})
    return json(request.headers.authorization === "Bearer at-1" ? 200 : 401, {})
  })
  const { clients } = machine(`${base}mcp`)

  expect(await call(clients[0] as HttpClient)).toBe(200)
  expect(asked).toEqual(expect.arrayContaining(["/register", "/authorize", "/token"]))
})

test.for([
  ["oauth-protected-resource", 503],
  ["oauth-protected-resource", 429],
  ["oauth-authorization-server", 500],
] as const)("if %s gets a %i, the login guesses no endpoint", async ([document, status]) => {
  const asked: string[] = []
  const base = await serve(({ url = "" }, response) => {
    asked.push(url)
    response.writeHead(url === "/mcp" ? 401 : url.includes(document) ? status : 404).end()
  })
  const options = { url: `${base}mcp`, key: "file" } as const

  await expect(
    logIn(loginFolderFor(options), options, () => {}, AbortSignal.timeout(60_000)),
  ).rejects.toMatchObject({
    code: "DISCOVERY_FAILED",
    kind: "retryable",
    message: expect.stringContaining(`not available at the moment (http_${status})`),
  })
  expect(asked).not.toContain("/register")
})

test.for([
  ["a 5xx", { status: 503, error: "server_error" }, 0],
  ["an unclear rejection", { status: 400, error: "access_denied" }, 0],
  [
    "a revoked grant, whose access token is still valid",
    { status: 400, error: "invalid_grant" },
    3_600,
  ],
] as const)(
  "after %s, a login that the user asks for opens a page, and a bridge's doesn't",
  { tags: "long" },
  async ([, refusal, expires_in]) => {
    const remote = await remoteServer()
    const openBrowser = vi.fn<(url: string) => void>((url) => void visit(url))
    const options = { url: remote.url, key: "file", way: "browser", openBrowser } as const
    const folder = loginFolderFor(options)
    const login = (more: Partial<RemoteLoginOptions>): Promise<unknown> =>
      logIn(folder, { ...options, ...more }, () => {}, AbortSignal.timeout(120_000))
    await login({ isRequested: true })
    const session = await open({ profile: folder.profile(folder.record()?.profile ?? "") })
    remote.as.knobs.turnAway = { ...refusal, remaining: 1_000, retryAfter: null }
    await session.login({ ...(await remote.as.mint()), expires_in })
    await expect(session.getToken({ mode: "force", failFast: true })).rejects.toBeDefined()

    await login({}).catch(() => {})
    expect(openBrowser).toHaveBeenCalledTimes(1)

    expect(await login({ isRequested: true })).toBe("done")
    expect(openBrowser).toHaveBeenCalledTimes(2)
  },
)

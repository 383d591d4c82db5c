// An application logs a user in, at a real authorization server.

import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import type {
  LoginOptions,
  LoginStep,
  ProviderOptions,
  QuorateError,
  Session,
  SessionEvent,
  Token,
} from "../../src/index.ts"
import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { serve } from "../../packages/adapters/test/api.ts"
import { mockedServer, TOKENS } from "../helpers/mocked-server.ts"
import { type Fields, type Page, visit } from "../process/cli/person.ts"
import { freePort } from "../../cluster/free-port.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

async function app(
  as: AuthorizationServer,
  profile = directory(),
  provider: Partial<ProviderOptions> = {},
): Promise<Session> {
  return open({ profile, provider: { issuer: as.issuer, clientId: as.clientId, ...provider } })
}

/** A proxy between the application and the token endpoint. It can lose requests and answers. */
async function between(
  as: AuthorizationServer,
  handle: (pass: (how?: { silently: boolean }) => Promise<void>, cut: () => void) => unknown,
): Promise<{ url: string; issued: readonly string[] }> {
  const issued: string[] = []
  const url = await serve((request, response, body) => {
    const pass = async ({ silently = false } = {}): Promise<void> => {
      const type = { "content-type": "application/x-www-form-urlencoded" }
      const answer = await fetch(as.tokenEndpoint, { method: "POST", headers: type, body })
      const tokens = (await answer.json()) as { refresh_token?: string }
      if (tokens.refresh_token !== undefined) issued.push(tokens.refresh_token)
      if (silently) return
      response.writeHead(answer.status, { "content-type": "application/json" })
      response.end(JSON.stringify(tokens))
    }
    return handle(pass, () => request.socket.destroy())
  })
  return { url, issued }
}

/** Starts a login. Returns the address of the login page, and the login itself. */
async function begun(
  session: Session,
  options: LoginOptions = {},
): Promise<{ url: string; login: Promise<Token> }> {
  const opens = vi.fn<(url: string) => void>()
  const login = session.login({ way: "browser", openBrowser: opens, ...options })
  login.catch(() => {})
  await vi.waitFor(() => expect(opens).toHaveBeenCalled())
  return { url: opens.mock.calls[0]?.[0] ?? "", login }
}

/** Starts a login, and its user logs in or does what `fields` say. */
async function logsIn(
  session: Session,
  options: LoginOptions = {},
  fields: Fields = {},
): Promise<{ page: Page; login: Promise<Token> }> {
  const { login, url } = await begun(session, options)
  return { page: await visit(url, fields), login }
}

test("an application logs a user in with the browser, and the login can be refreshed", async () => {
  const as = await server()
  const session = await app(as)
  const steps: string[] = []

  const { login, page } = await logsIn(session, { progress: ({ type }) => steps.push(type) })

  expect(await login).toMatchObject({ epoch: 1, generation: 1 })
  expect(page.text).toContain("<h1>You are logged in</h1>")
  expect(page.headers.get("cache-control")).toBe("no-store")
  expect(steps).toEqual(["page", "answered"])
  expect(await session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  // The application stops listening after one response.
  await expect(fetch(page.url)).rejects.toThrow("fetch failed")
})

test("an application can provide the last page of a browser login", async () => {
  const { login, page } = await logsIn(await app(await server()), {
    page: (end) => `<p>my page: ${end}`,
  })

  await login
  expect(page.text).toBe("<p>my page: done")
})

test("a login that the user declines fails with DECLINED, and the browser says so", async () => {
  const { login, page } = await logsIn(await app(await server()), {}, { answer: "deny" })

  await expect(login).rejects.toMatchObject({ code: "DECLINED", kind: "refused" })
  expect(page.text).toContain("The login was declined")
})

test("a redirect URI with a port is used exactly as registered, and an error names a port that is in use", async () => {
  const session = await app(await server())
  const other = createServer().listen(0, "127.0.0.1")
  await vi.waitFor(() => expect(other.listening).toBe(true))
  const redirectUri = `http://127.0.0.1:${(other.address() as AddressInfo).port}/callback`
  const taken = session.login({ way: "browser", redirectUri })

  await expect(taken).rejects.toMatchObject({
    code: "CANNOT_LISTEN",
    message: expect.stringContaining("EADDRINUSE"),
  })
  await new Promise((resolve) => other.close(resolve))
  const { login, url } = await begun(session, { redirectUri })
  expect(new URL(url).searchParams.get("redirect_uri")).toBe(redirectUri)
  await visit(url)
  expect(await login).toMatchObject({ epoch: 1 })
})

test("a user who has closed the login page can start again, even with a registered port", async () => {
  const session = await app(await server())
  const redirectUri = `http://127.0.0.1:${await freePort()}/callback`
  const closed = await begun(session, { redirectUri })

  const { login, page } = await logsIn(session, { redirectUri })

  expect(await login).toMatchObject({ epoch: 1 })
  expect(page.text).toContain("<h1>You are logged in</h1>")
  expect(await closed.login).toMatchObject({ epoch: 1 })
  expect((await visit(closed.url)).text).toContain("You are logged in already")
})

test("a redirect to the application's own scheme is accepted once, and other links are rejected", async () => {
  const as = await server()
  const session = await app(as)
  const redirectUri = "com.example.app:/callback"
  const { login, url } = await begun(session, { redirectUri })
  const state = new URL(url).searchParams.get("state") ?? ""
  const others = ["", "not a URL", `${redirectUri}?state=x`, `com.example.app:/x?state=${state}`]

  expect(others.map((one) => session.takeRedirect(one))).toEqual([false, false, false, false])
  const answer = `${redirectUri}?error=access_denied&state=${state}&iss=${as.issuer}`
  expect([session.takeRedirect(answer), session.takeRedirect(answer)]).toEqual([true, false])
  await expect(login).rejects.toMatchObject({ code: "DECLINED" })
})

test("a login that the application cancels ends at once with the given reason, and closes its port", async () => {
  const ends = new AbortController()
  const { login, url } = await begun(await app(await server()), { signal: ends.signal })

  ends.abort(new Error("the window was closed"))

  await expect(login).rejects.toThrow("the window was closed")
  await expect(fetch(new URL(url).searchParams.get("redirect_uri") ?? "")).rejects.toThrow("fetch")
})

test("closing a session ends its pending login at once", async () => {
  const session = await app(await server())
  const { login, url } = await begun(session)

  await session.close()

  await expect(login).rejects.toMatchObject({ code: "CLOSED" })
  await expect(fetch(new URL(url).searchParams.get("redirect_uri") ?? "")).rejects.toThrow("fetch")
})

test.for([
  ["browser", undefined, "may also need a scope"],
  ["device", undefined, "may need a scope"],
  ["device", "notes", 'the scope "notes"'],
] as const)(
  "a %s login with the scope %s that nobody finishes fails with TIMEOUT, and names the scope",
  async ([way, scope, hint]) => {
    const code = { device_code: "d", user_code: "u", verification_uri: "https://a.example/" }
    const url = await serve((_, response) => response.end(JSON.stringify(code)))
    const endpoints = { authorizationEndpoint: url, deviceEndpoint: url, tokenEndpoint: url }
    const session = await open({
      profile: directory(),
      provider: { ...endpoints, clientId: "app" },
    })

    // The time is up as soon as the user has been asked.
    const late = new AbortController()
    const timeout = vi.spyOn(AbortSignal, "timeout").mockImplementation(() => late.signal)
    onTestFinished(() => timeout.mockRestore())

    const login = session.login({ way, scope, openBrowser() {}, progress: () => late.abort() })

    await expect(login).rejects.toMatchObject({
      code: "TIMEOUT",
      kind: "retryable",
      hint: expect.stringContaining(hint),
    })
  },
)

test("if another program finishes its login first, both get its token, and the browser says so", async () => {
  const as = await server()
  const profile = directory()
  const [one, other] = [await app(as, profile), await app(as, profile)]
  const { login, url } = await begun(one)

  const answer = await as.mint()
  await other.login(answer)

  expect((await login).accessToken).toBe(answer.access_token)
  expect((await visit(url)).text).toContain("You are logged in already")
  expect(await one.getToken()).toMatchObject({ epoch: 1 })
})

test("two logins that are answered at the same moment become one, and the server issues tokens only once", async () => {
  const as = await server()
  const tokenEndpoint = await between(as, (pass) => pass())
  const session = await app(as, directory(), { tokenEndpoint: tokenEndpoint.url })
  const both = [await begun(session), await begun(session)]

  const pages = await Promise.all(both.map(({ url }) => visit(url)))

  const [one, other] = await Promise.all(both.map(({ login }) => login))
  expect(other?.accessToken).toBe(one?.accessToken)
  expect(tokenEndpoint.issued).toHaveLength(1)
  expect(pages.map(({ text }) => /You are logged in(?: already)?/.exec(text)?.[0])).toEqual(
    expect.arrayContaining(["You are logged in", "You are logged in already"]),
  )
})

test("a login continues after a failed connection if the server has not issued its tokens yet", async () => {
  const as = await server()
  let failures = 1
  const { issued, url } = await between(as, (pass, cut) => (failures-- > 0 ? cut() : pass()))

  const { login } = await logsIn(await app(as, directory(), { tokenEndpoint: url }))

  expect(await login).toMatchObject({ epoch: 1 })
  expect(issued).toHaveLength(1)
})

test("if the tokens of a login are lost on the way, the login can be repeated, and the lost tokens are no longer valid", async () => {
  const as = await server()
  let failures = 1
  const { issued, url } = await between(as, async (pass, cut) => {
    if (failures-- <= 0) return pass()
    await pass({ silently: true })
    cut()
  })

  const { login, page } = await logsIn(await app(as, directory(), { tokenEndpoint: url }))

  await expect(login).rejects.toMatchObject({ code: "LOGIN_FAILED", kind: "retryable" })
  expect(page.text).toContain("The login did not work")
  expect(issued.map((token) => as.isAlive(token))).toEqual([false])
})

test("a login fails with NO_BROWSER if the browser does not open and nothing shows the address", async () => {
  const session = await app(await server())
  const openBrowser = (): Promise<void> => Promise.reject(new Error("no program for https:"))

  await expect(session.login({ way: "browser", openBrowser })).rejects.toMatchObject({
    code: "NO_BROWSER",
    hint: expect.stringContaining("`progress`"),
  })
  const steps: LoginStep[] = []
  const login = session.login({ way: "browser", openBrowser, progress: (step) => steps.push(step) })
  await vi.waitFor(() => expect(steps).toHaveLength(1))
  await visit(steps[0]?.type === "page" ? steps[0].url : "")
  expect(await login).toMatchObject({ epoch: 1 })
})

test("a login succeeds even if the application's own last page fails", async () => {
  const warned = vi.spyOn(process, "emitWarning").mockReturnValue()
  const session = await app(await server())

  const { login, page } = await logsIn(session, {
    page() {
      throw new Error("no template")
    },
  })

  expect(await login).toMatchObject({ epoch: 1 })
  expect(page.text).toContain("You are logged in")
  expect(warned).toHaveBeenCalledWith(expect.objectContaining({ message: "no template" }))
  expect(await session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
})

test("the status says when the login ends, if the server does", async () => {
  const as = await server()
  const session = await app(as)
  const events: SessionEvent[] = []
  session.subscribe((event) => events.push(event))
  const issuedAt = Date.now()

  const tokens = { ...(await as.mint()), refresh_token_expires_in: 172_800 }
  await session.login(tokens, issuedAt)

  const { loginEndsAt = 0 } = session.status()
  expect(Math.abs(loginEndsAt - issuedAt - 172_800_000)).toBeLessThan(5_000)
  expect(events).toContainEqual({
    type: "status",
    status: expect.objectContaining({ loginEndsAt: expect.any(Number) }),
  })
  await session.getToken({ mode: "force" })
  // The server's response to this refresh did not say when the login ends.
  expect(session.status()).not.toHaveProperty("loginEndsAt")
})

test("with ifNeeded, login opens no page if there is a login already", async () => {
  const { session } = await loggedIn(await server())
  const openBrowser = vi.fn<(url: string) => void>()

  expect(await session.login({ ifNeeded: true, openBrowser })).toMatchObject({ epoch: 1 })
  expect(openBrowser).not.toHaveBeenCalled()
})

test("with ifNeeded, login opens a page if the server has ended the login, even if the old token is still valid", async () => {
  const as = await server()
  const { profile, refreshToken, session } = await loggedIn(as)
  as.revokeFamily(refreshToken)
  const old = await session.getToken()
  await expect(session.getToken({ mode: "force" })).rejects.toThrow("a login is needed")
  expect(await session.getToken()).toMatchObject({ accessToken: old.accessToken })
  await session.close()

  // Stands for the next start of the program.
  const next = await open({ profile })
  const { login } = await logsIn(next, { ifNeeded: true })

  expect(await login).toMatchObject({ epoch: 2 })
})

test("a logout with revoke ends the login at the server", async () => {
  const as = await server()
  const { refreshToken, session } = await loggedIn(as)

  expect(await session.logout({ revoke: true })).toEqual({ revoked: true })

  expect(as.isAlive(refreshToken)).toBe(false)
  await expect(session.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
})

test.each([
  [{ redirectUri: "http://example.com/callback" }, /redirectUri: http: is only for 127.0.0.1/],
  [{ redirectUri: "callback" }, /redirectUri: must be a URL/],
  [{ parameters: { state: "mine" } }, /parameters: state is set by the login/],
])("a login with the option %j is rejected before a page opens", async (options, message) => {
  const session = await app(await server())
  onTestFinished(() => session.close())

  await expect(session.login(options)).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
    message: expect.stringMatching(message),
  })
})

test.for([undefined, () => {}])(
  "without a display and a device flow, a login fails with NO_BROWSER (progress: %s)",
  async (progress) => {
    vi.stubEnv("BROWSER", undefined).stubEnv("SSH_TTY", "/dev/pts/0")
    const { clientId, issuer } = await mockedServer(undefined, () => ({
      device_authorization_endpoint: undefined,
    }))
    const session = await open({ profile: directory(), provider: { clientId, issuer } })

    await expect(session.login({ progress })).rejects.toMatchObject({
      code: "NO_BROWSER",
      message: expect.stringContaining("no device login"),
      hint: expect.stringContaining("`login(tokens)`"),
    })
  },
)

test.for([
  [{ error: "invalid_grant" }, true],
  [{ error: "unauthorized_client", error_description: "token was already used" }, false],
  [{ error: "refresh_token_reused" }, false],
] as const)(
  "after %j at the first refresh, the hint names the grant type: %s",
  async ([refusal, namesGrantType]) => {
    const { clientId, issuer } = await mockedServer(({ form }) =>
      form.has("refresh_token") ? [400, refusal] : [200, TOKENS],
    )
    const session = await open({ profile: directory(), provider: { clientId, issuer } })
    const { login, url } = await begun(session)
    const asked = new URL(url).searchParams
    await fetch(`${asked.get("redirect_uri")}?code=1&state=${asked.get("state")}`)
    const rejected = (await login).accessToken

    const error = await session.getToken({ rejected }).catch((thrown: unknown) => thrown)

    expect(error).toMatchObject({ code: "LOGIN_REQUIRED" })
    expect((error as QuorateError).hint?.includes("grant type")).toBe(namesGrantType)
  },
)

test("a refresh carries the `redirect_uri` of its parameters, and the code's exchange its own", async () => {
  const as = await mockedServer()
  const provider = { clientId: as.clientId, issuer: as.issuer }
  const session = await open({ profile: directory(), provider })
  const refreshParameters = { redirect_uri: "https://app.example/back" }
  const { login, url } = await begun(session, { refreshParameters })
  const asked = new URL(url).searchParams
  await fetch(`${asked.get("redirect_uri")}?code=1&state=${asked.get("state")}`)

  await session.getToken({ rejected: (await login).accessToken })

  expect(as.tokenRequests().map((form) => form.getAll("redirect_uri"))).toEqual([
    [asked.get("redirect_uri")],
    ["https://app.example/back"],
  ])
})

test.for([
  ["as it is", (address: string) => address],
  ["in quotes", (address: string) => ` '${address}'\n`],
  ["without its scheme", (address: string) => address.slice("http://".length)],
  ["with a line break", (address: string) => `"${address.slice(0, 40)}\n  ${address.slice(40)}"`],
] as const)("a loopback redirect can be passed to `takeRedirect` %s", async ([, pasted]) => {
  const as = await mockedServer()
  const provider = { clientId: as.clientId, issuer: as.issuer }
  const session = await open({ profile: directory(), provider })
  const { login, url } = await begun(session, { redirectUri: "http://localhost/callback" })
  const { redirect_uri: uri, state } = Object.fromEntries(new URL(url).searchParams)
  const address = `${uri}?code=c&state=${state}`
  const wrong = [
    "c",
    `${uri}?code=c`,
    `${uri}?code=c&state=x`,
    `${as.issuer}?code=c&state=${state}`,
  ]

  expect(wrong.filter((one) => session.takeRedirect(one))).toEqual([])
  expect([pasted(address), address].map((one) => session.takeRedirect(one))).toEqual([true, false])

  expect(await login).toMatchObject({ epoch: 1 })
  expect(as.tokenRequests().map((form) => [form.get("code"), form.has("code_verifier")])).toEqual([
    ["c", true],
  ])
})

import {
  Client as NewClient,
  StreamableHTTPClientTransport as NewTransport,
} from "@modelcontextprotocol/client"
import type { OAuthClientProvider } from "@modelcontextprotocol/sdk/client/auth.js"
import { Client } from "@modelcontextprotocol/sdk/client/index.js"
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js"
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js"
import { StreamableHTTPServerTransport } from "@modelcontextprotocol/sdk/server/streamableHttp.js"
import { expect, test, vi } from "vitest"

import { authProvider } from "../src/mcp-client.ts"
import { transportAuth } from "../src/mcp-sdk.ts"
import { cloneEachResponse } from "../../../test/helpers/cloning-fetch.ts"
import { mockedServer } from "../../../test/helpers/mocked-server.ts"
import {
  REFRESHES_WITH_PAUSE,
  rejectingEndpoint,
} from "../../../test/helpers/rejecting-endpoint.ts"
import { directory, loggedIn, open, server } from "../../../test/session/profiles.ts"
import { visit } from "../../../test/process/cli/person.ts"
import { api, type Api, type ApiOptions } from "./api.ts"

const ME = { name: "test", version: "1" }

/** A real MCP server with one tool. The API's guard protects it. */
function mcpServer(options: ApiOptions = {}): Promise<Api> {
  return api({
    ...options,
    answer: async (request, response, body) => {
      const mcp = new McpServer(ME)
      mcp.registerTool("greet", {}, () => ({ content: [{ type: "text", text: "hello" }] }))
      const transport = new StreamableHTTPServerTransport({ enableJsonResponse: true })
      await mcp.connect(transport)
      await transport.handleRequest(request, response, body === "" ? undefined : JSON.parse(body))
    },
  })
}

/** The application's own part of a login, and a record of what happened to it. */
class OwnProvider implements OAuthClientProvider {
  readonly redirectUrl: string
  readonly clientMetadata: OAuthClientProvider["clientMetadata"]
  readonly opened: URL[] = []
  #verifier = ""

  constructor(redirectUrl: string) {
    this.redirectUrl = redirectUrl
    const scope = "openid offline_access"
    this.clientMetadata = { redirect_uris: [redirectUrl], scope }
  }

  clientInformation(): { client_id: string } {
    return { client_id: "quorate-public" }
  }
  tokens(): undefined {
    throw new Error("the session has the tokens")
  }
  saveTokens(): void {
    throw new Error("the session has the tokens")
  }
  redirectToAuthorization(url: URL): void {
    this.opened.push(url)
  }
  saveCodeVerifier(verifier: string): void {
    this.#verifier = verifier
  }
  codeVerifier(): string {
    return this.#verifier
  }
  /** Most test servers don't support resources (RFC 8707). */
  async validateResourceURL(): Promise<URL | undefined> {
    return this.resource
  }
  resource: URL | undefined
}

test("the MCP adapter (SDK 1) refreshes once for five rejected calls, and never shows the SDK the refresh token", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await mcpServer()
  const own = new OwnProvider(target.url)
  const auth = transportAuth(session, own)
  const client = new Client(ME)
  await client.connect(new StreamableHTTPClientTransport(new URL(target.url), auth))
  target.refuse((await session.getToken()).accessToken)

  const answers = await Promise.all(
    Array.from({ length: 5 }, () => client.callTool({ name: "greet" })),
  )
  await client.close()

  expect(answers.map(({ content }) => content)).toEqual(
    Array.from({ length: 5 }, () => [{ type: "text", text: "hello" }]),
  )
  expect(as.counters().posts).toBe(1)
  expect(own.opened).toEqual([])
  expect(Object.keys((await auth.authProvider.tokens()) ?? {})).toEqual([
    "access_token",
    "token_type",
    "expires_in",
    "scope",
  ])
})

test("the MCP adapter (SDK 1) repeats a request although a wrapper has cloned its 401", async () => {
  const { session } = await loggedIn(await server())
  const statuses = [401, 200]
  const target = await api({
    answer: (_, response) => response.writeHead(statuses.shift() ?? 500).end("unread"),
  })
  const auth = transportAuth(session, new OwnProvider(target.url))
  const headers = { authorization: `Bearer ${(await auth.authProvider.tokens())?.access_token}` }
  cloneEachResponse()

  expect((await auth.fetch(target.url, { headers })).status).toBe(200)
})

test("the MCP adapter (SDK 1) makes a third attempt if the second token came from another member", async () => {
  const { session } = await loggedIn(await server())
  const target = await api()
  const getToken = session.getToken.bind(session)
  vi.spyOn(session, "getToken").mockImplementation(async (options) => {
    const token = await getToken(options)
    if (token.generation < 3) target.refuse(token.accessToken)
    return { ...token, source: "adopted" }
  })
  const auth = transportAuth(session, new OwnProvider(target.url))
  const headers = { authorization: `Bearer ${(await auth.authProvider.tokens())?.access_token}` }

  expect((await auth.fetch(target.url, { headers })).status).toBe(200)
  expect(new Set(target.seen.map(({ authorization }) => authorization)).size).toBe(3)
})

test("the MCP adapter (SDK 1) causes no refresh at the next 401 of an endpoint that rejects a new token too", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const { answer, play } = rejectingEndpoint()
  const { url } = await api({ answer })
  const auth = transportAuth(session, new OwnProvider(url))
  const send = async (path: string): Promise<Response> => {
    const authorization = `Bearer ${(await auth.authProvider.tokens())?.access_token}`
    return auth.fetch(url + path, { headers: { authorization } })
  }

  expect(await play(send, () => as.counters().posts)).toEqual(REFRESHES_WITH_PAUSE)
})

test("the MCP adapter (SDK 1) shows no token to a server that rejects the application's own credentials", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const foreign = await api({ answer: (_, response) => response.writeHead(401).end() })
  const auth = transportAuth(session, new OwnProvider(foreign.url))
  await auth.authProvider.tokens()

  // The SDK adds the headers of `requestInit` to all its requests, even to servers that only an MCP
  // server has named.
  const headers = { authorization: "Bearer its-own" }
  expect((await auth.fetch(foreign.url, { headers })).status).toBe(401)

  expect(foreign.seen).toMatchObject([{ authorization: "Bearer its-own" }])
  expect(as.counters().posts).toBe(0)
})

test("the MCP adapter (SDK 1) starts a login if there is none, and the session keeps its tokens", async () => {
  const as = await server()
  const session = await open({
    profile: directory(),
    provider: { issuer: as.issuer, clientId: "quorate-public" },
  })
  const metadata: Record<string, unknown> = {}
  const target = await mcpServer({
    open: { "/.well-known/oauth-protected-resource": metadata },
  })
  Object.assign(metadata, { resource: target.url, authorization_servers: [as.issuer] })
  const own = new OwnProvider(`${target.url}callback`)
  const auth = transportAuth(session, own)
  const first = new StreamableHTTPClientTransport(new URL(target.url), auth)

  await expect(new Client(ME).connect(first)).rejects.toThrow("Unauthorized")
  const { url } = await visit(String(own.opened[0]))
  await first.finishAuth(new URL(url).searchParams.get("code") ?? "")
  const client = new Client(ME)
  await client.connect(new StreamableHTTPClientTransport(new URL(target.url), auth))
  await client.close()

  expect(await session.getToken({ mode: "force" })).toMatchObject({ epoch: 1, generation: 2 })
  expect(own.opened).toHaveLength(1)
})

test("the MCP adapter (SDK 2) refreshes once for five rejected calls", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await mcpServer()
  const client = new NewClient(ME)
  const options = { authProvider: authProvider(session) }
  await client.connect(new NewTransport(new URL(target.url), options))
  target.refuse((await session.getToken()).accessToken)

  const answers = await Promise.all(
    Array.from({ length: 5 }, () => client.callTool({ name: "greet" })),
  )
  await client.close()

  expect(answers).toHaveLength(5)
  expect(as.counters().posts).toBe(1)
})

test("SDK 2: a token that is rejected right after a refresh is replaced too", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await mcpServer()
  const client = new NewClient(ME)
  const options = { authProvider: authProvider(session) }
  await client.connect(new NewTransport(new URL(target.url), options))

  for (let refusals = 1; refusals <= 3; refusals += 1) {
    target.refuse((await session.getToken()).accessToken)
    await Promise.all(Array.from({ length: 3 }, () => client.callTool({ name: "greet" })))
    expect(as.counters().posts).toBe(refusals)
  }
  await client.close()
})

test("the MCP adapter (SDK 1) names the API of the SDK's login in each refresh", async () => {
  const mocked = await mockedServer(undefined, (issuer) => ({
    response_types_supported: ["code"],
    code_challenge_methods_supported: ["S256"],
    issuer,
  }))
  const session = await open({
    profile: directory(),
    provider: { issuer: mocked.issuer, clientId: "app" },
  })
  const about: Record<string, unknown> = {}
  const target = await mcpServer({ open: { "/.well-known/oauth-protected-resource": about } })
  Object.assign(about, { resource: target.url, authorization_servers: [mocked.issuer] })
  const own = new OwnProvider(`${target.url}callback`)
  own.resource = new URL(target.url)
  const auth = transportAuth(session, own)
  const transport = new StreamableHTTPClientTransport(new URL(target.url), auth)

  await expect(new Client(ME).connect(transport)).rejects.toThrow("Unauthorized")
  await transport.finishAuth("code")
  await session.getToken({ mode: "force" })

  expect(
    mocked.tokenRequests().map((form) => [form.get("grant_type"), form.get("resource")]),
  ).toEqual([
    ["authorization_code", target.url],
    ["refresh_token", target.url],
  ])
})

// A request never changes its account.
// @module-tag long

import {
  Client as McpClient,
  StreamableHTTPClientTransport as McpTransport,
} from "@modelcontextprotocol/client"
import type { OAuthClientProvider } from "@modelcontextprotocol/sdk/client/auth.js"
import axios from "axios"
import { describe, expect, onTestFinished, test } from "vitest"

import { attachSession } from "../../packages/adapters/src/axios.ts"
import { fetchFor } from "../../packages/adapters/src/fetch.ts"
import { SessionAuthClient } from "../../packages/adapters/src/google.ts"
import { authProvider } from "../../packages/adapters/src/mcp-client.ts"
import { transportAuth } from "../../packages/adapters/src/mcp-sdk.ts"
import { api } from "../../packages/adapters/test/api.ts"
import { openSession as openTab } from "../../packages/browser/src/session.ts"
import { parseUpstream } from "../../packages/gateway/src/proxy.ts"
import { inFrontOf } from "../../packages/gateway/test/gateways.ts"
import { HttpClient } from "../../packages/mcp/src/http-client.ts"
import { describeError, openSession, type Session, type Token } from "../../src/index.ts"
import { logInAs, rejectingOnce, statusesOf, tokensOf } from "../helpers/changing-account.ts"
import { cutOff, twoDevices } from "./features/standby/devices.ts"
import { directory, open, server } from "./profiles.ts"

const POST = { method: "POST", body: "1 hour" }

async function device(hasSubject: boolean, origins?: readonly string[]) {
  const as = await server()
  const another = () =>
    open({
      profile: directory(),
      provider: { issuer: as.issuer, clientId: as.clientId },
      cluster: { listen: ["127.0.0.1:0"] },
      origins,
    })
  const session = await another()
  const token = await logInAs(as, session, "ada", hasSubject)
  return {
    as,
    session,
    token,
    logIn: (name: string) => logInAs(as, session, name, hasSubject),
    /** The other cluster's login has the same epoch, and a higher generation. */
    joinBob: async () => {
      const other = await another()
      await logInAs(as, other, "bob", hasSubject)
      await other.getToken({ mode: "force" })
      await session.join((await other.invite()).ticket, { discardLogin: true })
      expect((await session.getToken()).epoch).toBe(token.epoch)
    },
  }
}

type Sender = (session: Session, url: string) => Promise<unknown>

const SENDERS: Record<string, Sender> = {
  fetch: (session, url) => fetchFor(session, url)(url, POST),
  async "a gateway's client"(session, url) {
    const { gateway, secret } = await inFrontOf(session)
    const client = await openSession({ cluster: { gateway: gateway.url, secret }, origins: [url] })
    onTestFinished(() => client.close())
    return client.fetch(url, POST)
  },
  async "a tab"(session, url) {
    const { gateway, secret } = await inFrontOf(session)
    const tab = openTab({ gateway: gateway.url, secret }, { origins: [url] })
    onTestFinished(() => tab.close())
    return tab.fetch(url, POST)
  },
  async "the gateway's proxy"(session, url) {
    const upstream = { url: parseUpstream(url), silenceMs: 60_000 }
    return (await inFrontOf(session, { upstream })).ask("/upstream/hours", POST)
  },
  axios(session, url) {
    const instance = axios.create({ baseURL: url })
    attachSession(instance, session)
    return instance.post("/", POST.body).catch(({ response }) => response)
  },
  Google: (session, url) =>
    new SessionAuthClient(session).request({ url, ...POST }).catch(({ response }) => response),
  async "the MCP SDK 1"(session, url) {
    const auth = transportAuth(session, {} as OAuthClientProvider)
    const authorization = `Bearer ${(await auth.authProvider.tokens())?.access_token}`
    return auth.fetch(url, { ...POST, headers: { authorization } })
  },
}

describe.for(Object.entries(SENDERS))("%s", ([, send]) => {
  test("returns the 401 after a login of another account", async () => {
    const { logIn, session } = await device(true)
    const target = await rejectingOnce(() => logIn("bob"))

    expect(await send(session, target.url)).toMatchObject({ status: 401 })
    expect(statusesOf(target)).toEqual([401])
  })
})

test.for(["fetch", "a gateway's client", "a tab"])(
  "%s returns the 401 after a join, although the epoch is the same",
  async (name) => {
    const { joinBob, session } = await device(false)
    const target = await rejectingOnce(joinBob)

    expect(await SENDERS[name]?.(session, target.url)).toMatchObject({ status: 401 })
    expect(statusesOf(target)).toEqual([401])
  },
)

test.for([
  { change: "a refresh", hasSubject: false, name: null, statuses: [401, 200] },
  { change: "a login of the same subject", hasSubject: true, name: "ada", statuses: [401, 200] },
  { change: "a login without a subject", hasSubject: false, name: "ada", statuses: [401] },
])("after $change, the API sees $statuses", async ({ hasSubject, name, statuses }) => {
  const { logIn, session } = await device(hasSubject)
  const target = await rejectingOnce(async () => name && logIn(name))

  await fetchFor(session, target.url)(target.url, POST)

  expect(statusesOf(target)).toEqual(statuses)
})

test("the second attempt of a new token doesn't take another account's token", async () => {
  const { logIn, session } = await device(true)
  await session.getToken({ mode: "force" })
  const target = await rejectingOnce(() => logIn("bob"))

  await fetchFor(session, target.url)(target.url, POST)

  expect(statusesOf(target)).toEqual([401])
})

test.for([true, false])(
  "a request follows to the standby login (subject: %s)",
  async (hasSubject) => {
    const { as, desk, laptop } = await twoDevices()
    await laptop.session.login({ standby: true, tokens: await tokensOf(as, "ada", hasSubject) })
    const alone = await cutOff(desk, laptop)
    const shared = await alone.getToken()
    const target = await rejectingOnce(() => alone.getToken({ rejected: shared.accessToken }))

    await fetchFor(alone, target.url)(target.url, POST)

    expect(alone.status().standby).toBe("active")
    expect(statusesOf(target)).toEqual([401, 200])
  },
)

test("the MCP SDK 2 gets an error instead of another account's token", async () => {
  const { logIn, session } = await device(true)
  const target = await rejectingOnce(() => logIn("bob"))
  const transport = new McpTransport(new URL(target.url), { authProvider: authProvider(session) })

  const connecting = new McpClient({ name: "test", version: "1" }).connect(transport)

  await expect(connecting).rejects.toMatchObject({ code: "DECLINED", problem: "other_account" })
  expect(statusesOf(target)).toEqual([401])
})

test.for([
  { hasSubject: true, statuses: [401] },
  { hasSubject: false, statuses: [401, 200] },
])("the MCP bridge stops only for a known other account: %j", async ({ hasSubject, statuses }) => {
  const { logIn, session } = await device(hasSubject)
  const target = await rejectingOnce(() => logIn("bob"))
  const token = () => session.getToken()
  const client = new HttpClient(new URL(target.url), { token, tokenAfterRefusal: token }, [])
  onTestFinished(() => client.close())

  await client.send({ method: "POST", headers: [], signal: new AbortController().signal })

  expect(statusesOf(target)).toEqual(statuses)
})

describe("a view for one account", () => {
  const DECLINED = { code: "DECLINED", problem: "other_account" }

  test("follows the subject to a new login, and sends nothing as another account", async () => {
    const target = await api()
    const { logIn, session, token } = await device(true, [target.url])
    const view = session.for({ account: { issuer: token.issuer, subject: token.subject } })
    const tokens: (string | null | undefined)[] = []
    view.subscribe(
      (event) => event.type === "token" && tokens.push(event.token && event.token.subject),
    )
    await logIn("ada")
    expect((await view.fetch(target.url, POST)).status).toBe(200)

    await logIn("bob")

    const error = await view.fetch(target.url, POST).catch((thrown: unknown) => thrown)
    expect(error).toMatchObject(DECLINED)
    expect(describeError(error).text).toContain("Another account")
    await expect(view.getToken()).rejects.toMatchObject(DECLINED)
    expect(() => view.peekToken()).toThrow(expect.objectContaining(DECLINED))
    expect(statusesOf(target)).toEqual([200])
    expect(tokens).toEqual(["ada", null])
  })

  test.for(["a login", "a join"])("without a subject, ends with %s", async (change) => {
    const { joinBob, logIn, session, token } = await device(false)
    const given: Token[] = [token, session.peekToken(), await session.getToken()]
    session.subscribe((event) => event.type === "token" && event.token && given.push(event.token))
    given.push(await session.getToken({ mode: "force" }))
    const views = given.map((account) => session.for({ account }))
    for (const view of views) expect(await view.getToken()).toMatchObject({ generation: 2 })

    await (change === "a login" ? logIn("bob") : joinBob())

    expect(views).toHaveLength(5)
    for (const view of views) await expect(view.getToken()).rejects.toMatchObject(DECLINED)
  })

  test("needs a subject, or a token of this session", async () => {
    const { session, token } = await device(false)
    const foreign = (await device(false)).token
    const accounts = [
      undefined,
      null,
      "ada",
      {},
      { subject: "" },
      { subject: 1 },
      { ...token },
      foreign,
    ]

    for (const account of accounts) {
      const invalid = expect.objectContaining({ code: "INVALID_OPTIONS" })
      expect(() => session.for({ account } as never)).toThrow(invalid)
    }
  })
})

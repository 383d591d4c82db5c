// Tokens that are bound to a key (DPoP). The API checks each proof, and keeps changing its nonce.

import { createHash, createPublicKey, verify } from "node:crypto"
import type { IncomingMessage, ServerResponse } from "node:http"

import axios from "axios"
import type { OAuthClientProvider } from "@modelcontextprotocol/sdk/client/auth.js"
import { expect, onTestFinished, test } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { attachSession } from "../src/axios.ts"
import { SessionAuthClient } from "../src/google.ts"
import { authProvider } from "../src/mcp-client.ts"
import { transportAuth } from "../src/mcp-sdk.ts"
import { tokenFromProcess } from "../../cli/src/own-process.ts"
import { parseUpstream } from "../../gateway/src/proxy.ts"
import { requestHeaders, type Session } from "../../../src/index.ts"
import { inFrontOf, soon } from "../../gateway/test/gateways.ts"
import { loggedIn, server } from "../../../test/session/profiles.ts"
import { visit } from "../../../test/process/cli/person.ts"
import { serve } from "./api.ts"

interface Claims {
  readonly ath?: string
  readonly htm?: string
  readonly htu?: string
  readonly jti: string
  readonly nonce?: string
}

/** Checks a proof as RFC 9449 section 4.3 describes. Returns null if it isn't valid. */
function claimsOf({ headers }: IncomingMessage): Claims | null {
  const [head = "", body = "", signature = ""] = String(headers["dpop"]).split(".")
  if (signature === "") return null
  const parse = <T>(text: string): T => JSON.parse(Buffer.from(text, "base64url").toString()) as T
  const { jwk } = parse<{ jwk: object }>(head)
  const key = createPublicKey({ key: { ...jwk }, format: "jwk" })
  const by = { key, dsaEncoding: "ieee-p1363" } as const
  const isGood = verify(
    "sha256",
    Buffer.from(`${head}.${body}`),
    by,
    Buffer.from(signature, "base64url"),
  )
  return isGood ? parse<Claims>(body) : null
}

interface Api {
  readonly url: string
  /** The requests that were let through. */
  readonly bodies: string[]
  /** How many requests were rejected. */
  refusals: number
  nonce: string
}

async function api(): Promise<Api> {
  const seen = new Set<string>()
  const answer = (request: IncomingMessage, response: ServerResponse, body: string): void => {
    const claims = claimsOf(request)
    const token = /^DPoP (.+)$/.exec(request.headers.authorization ?? "")?.[1] ?? ""
    const ath = createHash("sha256").update(token).digest("base64url")
    const htu = `http://${request.headers.host}${request.url?.replace(/\?.*/, "")}`
    const isOwn = claims?.ath === ath && claims.htm === request.method && claims.htu === htu
    if (isOwn && claims.nonce === one.nonce && !seen.has(claims.jti)) {
      seen.add(claims.jti)
      one.bodies.push(body)
      return void response.end("{}")
    }
    one.refusals += 1
    const error = isOwn ? "use_dpop_nonce" : "invalid_token"
    const challenge = { "www-authenticate": `DPoP error="${error}"`, "dpop-nonce": one.nonce }
    return void response.writeHead(401, challenge).end()
  }
  const one: Api = { url: await serve(answer), bodies: [], refusals: 0, nonce: "n1" }
  return one
}

interface BoundLogin {
  readonly session: Session
  readonly profile: string
  readonly posts: () => number
}

async function boundLogin(origins?: readonly string[]): Promise<BoundLogin> {
  const as = await server({ dpop: true })
  const { profile, session } = await loggedIn(as, { origins })
  let page = ""
  const login = session.login({ way: "browser", dpop: true, openBrowser: (url) => (page = url) })
  await soon(() => expect(page).not.toBe(""))
  await visit(page, {})
  await login
  return { profile, session, posts: () => as.counters().posts }
}

test("each request to an API has a proof of its own, and a new nonce costs no refresh", async () => {
  const target = await api()
  const { posts, session } = await boundLogin([target.url])
  const client = axios.create({ baseURL: target.url })
  attachSession(client, session)

  expect((await session.fetch(`${target.url}a?b=c`, { method: "POST", body: "1" })).status).toBe(
    200,
  )
  expect((await session.fetch(new Request(target.url))).status).toBe(200)
  expect(target.refusals).toBe(1)
  target.nonce = "n2"
  expect((await client.put("/items", "2", { params: { a: "b" } })).status).toBe(200)
  expect((await client.get("/items")).status).toBe(200)

  expect(target.refusals).toBe(2)
  expect(target.bodies).toEqual(["1", "", "2", ""])
  expect(posts()).toBe(0)
})

test("the gateway adds proofs to requests that pass it, and makes them for other programs", async () => {
  const target = await api()
  const { session } = await boundLogin()
  const { ask } = await inFrontOf(session, {
    upstream: { url: parseUpstream(target.url), silenceMs: 9_000 },
  })

  expect((await ask("/upstream/a", { method: "POST", body: "1" })).status).toBe(200)
  const body = JSON.stringify({ url: `${target.url}b`, method: "POST", nonce: "n1" })
  const headers = (await (await ask("/v1/proof", { method: "POST", body })).json()) as Record<
    string,
    string
  >
  expect((await fetch(`${target.url}b`, { method: "POST", body: "2", headers })).status).toBe(200)

  expect(target.bodies).toEqual(["1", "2"])
})

test("an application's own client gets the headers for each request, and libraries without proofs get an error", async () => {
  const { session } = await boundLogin()
  const token = await session.getToken()

  expect(requestHeaders(token, { url: "https://api.example/" })).toEqual({
    authorization: `DPoP ${token.accessToken}`,
    dpop: expect.stringMatching(/^[\w-]+\.[\w-]+\.[\w-]+$/),
  })
  expect(JSON.stringify(token)).not.toContain("prover")
  await expect(new SessionAuthClient(session).getAccessToken()).rejects.toThrow("bound to a key")
  await expect(authProvider(session).token()).rejects.toThrow("bound to a key")
  const { authProvider: older } = transportAuth(session, {} as OAuthClientProvider)
  await expect(older.tokens()).rejects.toThrow("bound to a key")
})

test("a token that another process fetched for the MCP bridge has its proofs, too", async () => {
  const target = await api()
  const { posts, profile, session } = await boundLogin()
  const { accessToken: rejected } = await session.getToken()
  const { argv } = process
  process.argv = ["node", programOf("packages/cli/src/entry.ts")]
  onTestFinished(() => void (process.argv = argv))

  const token = await tokenFromProcess(profile, { rejected })
  const headers = requestHeaders(token, { url: target.url })

  expect(token.accessToken).not.toBe(rejected)
  expect(headers["authorization"]).toBe(`DPoP ${token.accessToken}`)
  expect(headers["dpop"]).toMatch(/^[\w-]+\.[\w-]+\.[\w-]+$/)
  expect(posts()).toBe(1)
})

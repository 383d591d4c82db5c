/**
 * Services that differ from the standard, each played by a server on loopback that answers as the
 * sources in `src/core/oauth/servers` say. quorate finds the service's own entry there, with its
 * endpoints on loopback.
 */

import { expect, onTestFinished, test } from "vitest"

import { isRevoked } from "../../../src/core/oauth/answers/revocation.ts"
import { KNOWN_SERVERS } from "../../../src/core/oauth/servers/find.ts"
import type {
  ClientAuthentication,
  Exchange,
  ProviderSettings,
} from "../../../src/core/oauth/types.ts"
import { certainReplayPolicy } from "../../../src/core/oauth/provider.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import { browserLogin } from "../../../src/io/oauth/login/browser.ts"
import { resolveLoginServer } from "../../../src/io/oauth/login/login.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { TOKENS } from "../../helpers/mocked-server.ts"
import { serve } from "../../../packages/adapters/test/api.ts"
import { refreshOnce, settingsOf } from "./attempts.ts"

interface Request {
  readonly path: string
  readonly authorization: string | undefined
  readonly form: Readonly<Record<string, string>>
}

type Answer = readonly [status: number, body: object]

const REFUSED: Answer = [401, { error: "invalid_client" }]

/** @returns the settings of a client of the service. */
async function playing(
  name: string,
  answer: (request: Request) => Answer,
  clientAuthentication: ClientAuthentication = "client_secret_basic",
): Promise<ProviderSettings> {
  const entry = KNOWN_SERVERS.find((one) => one.name === name)
  if (entry === undefined) throw new Error(`${name} is not known`)
  const url = await serve((request, response, body) => {
    const { headers, url: path = "" } = request
    const issuer = `http://${headers.host}`
    const hasMetadata = entry.endpoints?.token === undefined
    const metadata = { issuer, token_endpoint: `${issuer}/token` }
    const isMetadata = path.includes("/.well-known/")
    const form = Object.fromEntries(new URLSearchParams(body))
    const [status, said] = isMetadata
      ? [hasMetadata ? 200 : 404, metadata]
      : answer({ path, form, authorization: headers.authorization })
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(said))
  })
  const real = { ...entry }
  onTestFinished(() => void Object.assign(entry, real))
  const endpoints = Object.entries(entry.endpoints ?? {}).map(([field, address]) => [
    field,
    new URL(new URL(address).pathname, url).href,
  ])
  Object.assign(entry, { host: /^127\.0\.0\.1$/, endpoints: Object.fromEntries(endpoints) })
  return settingsOf({ issuer: url.slice(0, -1), clientId: "app" }, { clientAuthentication })
}

/** Logs in with a browser whose user agrees at once. @returns the address of the login page. */
async function logIn(settings: ProviderSettings, secret: string | null): Promise<URL> {
  const at = await resolveLoginServer(settings, secret, new AbortController().signal)
  const uri = "http://localhost:8400/callback"
  const redirect = {
    uri,
    answer: async (state: string) => new URL(`${uri}?code=c&state=${state}`),
    end: async () => {},
    close: () => {},
  }
  let page = ""
  const show = async (url: string): Promise<void> => void (page = url)
  const { text } = await browserLogin(at, { redirect, show, repeatMs: 0 })
  expect(JSON.parse(text)).toMatchObject({ refresh_token: "rt" })
  return new URL(page)
}

async function revoke(settings: ProviderSettings, secret: string | null): Promise<Exchange | null> {
  const request = await tokenEndpoint({ settings, clientSecret: secret }).revoke("rt")
  return request && sendExchange(request, { claim: () => true, timeoutMs: 5_000 })
}

const isInForm = ({ authorization, form }: Request): boolean =>
  authorization === undefined && form["client_id"] === "app" && form["client_secret"] === "s"

test("LinkedIn gets the secret in the form, and no PKCE", async () => {
  const settings = await playing("LinkedIn", (request) =>
    isInForm(request) && request.form["code_verifier"] === undefined ? [200, TOKENS] : REFUSED,
  )

  const page = await logIn(settings, "s")

  expect(page.pathname).toBe("/oauth/v2/authorization")
  expect(page.searchParams.has("code_challenge")).toBe(false)
  const endpoint = tokenEndpoint({ settings, clientSecret: "s" })
  expect((await refreshOnce(endpoint, "rt")).outcome.type).toBe("granted")
})

test("a public client of Slack requests user scopes, and a confidential one bot scopes", async () => {
  const played = await playing("Slack", () => [200, { ok: true, authed_user: TOKENS }])
  const settings = { ...played, scope: "chat:write users:read" }
  const scopesOf = ({ searchParams }: URL): unknown =>
    ["scope", "user_scope"].map((name) => searchParams.get(name))

  const ofPublic = await logIn({ ...settings, clientAuthentication: "none" }, null)
  const ofConfidential = await logIn(settings, "secret")

  expect(scopesOf(ofPublic)).toEqual([null, "chat:write,users:read"])
  expect(scopesOf(ofConfidential)).toEqual(["chat:write,users:read", null])
})

test("Slack gets PKCE only from clients without a secret", async () => {
  const settings = await playing("Slack", ({ authorization, form }) =>
    (authorization === undefined) === "code_verifier" in form ? [200, TOKENS] : REFUSED,
  )

  const withSecret = await logIn(settings, "s")
  const without = await logIn({ ...settings, clientAuthentication: "none" }, null)

  const challenges = [withSecret, without].map((page) => page.searchParams.has("code_challenge"))
  expect(challenges).toEqual([false, true])
})

test("a login to Claude begins on the page that Claude Code uses", async () => {
  const settings = await playing("Anthropic (Claude login)", () => [200, TOKENS], "none")

  expect((await logIn(settings, null)).pathname).toBe("/cai/oauth/authorize")
})

test("Linear gets the secret in the form, or none, and ends the login", async () => {
  const tokens = new Set(["rt"])
  const settings = await playing("Linear", (request) => {
    const { authorization, form, path } = request
    if (path === "/oauth/revoke") {
      if (form["token"] === undefined) return [401, { error: "Token not found" }]
      return tokens.delete(form["token"])
        ? [200, {}]
        : [400, { error: "Token has already been revoked." }]
    }
    if (form["grant_type"] === "authorization_code" && authorization !== undefined) return REFUSED
    const isPublic = form["client_secret"] === undefined && "code_verifier" in form
    return isPublic || isInForm(request) ? [200, TOKENS] : REFUSED
  })

  await logIn(settings, "s")
  await logIn({ ...settings, clientAuthentication: "none" }, null)

  expect(isRevoked((await revoke(settings, "s"))!)).toBe(true)
  expect(tokens.size).toBe(0)
  // The login has ended already, which is what the user wants.
  expect(isRevoked((await revoke(settings, "s"))!)).toBe(true)
})

test("Google's 400 for a token that has already ended confirms a logout", async () => {
  const gone = { error: "invalid_token", error_description: "Token expired or revoked" }
  const settings = await playing("Google", ({ path }) =>
    path === "/revoke" ? [400, gone] : REFUSED,
  )

  expect(isRevoked((await revoke(settings, "s"))!)).toBe(true)
})

test("Notion revokes no refresh token, so nothing is sent to it at a logout", async () => {
  const settings = await playing("Notion", () => [400, { code: "validation_error" }])

  expect(await revoke(settings, "s")).toBeNull()
})

test.each([
  ["Box", { type: "confirm" }],
  ["Linear", { type: "grace", windowSeconds: 1_800, answers: "new" }],
])("%s accepts a refresh token again after a lost response", (name, policy) => {
  expect(certainReplayPolicy(KNOWN_SERVERS.find((one) => one.name === name) ?? null)).toEqual(
    policy,
  )
})

/**
 * The third part of the outcome table: answers with the status 200, including those that only look
 * like a success. Each row of the table is one test, with the real server or with a raw socket that
 * answers as the row says. core/oauth/success.test.ts tests unusual values of single fields.
 */

import { afterEach, expect, test } from "vitest"
import type { Outcome } from "../../../src/core/oauth/types.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { decodeExchange } from "../../../src/io/wire/exchange.ts"
import { encodeExchange } from "../../../src/io/wire/exchange-bytes.ts"
import { LOGIN, refusal, result, state } from "../../core/refresh/fixtures.ts"
import { refreshOnce, outcomesOf, outcomeOf, settingsOf, startServer, stopAll } from "./attempts.ts"

afterEach(stopAll)

const html = { "content-type": "text/html" }
const doubt = (cause: string): Outcome => ({ type: "in-doubt", spent: false, cause })
const PAIR = { access_token: "AT1", refresh_token: "RT1", token_type: "Bearer", expires_in: 60 }
const TOKENS = {
  accessToken: "AT1",
  tokenType: "Bearer",
  refreshToken: "RT1",
  expiresInSeconds: 60,
  scope: null,
  refreshExpiresInSeconds: null,
  subject: null,
}
const granted = (different: object): Outcome => ({
  type: "granted",
  tokens: { ...TOKENS, ...different },
})

test("a 200 with an error in its body is judged by that error", async () => {
  const { judged, wanted } = await outcomesOf({
    "a dead token, as a form": [
      200,
      "error=bad_refresh_token&error_description=The+token",
      { type: "rejected", cause: "bad_refresh_token" },
      { "content-type": "application/x-www-form-urlencoded" },
    ],
    "a failure of the server": [200, { ok: false, error: "fatal_error" }, doubt("fatal_error")],
    "a code that is new": [200, { ok: false, error: "some_news" }, doubt("http_200")],
    "a pair beside a warning": [
      200,
      { access_token: "AT1", refresh_token: "RT1", token_type: "Bearer", error: "warning" },
      expect.objectContaining({ type: "granted" }),
    ],
  })
  expect(judged).toEqual(wanted)
})

test("an HTML page or a redirect leaves the refresh in doubt, and is not followed", async () => {
  const { judged, wanted } = await outcomesOf({
    "a page in place of the answer": [200, "<!doctype html>", doubt("captive_portal"), html],
    "a page that claims to be JSON": [200, " <html>Welcome</html>", doubt("captive_portal")],
    "a redirect": [302, "", doubt("http_302"), { location: "http://127.0.0.1:1/login" }],
    "a redirect that keeps the method": [307, "", doubt("http_307"), { location: "/elsewhere" }],
    "a redirect with a refusal": [302, { error: "invalid_grant" }, doubt("invalid_grant")],
    "network authentication": [511, "<html>Log in to this network</html>", doubt("http_511"), html],
  })
  expect(judged).toEqual(wanted)
})

test("a 200 that violates the standard still yields its pair", async () => {
  const { judged, wanted } = await outcomesOf({
    "without token_type": [200, { ...PAIR, token_type: undefined }, granted({})],
    "expires_in that is no number": [
      200,
      { ...PAIR, expires_in: "soon" },
      granted({ expiresInSeconds: null }),
    ],
    "an ID token that is none": [200, { ...PAIR, id_token: "no.jwt.x" }, granted({})],
    "JSON with a comma too much": [200, JSON.stringify(PAIR).replace("}", ",}"), granted({})],
    "without an access token": [
      200,
      { ...PAIR, access_token: undefined },
      granted({ accessToken: "", expiresInSeconds: 0 }),
    ],
    "as a form": [
      200,
      "access_token=AT1&refresh_token=RT1&expires_in=60&token_type=bearer",
      granted({}),
      { "content-type": "application/x-www-form-urlencoded" },
    ],
    "nothing to keep": [200, "{}", { type: "in-doubt", spent: true, cause: "no_token" }],
    "nothing at all": [200, "", { type: "in-doubt", spent: true, cause: "empty_body" }],
  })
  expect(judged).toEqual(wanted)
  // A number may be written as text. Half of the vendors do that.
  expect(await outcomeOf(200, { ...PAIR, expires_in: "60" })).toEqual(granted({}))
})

test("a 200 without a refresh token keeps the old one", async () => {
  const { refresh_token: _, ...bare } = PAIR

  expect(await outcomeOf(200, bare)).toEqual(granted({ refreshToken: null }))
  // Notion answers like this, and a strict parser rejects it.
  expect(await outcomeOf(200, { ...bare, refresh_token: null })).toEqual(
    granted({ refreshToken: null }),
  )
})

test("a 200 that repeats the refresh token keeps it alive", async () => {
  const server = await startServer({ rotate: false })
  const minted = await server.mint()
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  const { outcome } = await refreshOnce(endpoint, minted.refresh_token)

  expect(outcome).toMatchObject({ tokens: { refreshToken: minted.refresh_token } })
  expect(server.isAlive(minted.refresh_token)).toBe(true)
})

test("a narrowed scope is reported, and the next refresh asks for no scope", async () => {
  expect(await outcomeOf(200, { ...PAIR, scope: "read" })).toEqual(granted({ scope: "read" }))

  const settings = settingsOf({ issuer: "https://as.example", clientId: "c" }, { scope: "read" })
  const known = { ...settings, tokenEndpoint: "https://as.example/token" }
  const request = await tokenEndpoint({ settings: known, clientSecret: null }).prepare("RT1")
  expect([...new URLSearchParams(request.body).keys()]).not.toContain("scope")
})

test("a recorded 200 yields the same pair when another process reads it later", async () => {
  const server = await startServer()
  const minted = await server.mint({ accountId: "ada" })
  const settings = settingsOf(server)
  const holder = tokenEndpoint({ settings, clientSecret: null })
  const { exchange, outcome } = await refreshOnce(holder, minted.refresh_token)

  await server.setOffline(true)
  const successor = tokenEndpoint({ settings, clientSecret: null })
  const late = await successor.interpret(decodeExchange(encodeExchange(exchange)))

  expect(late).toEqual(outcome)
  expect(late).toMatchObject({ type: "granted", tokens: { subject: "ada" } })
})

test("two answers to one refresh token are two pairs, of which the log takes the first", async () => {
  const replayPolicy = { type: "grace", windowSeconds: 30, answers: "new" } as const
  const server = await startServer({ replayPolicy })
  const minted = await server.mint()
  const endpoint = tokenEndpoint({
    settings: settingsOf(server, { replayPolicy }),
    clientSecret: null,
  })

  const first = await refreshOnce(endpoint, minted.refresh_token)
  const second = await refreshOnce(endpoint, minted.refresh_token)

  const [one, two] = [first, second].map(({ outcome }) => {
    if (outcome.type !== "granted") throw new Error("both are granted")
    return outcome.tokens.refreshToken ?? ""
  })
  expect(one).not.toBe(two)
  const before = state(LOGIN, result(2, { lineage: `${one}` }))
  expect(refusal(before, result(2, { lineage: `${two}` }))).toBe("wrong-generation")
  expect(refusal(before, result(3, { parent: `${two}` }))).toBe("wrong-parent")
})

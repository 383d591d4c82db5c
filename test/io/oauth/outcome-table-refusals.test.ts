/**
 * The second part of the outcome table: rejections and errors, as the vendors word them. Each row
 * of the table is one test, with the real server or with a raw socket that answers as the row says.
 * core/oauth/answers/outcome.test.ts tests special cases of single error codes.
 */

import { afterEach, expect, test } from "vitest"
import type { Outcome, RefusalReason } from "../../../src/core/oauth/types.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { refreshOnce, outcomesOf, settingsOf, startServer, stopAll } from "./attempts.ts"

afterEach(stopAll)

const doubt = (cause: string): Outcome => ({ type: "in-doubt", spent: false, cause })
const rejected = (cause: string): Outcome => ({ type: "rejected", cause })
const misconfigured = (cause: string): Outcome => ({ type: "misconfigured", cause })
const later = (seconds: number, cause: string, maybeSpent = false): Outcome => ({
  type: "retry-later",
  delayMs: seconds * 1_000,
  maybeSpent,
  cause,
})
const unclear = (cause: string, refusal: RefusalReason): Outcome => ({
  type: "retry-later",
  delayMs: 3_600_000,
  maybeSpent: false,
  cause,
  refusal,
})
const html = { "content-type": "text/html" }

test("a 500, 502 or 504 leaves the refresh in doubt, whatever its body says", async () => {
  const server = await startServer({ failAfterConsume: 1 })
  const minted = await server.mint()
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  const { outcome } = await refreshOnce(endpoint, minted.refresh_token)

  expect(outcome).toEqual(doubt("server_error"))
  expect(server.isAlive(minted.refresh_token)).toBe(false)
  const { judged, wanted } = await outcomesOf({
    empty: [500, "", doubt("http_500")],
    "a proxy's page": [502, "<html>Bad Gateway</html>", doubt("http_502"), html],
    "a proxy's time-out": [504, "upstream request timeout", doubt("http_504")],
    "a gateway that repeats a refusal": [502, { error: "invalid_grant" }, doubt("invalid_grant")],
    "a server that fails with a refusal": [
      500,
      { error: { code: "refresh_token_reused" } },
      doubt("refresh_token_reused"),
    ],
    "a client's fault behind a gateway": [
      502,
      { error: "invalid_client" },
      doubt("invalid_client"),
    ],
  })
  expect(judged).toEqual(wanted)
})

test("a 503 is retried later, and leaves no doubt if it has a Retry-After", async () => {
  const server = await startServer({ turnAway: { status: 503, remaining: 1, retryAfter: "7" } })
  const minted = await server.mint()
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  const { outcome } = await refreshOnce(endpoint, minted.refresh_token)

  expect(outcome).toEqual(later(7, "temporarily_unavailable"))
  expect(server.isAlive(minted.refresh_token)).toBe(true)
  const { judged, wanted } = await outcomesOf({
    "a page without a time": [503, "<html>", later(30, "http_503", true), html],
    "the code alone": [
      400,
      { error: "temporarily_unavailable" },
      later(30, "temporarily_unavailable", true),
    ],
    "Anthropic, overloaded": [
      529,
      { type: "error", error: { type: "overloaded_error" } },
      later(30, "overloaded_error", true),
    ],
    "a repeated refusal": [503, { error: "invalid_grant" }, later(30, "invalid_grant", true)],
  })
  expect(judged).toEqual(wanted)
})

test("a 429 is retried after its Retry-After, and leaves the token unspent", async () => {
  const server = await startServer({ turnAway: { status: 429, remaining: 1, retryAfter: "7" } })
  const minted = await server.mint()
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  const { outcome } = await refreshOnce(endpoint, minted.refresh_token)

  expect(outcome).toEqual(later(7, "temporarily_unavailable"))
  expect(server.isAlive(minted.refresh_token)).toBe(true)
  const { judged, wanted } = await outcomesOf({
    "Auth0's": [
      429,
      {
        statusCode: 429,
        error: "Too Many Requests",
        message: "Global limit has been reached",
      },
      later(90, "too_many_requests"),
      { "x-ratelimit-reset": "90" },
    ],
    "Anthropic's": [
      429,
      { type: "error", error: { type: "rate_limit_error", message: "x" } },
      later(30, "rate_limit_error"),
    ],
    "Slack's, as a success": [200, { ok: false, error: "ratelimited" }, later(30, "ratelimited")],
    "Entra's, against a loop of ours": [
      400,
      { error: "invalid_grant", error_description: "AADSTS50196: a client request loop" },
      later(30, "aadsts50196", true),
    ],
    "a page": [429, "<html>", later(30, "http_429"), html],
  })
  expect(judged).toEqual(wanted)
})

test("a refresh that lost a race at the server is retried after a second", async () => {
  const { judged, wanted } = await outcomesOf({
    Supabase: [
      409,
      {
        code: 409,
        error_code: "conflict",
        msg: "Too many concurrent token refresh requests on the same session or refresh token",
      },
      later(1, "conflict"),
    ],
    "Supabase, older": [409, { code: 409, msg: "x" }, later(1, "http_409")],
    Hydra: [
      400,
      {
        error: "invalid_request",
        error_description:
          "The request is malformed. Failed to refresh token because of multiple concurrent requests using the same token. Please retry the request.",
      },
      later(1, "concurrent_refresh"),
    ],
  })
  expect(judged).toEqual(wanted)
})

test("a demand for a DPoP nonce is a misconfiguration, and does not end the login", async () => {
  const challenge = { "www-authenticate": 'DPoP error="use_dpop_nonce", error_description="x"' }
  const { judged, wanted } = await outcomesOf({
    "in the body": [400, { error: "use_dpop_nonce" }, misconfigured("use_dpop_nonce")],
    "in the challenge": [401, "", misconfigured("use_dpop_nonce"), challenge],
    "beside a plain refusal": [
      400,
      { error: "invalid_request" },
      misconfigured("use_dpop_nonce"),
      challenge,
    ],
    "for the proof itself": [
      400,
      { error: "invalid_dpop_proof" },
      misconfigured("invalid_dpop_proof"),
    ],
  })
  expect(judged).toEqual(wanted)
})

test("a rejected refresh token is recognised in every provider's wording and status", async () => {
  const server = await startServer()
  const minted = await server.mint()
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })
  await refreshOnce(endpoint, minted.refresh_token)

  const reuse = await refreshOnce(endpoint, minted.refresh_token)
  const unknown = await refreshOnce(endpoint, "canary")

  expect(reuse.outcome).toEqual(rejected("invalid_grant"))
  expect(unknown.outcome).toEqual(rejected("invalid_grant"))
  const openAi = (code: string): object => ({ error: { code, type: "invalid_request_error" } })
  const { judged, wanted } = await outcomesOf({
    Auth0: [
      403,
      { error: "invalid_grant", error_description: "Unknown or invalid refresh token." },
      rejected("invalid_grant"),
    ],
    "a 401": [401, { error: "invalid_grant" }, rejected("invalid_grant")],
    OpenAI: [401, openAi("refresh_token_reused"), rejected("refresh_token_reused")],
    "OpenAI, expired": [401, openAi("refresh_token_expired"), rejected("refresh_token_expired")],
    "OpenAI, by the old name": [401, openAi("token_expired"), rejected("token_expired")],
    Supabase: [
      400,
      { code: 400, error_code: "refresh_token_already_used", msg: "Already Used" },
      rejected("refresh_token_already_used"),
    ],
    Cognito: [
      400,
      { __type: "RefreshTokenReuseException", message: "x" },
      rejected("refreshtokenreuseexception"),
    ],
    "AWS SSO": [
      400,
      { message: "x" },
      rejected("invalidgrantexception"),
      { "x-amzn-errortype": "InvalidGrantException:http://internal.amazon.com/" },
    ],
    "Atlassian, by a client's fault": [
      403,
      { error: "unauthorized_client", error_description: "refresh_token is invalid" },
      rejected("invalid_refresh_token"),
    ],
    "Twitch, without a code": [
      401,
      { status: 401, message: "Invalid refresh token" },
      rejected("invalid_refresh_token"),
      { "www-authenticate": "OAuth" },
    ],
    GitHub: [200, { error: "bad_refresh_token" }, rejected("bad_refresh_token")],
    Withings: [
      200,
      { status: 503, body: {}, error: "Invalid Params: invalid refresh_token" },
      rejected("invalid_refresh_token"),
    ],
    WeChat: [
      200,
      { errcode: 40030, errmsg: "invalid refresh_token, rid: 1" },
      rejected("invalid_refresh_token"),
    ],
    Slack: [200, { ok: false, error: "invalid_refresh_token" }, rejected("invalid_refresh_token")],
  })
  expect(judged).toEqual(wanted)
})

test("a refresh token that ended for a particular reason is rejected with that reason as the cause", async () => {
  const { judged, wanted } = await outcomesOf({
    OpenAI: [
      401,
      { error: { code: "refresh_token_invalidated" } },
      rejected("refresh_token_invalidated"),
    ],
    "Entra, revoked": [
      400,
      { error: "invalid_grant", error_codes: [50173] },
      rejected("aadsts50173"),
    ],
    "Entra, idle": [
      400,
      { error: "invalid_grant", error_description: "AADSTS700082: expired" },
      rejected("aadsts700082"),
    ],
    Keycloak: [
      400,
      { error: "invalid_grant", error_description: "User disabled" },
      rejected("invalid_grant"),
    ],
    Google: [
      400,
      { error: "invalid_grant", error_subtype: "invalid_rapt" },
      rejected("invalid_rapt"),
    ],
  })
  expect(judged).toEqual(wanted)
})

test("a rejected client is a misconfiguration, and does not end the login", async () => {
  const server = await startServer()
  const minted = await server.mint()
  const settings = settingsOf(server, { clientId: "nobody" })

  const { outcome } = await refreshOnce(
    tokenEndpoint({ settings, clientSecret: null }),
    minted.refresh_token,
  )

  expect(outcome).toEqual(misconfigured("invalid_client"))
  expect(server.isAlive(minted.refresh_token)).toBe(true)
  const { judged, wanted } = await outcomesOf({
    "by a challenge": [401, "", misconfigured("invalid_client"), { "www-authenticate": "Basic" }],
    "Auth0, a wrong secret": [
      401,
      { error: "access_denied", error_description: "Unauthorized" },
      misconfigured("invalid_client"),
    ],
    "Atlassian, a wrong secret": [
      403,
      { error: "access_denied", error_description: "Unauthorized" },
      misconfigured("invalid_client"),
    ],
    "Withings, a wrong secret": [
      200,
      { status: 503, body: {}, error: "Invalid Params: invalid client_id/client_secret" },
      misconfigured("invalid_client"),
    ],
    "by its right": [403, { error: "unauthorized_client" }, misconfigured("unauthorized_client")],
    Entra: [
      401,
      { error: "invalid_client", error_codes: [7000215] },
      misconfigured("aadsts7000215"),
    ],
    GitHub: [
      200,
      { error: "incorrect_client_credentials" },
      misconfigured("incorrect_client_credentials"),
    ],
  })
  expect(judged).toEqual(wanted)
})

test("a rejected request is a misconfiguration, and a missing address is tried again", async () => {
  const errors = ["invalid_request", "unsupported_grant_type", "invalid_scope"]
  const named = errors.map((error) => [error, [400, { error }, misconfigured(error)] as const])
  const { judged, wanted } = await outcomesOf({
    ...Object.fromEntries(named),
    "the wrong address": [404, "", later(1, "http_404")],
    "the wrong method": [405, "", later(1, "http_405")],
  })
  expect(judged).toEqual(wanted)
})

test("a rejected API leaves the refresh token spent: oidc-provider looks at it after it has consumed the token", async () => {
  const spent: Outcome = { type: "in-doubt", spent: true, cause: "invalid_target" }
  const { judged, wanted } = await outcomesOf({
    "by its code": [400, { error: "invalid_target" }, spent],
    "behind a gateway that failed": [502, { error: "invalid_target" }, doubt("invalid_target")],
  })
  expect(judged).toEqual(wanted)
})

test("a rejection that does not name the refresh token keeps the login, and a page other than a 403 leaves a doubt", async () => {
  const { judged, wanted } = await outcomesOf({
    "a box without a word": [400, "", unclear("http_400", "unclear")],
    "a code that is new": [400, { error: "some_news" }, unclear("http_400", "unclear")],
    "a 401 without a challenge": [401, "", unclear("http_401", "unclear")],
    "a firewall's page": [
      403,
      "<html>Attention required</html>",
      unclear("http_403", "place"),
      html,
    ],
    "Cloudflare's text": [
      403,
      "error code: 1020",
      unclear("http_403", "place"),
      { "content-type": "text/plain" },
    ],
    "Amazon's gateway": [403, { message: "Forbidden" }, unclear("http_403", "place")],
    "a 400 that is a page": [400, "<html>", doubt("http_400")],
  })
  expect(judged).toEqual(wanted)
})

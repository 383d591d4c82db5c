/**
 * The rows of the outcome table that bring no new tokens: failures, rejections, delays and doubts.
 */

import { describe, expect, test } from "vitest"
import { classify } from "../../../../src/core/oauth/answers/outcome.ts"
import type { ExchangePhase } from "../../../../src/core/oauth/types.ts"
import { answered, failed, judge, NOW_MS } from "../exchanges.ts"

describe("before the first byte", () => {
  test.each<[ExchangePhase, string]>([
    ["prepare", "TIMEOUT"],
    ["dns", "ENOTFOUND"],
    ["dns", "EAI_AGAIN"],
    ["connect", "ECONNREFUSED"],
    ["connect", "ENETUNREACH"],
    ["connect", "EHOSTUNREACH"],
    ["connect", "ETIMEDOUT"],
    ["tls", "DEPTH_ZERO_SELF_SIGNED_CERT"],
    ["tls", "ERR_SSL_WRONG_VERSION_NUMBER"],
    ["claim", "CLAIM_REFUSED"],
  ])("a refresh that fails in phase %s (%s) leaves the token unspent", (phase, code) => {
    expect(classify(failed(phase, code), false)).toEqual({ type: "unspent", cause: code })
  })
})

describe("after the first byte, without a response", () => {
  test.each<[ExchangePhase, string]>([
    ["send", "ECONNRESET"],
    ["send", "EPIPE"],
    ["response", "ECONNRESET"],
    ["response", "TIMEOUT"],
    ["response", "HPE_INVALID_CONSTANT"],
  ])("a refresh that fails in phase %s (%s) is in doubt", (phase, code) => {
    const outcome = classify(failed(phase, code), false)

    expect(outcome).toEqual({ type: "in-doubt", spent: false, cause: code })
  })

  test("a refresh with neither a response nor an error is in doubt", () => {
    const empty = { ...failed("response", "X1"), failure: null }

    expect(classify(empty, false)).toEqual({
      type: "in-doubt",
      spent: false,
      cause: "no_response",
    })
  })
})

describe("the refresh token is rejected", () => {
  test.each([
    [{ __type: "com.amazonaws#NotAuthorizedException" }, "notauthorizedexception"],
    [{ error: "interaction_required", suberror: "x" }, "interaction_required"],
    [{ error: { type: "x", code: "token_revoked" }, type: "error" }, "token_revoked"],
    // Entra's numeric code counts, whatever the standard error code says.
    [{ error: "invalid_client", error_codes: [7, 50057] }, "aadsts50057"],
  ])("a 400 with the body %j rejects the token", (body, cause) => {
    expect(judge(400, { body })).toEqual({ type: "rejected", cause })
  })

  test("a 400 without a body ends the login only if Glewlwyd sent it", () => {
    const { type } = judge(400)
    const atGlewlwyd = classify(answered(400), false, "https://login.example/api/oidc")

    expect([type, atGlewlwyd]).toEqual(["retry-later", { type: "rejected", cause: "http_400" }])
  })

  // A box on the way to the server takes the refresh for a call without an access token.
  test.each([
    [401, { message: "Invalid token" }, {}],
    [401, { error: "invalid_token" }, { "www-authenticate": 'Bearer error="invalid_token"' }],
  ])("a %i with %j keeps the login", (status, body, headers) => {
    expect(judge(status, { body, headers })).toMatchObject({ refusal: "unclear" })
  })

  test.each([
    [400, "retry-later"],
    [401, "retry-later"],
    [422, "retry-later"],
    [403, "retry-later"],
    [451, "retry-later"],
  ])(
    "a %i with an unknown body is classified as %s, with its status as the cause",
    (status, type) => {
      for (const body of ["no", "{}", '{"error":"some_news"}']) {
        expect(judge(status, { body })).toMatchObject({ type, cause: `http_${status}` })
      }
    },
  )

  test.each([402, 404, 418])("a %i is a rejection if the server explains it in JSON", (status) => {
    const refused = { type: "retry-later", refusal: "unclear", cause: `http_${status}` }

    expect(judge(status, { body: { reason: "no such grant" } })).toMatchObject(refused)
    expect(judge(status, { body: "no such grant" })).not.toHaveProperty("refusal")
  })

  test("a rejection that was cut off is judged by the part that arrived", () => {
    const body = '{"error":"invalid_grant","error_desc'

    expect(judge(400, { body, complete: false })).toEqual({
      type: "rejected",
      cause: "invalid_grant",
    })
    expect(judge(400, { body: '{"err', complete: false })).toEqual({
      type: "in-doubt",
      spent: false,
      cause: "http_400",
    })
  })
})

describe("the server asks to wait", () => {
  test.each([
    [429, {}, { "retry-after": "7" }, 7_000, false, "http_429"],
    [429, {}, { "x-ratelimit-reset": String(NOW_MS / 1000 + 20) }, 20_000, false, "http_429"],
    [429, {}, { "retry-after": "86400" }, 86_400_000, false, "http_429"],
    [429, {}, { "retry-after": "0" }, 1_000, false, "http_429"],
    // Auth0 sends this header with every response. It says when to try again, but not that the
    // request had no effect.
    [503, {}, { "x-ratelimit-reset": String(NOW_MS / 1000 + 20) }, 20_000, true, "http_503"],
    [503, {}, { "retry-after": "Thu, 01 Jan 2026 00:00:30 GMT" }, 30_000, false, "http_503"],
    [
      400,
      { error: "temporarily_unavailable" },
      { "retry-after": "5" },
      5_000,
      true,
      "temporarily_unavailable",
    ],
    [400, { error: "slow_down" }, {}, 30_000, false, "slow_down"],
  ])(
    "a %i with %j and the headers %j is retried later",
    (status, body, headers, delayMs, maybeSpent, cause) => {
      const outcome = judge(status, { body, headers })

      expect(outcome).toEqual({ type: "retry-later", delayMs, maybeSpent, cause })
    },
  )
})

describe("a proxy says that no server got the request", () => {
  test.each([
    [521, "<html>Web server is down</html>"],
    [503, "no healthy upstream"],
    [
      503,
      "upstream connect error or disconnect/reset before headers. reset reason: connection failure",
    ],
    [503, "<html><h1>503 Service Unavailable</h1>\nNo server is available to handle this request."],
    [
      503,
      "<center><h1>503 Service Temporarily Unavailable</h1></center><hr><center>nginx</center>",
    ],
  ])("a %i with %j leaves the token unspent", (status, body) => {
    const later = { type: "retry-later", delayMs: 30_000, maybeSpent: false }

    expect(judge(status, { body })).toMatchObject(later)
  })

  test.each([
    [502, "<center><h1>502 Bad Gateway</h1></center><hr><center>nginx</center>"],
    [
      503,
      "upstream connect error or disconnect/reset before headers. reset reason: connection termination",
    ],
    [
      503,
      "upstream connect error or disconnect/reset before headers. retried and the latest reset reason: remote connection failure",
    ],
    [504, "upstream request timeout"],
    [520, ""],
    [522, ""],
  ])("a %i with %j leaves a doubt, because the server may have had the request", (status, body) => {
    const outcome = judge(status, { body })

    expect("maybeSpent" in outcome ? outcome.maybeSpent : outcome.type === "in-doubt").toBe(true)
  })
})

// These responses were once taken for a wrong address, and the cluster stopped until a user asked
// for a refresh. But a proxy gives the same responses while its server is being replaced.
describe("the token endpoint is missing", () => {
  test("a proxy that rejects its password isn't asked again for five minutes", () => {
    const later = { type: "retry-later", delayMs: 300_000, maybeSpent: false, cause: "http_407" }

    expect(judge(407, { body: "denied" })).toEqual(later)
  })

  test.each([404, 405, 406, 410, 411, 413, 414, 415, 421, 431])(
    "a %i is retried with the usual backoff, unless it is an HTML page",
    (status) => {
      const cause = `http_${status}`
      const later = { type: "retry-later", delayMs: 1_000, maybeSpent: false, cause }

      expect(judge(status, { body: "404 page not found" })).toEqual(later)
      const page = judge(status, { body: "<html>" })
      expect(page).toEqual({ type: "in-doubt", spent: false, cause })
    },
  )
})

describe("the client is rejected", () => {
  test.each([
    ["Auth0, a wrong secret", 401, { error: "access_denied" }, "invalid_client"],
    ["Google, a client that was deleted", 401, { error: "deleted_client" }, "deleted_client"],
  ])("a client is rejected as misconfigured by %s", (_, status, body, cause) => {
    expect(judge(status, { body })).toEqual({ type: "misconfigured", cause })
  })

  test("an application that Entra does not know is misconfigured", () => {
    const body = { error_codes: [700016] }

    expect(judge(400, { body })).toEqual({ type: "misconfigured", cause: "aadsts700016" })
  })
})

describe("the text or an extra field is more precise than the error code", () => {
  const invalid = { type: "rejected", cause: "invalid_token" }
  const race = {
    type: "retry-later",
    delayMs: 1_000,
    maybeSpent: false,
    cause: "concurrent_refresh",
  }
  test.each([
    ["quorate's plugin", { error: "refresh_conflict" }, { ...race, cause: "refresh_conflict" }],
    [
      "X",
      { error: "invalid_request", error_description: "Value passed for the token was invalid." },
      invalid,
    ],
    [
      "HubSpot",
      { status: "BAD_REFRESH_TOKEN", message: "missing or invalid refresh token" },
      { type: "rejected", cause: "bad_refresh_token" },
    ],
    [
      "Salesforce",
      {
        error: "invalid_grant",
        error_description: "token request is already being processed",
      },
      race,
    ],
  ])("a token error of %s is classified by its text or extra field", (_, body, outcome) => {
    expect(judge(400, { body })).toEqual(outcome)
  })
})

describe("other responses", () => {
  test.each([
    [500, { error: "server_error" }, "server_error"],
    [300, { error: "invalid_client" }, "invalid_client"],
    [408, "", "http_408"],
    [0, "", "http_0"],
  ])("a %i with %j leaves the refresh in doubt", (status, body, cause) => {
    expect(judge(status, { body })).toEqual({ type: "in-doubt", spent: false, cause })
  })
})

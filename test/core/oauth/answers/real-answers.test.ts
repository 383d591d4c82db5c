/**
 * Answers that real services gave to a refresh, and how quorate classifies them. Each row names the
 * place where the response is published. Tokens and names of people are left out. The verdicts were
 * assigned by an AI model, from what the source says happened afterwards.
 */

import { describe, expect, test } from "vitest"

import { codesOf, REFUSAL_KINDS } from "../../../../src/core/oauth/servers/refusals.ts"
import { judge } from "../exchanges.ts"

/**
 * How a response must be classified:
 * - `ended`: only a new login helps.
 * - `place`, `early`, `unclear`: the server rejected for another reason, and the login is kept.
 * - `later`: the server is busy.
 * - `doubt`: the refresh token may have been used.
 * - `settings`: the client or its request must be corrected.
 */
type Verdict = "ended" | "place" | "early" | "unclear" | "later" | "doubt" | "settings"

type Row = readonly [service: string, status: number, body: unknown, verdict: Verdict, from: string]

const described = (error: string, description: string): object => ({
  error,
  error_description: description,
})

const ANSWERS: readonly Row[] = [
  [
    "Exact Online",
    400,
    described("access_denied", "Rate limit exceeded: access_token not expired"),
    "early",
    "websmurf/laravel-exact-online issue 31",
  ],
  [
    "Exact Online",
    400,
    described(
      "invalid_request",
      "The refresh token expired at 10/11/2022 9:18:20 PM and it is now 10/28/2022 4:15:50 PM.",
    ),
    "ended",
    "websmurf/laravel-exact-online issue 23",
  ],
  [
    "Exact Online",
    400,
    described("invalid_grant", "Token is not allowed, because of invalid or empty chainId"),
    "ended",
    "picqer/exact-php-client issue 471",
  ],
  [
    "Salesforce",
    400,
    described("invalid_grant", "ip restricted"),
    "place",
    "forceworkbench/forceworkbench issue 772",
  ],
  [
    "Salesforce",
    400,
    described("invalid_grant", "expired access/refresh token"),
    "ended",
    "restforce/restforce issue 81",
  ],
  [
    "Microsoft Entra ID",
    400,
    {
      ...described(
        "invalid_grant",
        "AADSTS53003: Access has been blocked by Conditional Access policies. The access policy does not allow token issuance.",
      ),
      error_codes: [53003],
    },
    "place",
    "OfficeDev/BotBuilder-MicrosoftTeams issue 284",
  ],
  [
    "Microsoft Entra ID",
    400,
    {
      ...described(
        "invalid_grant",
        "AADSTS70043: The refresh token has expired or is invalid due to sign-in frequency checks by conditional access.",
      ),
      error_codes: [70043],
      suberror: "token_expired",
    },
    "ended",
    "simonrob/email-oauth2-proxy issue 181",
  ],
  [
    "Microsoft Entra ID",
    400,
    described(
      "invalid_grant",
      "AADSTS530084: Access has been blocked by conditional access token protection policy configured by this organization.",
    ),
    "place",
    "Azure/azure-dev issue 7704",
  ],
  [
    "Strava",
    400,
    {
      message: "Bad Request",
      errors: [{ resource: "RefreshToken", field: "refresh_token", code: "invalid" }],
    },
    "ended",
    "dreeveapp/dreeve issue 1449",
  ],
  [
    "Fitbit",
    400,
    {
      errors: [
        {
          errorType: "invalid_grant",
          message:
            "Refresh token invalid: ------. Visit https://dev.fitbit.com/docs/oauth2 for more information on the Fitbit Web API authorization process.",
        },
      ],
      success: false,
    },
    "ended",
    "aarondcoleman/Fitbit.NET issue 320",
  ],
  [
    "Fitbit",
    400,
    {
      errors: [
        {
          errorType: "invalid_request",
          message:
            "Missing parameters: refresh_token Visit https://dev.fitbit.com/docs/oauth2 for more information on the Fitbit Web API authorization process.",
        },
      ],
      success: false,
    },
    "settings",
    "lukasolson/fitbit-node issue 7",
  ],
  [
    "Charles Schwab",
    400,
    described(
      "unsupported_token_type",
      '400 Bad Request: "{"error_description":"Exception while authenticating refresh token [tokenDigest=-, Exception=Failed refresh token authentication [tokenDigest=-]]","error":"refresh_token_authentication_error"}"',
    ),
    "ended",
    "tylerebowers/Schwabdev issue 40",
  ],
  [
    "Forgejo",
    400,
    described("unauthorized_client", "token was already used"),
    "ended",
    "go-gitea/gitea handleRefreshToken",
  ],
  ["Zoho", 200, { error: "invalid_code" }, "ended", "Weble/ZohoBooksApi issue 84"],
  [
    "Google",
    400,
    described("invalid_grant", "Token has been expired or revoked."),
    "ended",
    "apache/opendal issue 3901",
  ],
  [
    "Google",
    400,
    described("invalid_grant", "Bad Request"),
    "ended",
    "google/gmail-oauth2-tools issue 29",
  ],
  [
    "Google",
    400,
    described("invalid_grant", "reauth related error (invalid_rapt)"),
    "ended",
    "anthropics/blobfile pull 2",
  ],
  [
    "Google",
    400,
    "<HTML>\n<HEAD>\n<TITLE>Error processing OAuth 2 request</TITLE>\n</HEAD>\n</HTML>",
    "doubt",
    "erebusnz/gapi-google-analytics-php-interface issue 98",
  ],
  [
    "OpenAI",
    401,
    {
      error: {
        message:
          "Your refresh token has already been used to generate a new access token. Please try signing in again.",
        type: "invalid_request_error",
        param: null,
        code: "refresh_token_reused",
      },
    },
    "ended",
    "Lampese/codex-switcher issue 37",
  ],
  [
    "Auth0",
    403,
    described("invalid_grant", "Unknown or invalid refresh token."),
    "ended",
    "auth0/Auth0.swift issue 819",
  ],
  ["QuickBooks", 400, { error: "invalid_grant" }, "ended", "intuit/oauth-jsclient issue 77"],
  [
    "QuickBooks",
    400,
    described("invalid_grant", "Incorrect or invalid refresh token"),
    "ended",
    "routablehq/python-quickbooks issue 272",
  ],
  [
    "Meetup",
    400,
    described("invalid_grant", "Unknown or previously used refresh_token"),
    "ended",
    "meetuparchive/api issue 110",
  ],
  [
    "Spotify",
    400,
    described("invalid_grant", "Refresh token revoked"),
    "ended",
    "barmiro/SYSH issue 8",
  ],
  [
    "Spotify",
    400,
    described("invalid_grant", "Invalid refresh token"),
    "ended",
    "novatorem/novatorem issue 74",
  ],
  [
    "HubSpot",
    400,
    { status: "BAD_REFRESH_TOKEN", message: "missing or invalid refresh token" },
    "ended",
    "HGData/mk-node-hubspot issue 64, supaglue-labs/supaglue pull 1935",
  ],
  [
    "Planning Center",
    401,
    described(
      "invalid_grant",
      "The provided authorization grant is invalid, expired, revoked, does not match the redirection URI used in the authorization request, or was issued to another client.",
    ),
    "ended",
    "planningcenter/developers issue 584",
  ],
  [
    "KSeF",
    403,
    {
      title: "Request blocked",
      detail: "",
      status: 403,
      security: { clientIp: "-", incidentId: "-" },
    },
    "place",
    "CIRFMF/ksef-api issue 761",
  ],
  [
    "Anthropic",
    400,
    described("invalid_grant", "Refresh token not found or invalid"),
    "ended",
    "Wei-Shaw/sub2api pull 2856",
  ],
  [
    "Twitch",
    400,
    { message: "Invalid refresh token", status: 400 },
    "ended",
    "Teekeks/pyTwitchAPI issue 37",
  ],
  // Oura has moved its token endpoint, and the old one rejects every refresh.
  [
    "Oura",
    400,
    described("invalid_request", "Invalid request"),
    "settings",
    "louispires/Oura-Home-Assistant-Integration issues 61 and 68",
  ],
  [
    "Supabase Auth",
    400,
    described("invalid_grant", "Invalid Refresh Token: Refresh Token Not Found"),
    "ended",
    "supabase/auth-py issue 353",
  ],
  ["Slack", 200, { ok: false, error: "invalid_refresh_token" }, "ended", "CogniQ/CogniQ issue 72"],
  [
    "Slack",
    200,
    { ok: false, error: "accesslimited" },
    "place",
    "api.slack-gov.com/methods/oauth.v2.exchange",
  ],
  [
    "Keycloak",
    400,
    described("invalid_grant", "Token is not active"),
    "ended",
    "keycloak/keycloak issue 39266",
  ],
  [
    "Keycloak",
    400,
    described("invalid_grant", "Session not active"),
    "ended",
    "fa-fifi/keycloak_wrapper issue 57",
  ],
  [
    "Zoom",
    400,
    { reason: "Invalid Token!", error: "invalid_grant" },
    "ended",
    "raycast/extensions issue 10896",
  ],
  [
    "GitHub",
    200,
    described("bad_refresh_token", "The refresh token passed is incorrect or expired."),
    "ended",
    "interlink-hq/interLink pull 262",
  ],
  [
    "Dropbox",
    400,
    described("invalid_grant", "refresh token is invalid or revoked"),
    "ended",
    "nextcloud/integration_dropbox issue 34",
  ],
  ["Zapier", 400, { error: "invalid grant" }, "ended", "preritdas/jeeves-v2 issue 98"],
  [
    "EVE Online",
    500,
    { Message: "An error has occurred." },
    "doubt",
    "ccpgames/sso-issues issue 58",
  ],
  ["SoundCloud", 429, "", "later", "soundcloud/api issue 123"],
  [
    "Acquia Reservoir",
    400,
    {
      error: "invalid_grant",
      message:
        "The provided authorization grant (e.g., authorization code, resource owner credentials) or refresh token is invalid, expired, revoked, does not match the redirection URI used in the authorization request, or was issued to another client.",
      hint: "Check the configuration to see if the grant is enabled.",
    },
    "ended",
    "acquia/reservoir issue 62",
  ],
]

function verdictOf(status: number, body: unknown): Verdict {
  const outcome = judge(status, { body })
  switch (outcome.type) {
    case "rejected":
      return "ended"
    case "retry-later":
      return outcome.refusal ?? "later"
    case "misconfigured":
      return "settings"
    case "in-doubt":
    case "unspent":
    case "granted":
      return "doubt"
    default:
      return outcome satisfies never
  }
}

describe("real answers to a refresh", () => {
  test.each(ANSWERS)("%s, %i with %j: %s (%s)", (_service, status, body, verdict) => {
    expect(verdictOf(status, body)).toBe(verdict)
  })

  test("there are at least 40 real answers, of at least 20 services", () => {
    expect(ANSWERS.length).toBeGreaterThanOrEqual(40)
    expect(new Set(ANSWERS.map(([service]) => service)).size).toBeGreaterThanOrEqual(20)
  })
})

test("no error code says two things about a refresh token", () => {
  const codes = REFUSAL_KINDS.flatMap((kind) => codesOf(kind))
  expect(codes).toEqual([...new Set(codes)])
})

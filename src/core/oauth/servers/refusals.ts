/**
 * What a server's "no" means. This is the only place that knows the error codes and sentences of
 * servers: what each says about the refresh token, where that can be read, and which text the user
 * gets. `answers/dialects.ts` finds them in a response, and `answers/outcome.ts` decides what
 * follows.
 *
 * Only `dead` invalidates a login. After any other rejection the login is kept.
 *
 * To add a service, add its codes or its sentence here, with the place where the response can be
 * read. Also add the whole response to `test/core/oauth/answers/real-answers.test.ts`.
 *
 * Web pages load the codes to explain a cause, so each is written once and without its source.
 */

/** What a server's rejection says about the refresh token. {@link REFUSALS} explains each kind. */
export type RefusalKind =
  | "place"
  | "early"
  | "dead"
  | "user"
  | "conflict"
  | "throttled"
  | "unavailable"
  | "unsupported"
  | "target"
  | "client"
  | "grant"
  | "request"
  | "server"
  | "unclear"

/** The names of the texts for users in `core/status/texts.ts`. */
type RefusalText =
  | "busy"
  | "client_refused"
  | "conflict"
  | "grant_refused"
  | "login_ended"
  | "proof_needed"
  | "refused_early"
  | "refused_here"
  | "request_refused"
  | "server_failed"
  | "target_refused"
  | "unclear_refusal"

/**
 * For each kind the text that the user gets, then the error codes in lower case. If a response has
 * codes of several kinds, the kind that comes first here counts.
 */
const REFUSALS: Readonly<Record<RefusalKind, readonly [text: RefusalText, ...codes: string[]]>> = {
  /**
   * The server rejects this device or its network, and would accept the refresh token from
   * elsewhere.
   */
  place: [
    "refused_here",
    // Slack: api.slack-gov.com/methods/oauth.v2.exchange
    "accesslimited",
    // A firewall in front of Amazon Cognito: docs.aws.amazon.com GetTokensFromRefreshToken
    "forbiddenexception",
    // quorate's own word for a CDN's challenge (`answers/headers.ts`)
    "bot_challenge",
    // Entra ID wants another authentication step, or a device that the company manages. It asks
    // for neither if the request comes from the user's usual device or network. See
    // learn.microsoft.com/entra/identity-platform/reference-error-codes, and Azure/azure-dev
    // issue 7704.
    `aadsts50005 aadsts50053 aadsts50074 aadsts50076 aadsts50079 aadsts50097 aadsts50129
      aadsts50131 aadsts50155 aadsts50158 aadsts50187 aadsts53000 aadsts53001 aadsts53002 aadsts53003
      aadsts53004 aadsts53011 aadsts530034 aadsts530035 aadsts530084 aadsts80012`,
  ],
  /** The server gives no new token yet, because the current one is still valid. */
  early: ["refused_early"],
  /** The refresh token is rejected permanently. */
  dead: [
    "login_ended",
    // RFC 6749 section 5.2; OpenID Connect Core section 3.1.2.6
    "invalid_grant interaction_required login_required consent_required",
    // GitHub: interlink-hq/interLink pull 262
    "bad_refresh_token",
    // Slack: CogniQ/CogniQ issue 72, hexdocs.pm/slack_kit Slack.Web.Oauth.V2.User
    "invalid_refresh_token token_revoked token_expired account_inactive",
    // OpenAI: Lampese/codex-switcher issue 37, openai/codex codex-rs/login/src/auth/manager.rs
    `refresh_token_reused refresh_token_expired refresh_token_invalidated refresh_token_revoked`,
    // Supabase Auth: supabase.com/docs/guides/auth/debugging/error-codes, and error-codes.ts of
    // @supabase/auth-js
    `refresh_token_already_used refresh_token_not_found session_not_found session_expired
      user_banned user_disabled inactive_user`,
    // Amazon Cognito: docs.aws.amazon.com GetTokensFromRefreshToken
    "refreshtokenreuseexception notauthorizedexception usernotfoundexception",
    // AWS IAM Identity Center: docs.aws.amazon.com com.amazonaws.services.ssooidc.model
    "invalidgrantexception expiredtokenexception",
    // Google: anthropics/blobfile pull 2
    "invalid_rapt",
    // Zoho: Weble/ZohoBooksApi issue 84
    "invalid_code",
    // Entra ID: learn.microsoft.com/entra/identity-platform/reference-error-codes
    `aadsts50057 aadsts50078 aadsts50089 aadsts50132 aadsts50133 aadsts50173 aadsts65001
      aadsts70000 aadsts70008 aadsts70043 aadsts700081 aadsts700082 aadsts700084 aadsts7000012`,
  ],
  /**
   * The server wants another authentication step, which only a login provides. That doesn't prove
   * the refresh token invalid, because the demand may depend on the network or be withdrawn.
   */
  user: [
    "unclear_refusal",
    // Auth0: auth0/Auth0.Android issue 562
    "mfa_required",
    // WorkOS: workos/workos-node pull 1100
    "mfa_enrollment sso_required",
  ],
  /** Another request for the same token is being handled, or has already completed. */
  conflict: ["conflict", "conflict concurrent_refresh over_concurrency_limit refresh_conflict"],
  /** Ask again later. The server counted the requests before it looked at the refresh token. */
  throttled: [
    "busy",
    `slow_down ratelimited rate_limited rate_limit_error rate_limit_exceeded too_many_requests
      over_request_rate_limit toomanyrequestsexception limitexceededexception slowdownexception`,
  ],
  /** Ask again later. The server doesn't say how far the request got. */
  unavailable: [
    "busy",
    // The numbers of Entra ID say more than the error code beside them. For example, 50196 stops a
    // client that asks too often, and it comes with `invalid_grant`.
    `temporarily_unavailable overloaded_error request_timeout service_unavailable
      team_added_to_org unknown_error aadsts50196 aadsts90033 aadsts90055`,
  ],
  /**
   * The server wants a proof that this client can't give (DPoP, attestation). The same request
   * would always be rejected.
   */
  unsupported: ["proof_needed", "use_dpop_nonce invalid_dpop_proof use_attestation_challenge"],
  /**
   * The server wants the token to be for another API (RFC 8707). oidc-provider uses up the refresh
   * token before it looks at the API.
   */
  target: ["target_refused", "invalid_target"],
  /** The client is rejected because its ID or its secret is wrong. */
  client: [
    "client_refused",
    `invalid_client deleted_client disabled_client incorrect_client_credentials invalid_client_id
      bad_client_secret client_not_found resourcenotfoundexception invalidclientexception aadsts70001
      aadsts70002 aadsts700016 aadsts7000215 aadsts7000222 aadsts90002`,
  ],
  /** The client isn't allowed to refresh. */
  grant: [
    "grant_refused",
    `unauthorized_client unsupported_grant_type unauthorizedclientexception
      unsupportedgranttypeexception`,
  ],
  /** The request is rejected. */
  request: [
    "request_refused",
    `invalid_request invalid_scope invalid_request_error invalidparameterexception
      invalidrequestexception invalidscopeexception idempotency_key_reused`,
  ],
  /** Something failed on the server. */
  server: [
    "server_failed",
    `server_error internal_error internal_server_error api_error internalerrorexception
      fatal_error`,
  ],
  /**
   * The server rejects something, but the code doesn't say what. Exact Online sends `access_denied`
   * if it is asked too early. An API's gateway on the way to the server sends `invalid_token` (RFC
   * 6750 section 3.1), because it takes the request for a call without an access token.
   */
  unclear: ["unclear_refusal", "access_denied invalid_token"],
}

export const REFUSAL_KINDS: readonly RefusalKind[] = Object.keys(REFUSALS) as RefusalKind[]

/** Returns the error codes of this kind. */
export function codesOf(kind: RefusalKind): readonly string[] {
  const [, ...codes] = REFUSALS[kind]
  return codes.flatMap((some) => some.split(/\s+/))
}

const KIND_OF_CODE: ReadonlyMap<string, RefusalKind> = new Map(
  REFUSAL_KINDS.flatMap((kind) => codesOf(kind).map((code) => [code, kind] as const)),
)

/** Returns the kind of an error code. Null if quorate doesn't know the code. */
export function kindOfCode(code: string): RefusalKind | null {
  return KIND_OF_CODE.get(code) ?? null
}

/** Returns which text the user gets. */
export function textOfKind(kind: RefusalKind): RefusalText {
  return REFUSALS[kind][0]
}

/**
 * The issuers whose 400 without a body means that the refresh token is no longer valid. From any
 * other server such a response proves nothing, because it may come from a middlebox. These are the
 * usual names of Glewlwyd's plugins.
 */
export const EMPTY_400_ISSUER_PATTERN: RegExp = /\/api\/(?:glwd|oidc)(?:\/|$)/

/** What a sentence means, and the code to report for it. */
export type ErrorMessageRule = readonly [sentence: RegExp, kind: RefusalKind, code: string]

/** Sentences that count more than the code beside them. */
export const OVERRIDING_MESSAGE_RULES: readonly ErrorMessageRule[] = [
  // Ory Hydra sends `invalid_request` when two requests collide in its store, and Salesforce sends
  // `invalid_grant`.
  [
    /multiple concurrent requests using the same token|token request is already being processed/i,
    "conflict",
    "concurrent_refresh",
  ],
  // X: plhery/node-twitter-api-v2 issue 496
  [/^value passed for the token was invalid\.?$/i, "dead", "invalid_token"],
  // Forgejo and Gitea, with `unauthorized_client`: go-gitea/gitea `handleRefreshToken`
  [/^token was already used$/i, "dead", "invalid_refresh_token"],
  // Charles Schwab: tylerebowers/Schwabdev issue 40
  [/\brefresh_token_authentication_error\b/, "dead", "invalid_token"],
  // Salesforce: forceworkbench/forceworkbench issue 772, sfdx-actions/setup-sfdx issue 17
  [/^ip restricted\b/i, "place", "ip_restricted"],
  // Exact Online: websmurf/laravel-exact-online issue 31
  [/\baccess_?token not expired\b/i, "early", "token_not_expired"],
]

/**
 * Sentences that count if the code beside them is missing, or is one that some servers use for
 * everything.
 */
export const FALLBACK_MESSAGE_RULES: readonly ErrorMessageRule[] = [
  // "Unknown or invalid refresh token", "expired access/refresh token"
  [
    /\b(?:bad|expired|inactive|incorrect|invalid|revoked|unknown|unrecognized|used)(?: or \w+)? (?:the |your )?(?:(?:access|oauth2?) ?(?:\/|or) ?)?refresh[ _-]?token\b/i,
    "dead",
    "invalid_refresh_token",
  ],
  // "The refresh token passed is incorrect or expired", "refresh_token not found"
  [
    /\brefresh[ _-]?token['"]?(?! grant| type)(?: [^ ]+){0,4}? (?:bad|expired|inactive|incorrect|invalid|revoked|unknown|unrecognized|used|not (?:active|found|recognized|valid)|not be found|does not exist|no longer valid)\b/i,
    "dead",
    "invalid_refresh_token",
  ],
  // Google, Linear
  [/^token has (?:already )?been (?:expired or )?revoked\b/i, "dead", "invalid_refresh_token"],
  [/\btoo many requests?\b/i, "throttled", "too_many_requests"],
  // Auth0 and Atlassian write `Unauthorized` about a wrong secret, with the code `access_denied`.
  // Withings has a sentence of its own.
  [
    /^unauthorized$|\b(?:invalid|wrong|unknown) client[ _-]?(?:id|secret)\b/i,
    "client",
    "invalid_client",
  ],
]

/**
 * Checks the options that describe an authorization server and a client: each one by itself, and
 * whether they fit together. It doesn't check whether the server exists, or knows the client.
 *
 * `entries.ts` checks the same settings again when they are in the log, but not their URLs. The way
 * in which a platform reads URLs may change between versions, and either all members must accept an
 * entry or none.
 */

import * as z from "zod"
import { isLoopback } from "../../../core/oauth/loopback.ts"
import { parseReplayPolicy } from "../../../core/oauth/policy.ts"
import { CLIENTS_MAX, type KnownProvider } from "../../../core/oauth/provider.ts"
import type { ClientAuthentication } from "../../../core/oauth/types.ts"
import { headersProblem } from "../../../core/oauth/request-format.ts"
import { SETTING_DEFAULTS, providerOf } from "./settings.ts"

/**
 * The authorization server and the client. Required for a new cluster. A later version of the
 * application may change every setting. For another server or client it also needs `replaces`.
 */
export interface ProviderOptions {
  /**
   * The server's issuer (RFC 8414). Either this or `tokenEndpoint` is required. `http:` is allowed
   * only on loopback.
   */
  readonly issuer?: string | undefined
  /** The token endpoint, for a server that doesn't publish metadata. */
  readonly tokenEndpoint?: string | undefined
  /**
   * The authorization endpoint. This option and the next two override the server's metadata, for
   * logins and logouts on this device only.
   */
  readonly authorizationEndpoint?: string | undefined
  /** The device authorization endpoint (RFC 8628). */
  readonly deviceEndpoint?: string | undefined
  /** The token revocation endpoint (RFC 7009). */
  readonly revocationEndpoint?: string | undefined
  /** The OAuth client ID (RFC 6749 §2.2). */
  readonly clientId: string
  /**
   * The client secret, if there is one. It is replicated to all devices, encrypted like a refresh
   * token, so you only have to set a new one on one device.
   */
  readonly clientSecret?: string | undefined
  /**
   * How the client authenticates.
   *
   * @defaultValue `client_secret_basic` (RFC 6749 §2.3.1) if there is a secret, otherwise `none`
   */
  readonly clientAuthentication?: ClientAuthentication | undefined
  /**
   * The scopes to request, separated by spaces. The status names those that the current login
   * didn't request, as `missingScope`.
   *
   * @defaultValue `offline_access`, with `openid`, if the server's metadata lists them. Otherwise
   * its only scope, what quorate knows about the server, or the server's default
   */
  readonly scope?: string | undefined
  /**
   * What the server does if a refresh token is used twice: `strict`, `reject`, `multi-use`,
   * `confirm`, `idempotent` or `grace:SECONDS[:same|:new]`. If the cluster has another policy, this
   * device follows the stricter one.
   *
   * Declare it if you know it. After a 5xx, an assumed `strict` resends within seconds, in the hope
   * of a grace period. A declared one first uses up a valid access token.
   *
   * @defaultValue what quorate knows about the server, otherwise `strict` is assumed
   */
  readonly replayPolicy?: ReplayPolicyText | undefined
  /**
   * How requests to the token endpoint are encoded. With `json`, the other endpoints get a form
   * first, and JSON if they reject it.
   *
   * @defaultValue what the login was made with, otherwise `form` (RFC 6749 §3.2)
   */
  readonly encoding?: "form" | "json" | undefined
  /**
   * Fixed headers for discovery, logins, refreshes and revocations. They never follow a redirect to
   * another origin. They are replicated with the login, encrypted like its refresh token.
   *
   * @defaultValue those that the login was made with
   */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /**
   * The server and client that earlier versions of the application used, or a list of all of them.
   * The profile then opens with its devices, and asks for one new login. Devices without the update
   * can't refresh that login. Not for fleets.
   */
  readonly replaces?: ReplacedProvider | readonly ReplacedProvider[] | undefined
}

/** A replay policy. The other texts are of the form `grace:SECONDS[:same|:new]`. */
export type ReplayPolicyText =
  | "strict"
  | "reject"
  | "multi-use"
  | "confirm"
  | "idempotent"
  | (string & {})

/** A server and a client, as an earlier version of the application named them. */
type ReplacedProvider = Pick<ProviderOptions, "issuer" | "tokenEndpoint" | "clientId">

/** The options that can be changed for the whole cluster. Each device has its own endpoints. */
export type ProviderChange = Partial<
  Omit<
    ProviderOptions,
    | "authorizationEndpoint"
    | "deviceEndpoint"
    | "revocationEndpoint"
    | "encoding"
    | "headers"
    | "replaces"
  >
>

/** {@link ProviderOptions} with all defaults. */
export type ResolvedProviderOptions = KnownProvider

const URL_LENGTH_MAX = 2_048
const DOCUMENT = /\/\.well-known\/(?:openid-configuration|oauth-authorization-server)/

const url = (isIssuer: boolean): z.ZodType<string> =>
  z.string().superRefine((text, context) => {
    for (const message of urlProblems(text, isIssuer)) context.addIssue(message)
  })

/**
 * A client ID or a secret, which is printable ASCII (RFC 6749 appendix A). If there is a line break
 * in it, the application has probably read it from a file and forgotten to remove the line end.
 */
const printable = (max: number): z.ZodType<string> =>
  z
    .string()
    .min(1)
    .max(max)
    .regex(/^[\x20-\x7e]*$/, "must be printable ASCII, without line breaks")
    .refine((text) => text.trim() !== "" || text === "", "must not be blank")

/** RFC 6749 §3.3. */
const scope = z
  .string()
  .max(16_384)
  .regex(
    /^[\x21\x23-\x5b\x5d-\x7e]+(?: [\x21\x23-\x5b\x5d-\x7e]+)*$/,
    "must be words of printable ASCII separated by single spaces; omit it for the default",
  )

const replayPolicy = z.string().superRefine((text, context) => {
  const policy = parseReplayPolicy(text)
  if (!policy.ok) context.addIssue(policy.problem)
})

const headers = z.record(z.string(), z.string()).superRefine((given, context) => {
  const problem = headersProblem(Object.entries(given))
  if (problem !== null) context.addIssue(problem)
})

/** Ignores other settings, so that an application can pass its earlier options unchanged. */
const replaced = z
  .object({
    issuer: url(true).optional(),
    tokenEndpoint: url(false).optional(),
    clientId: printable(1_024),
  })
  .refine(
    (one) => (one.issuer ?? one.tokenEndpoint) !== undefined,
    "needs an issuer or a tokenEndpoint",
  )

/**
 * Returns the problems of values that are valid by themselves but contradict each other. This also
 * runs if another field is invalid, so that everything is reported at once.
 */
function contradictions(given: Readonly<Record<string, unknown>>): readonly [string, string][] {
  const { issuer, tokenEndpoint, clientSecret, clientAuthentication } = given
  const found: [string, string][] = []
  if (issuer === undefined && tokenEndpoint === undefined) {
    found.push(["issuer", "is missing; set it or provider.tokenEndpoint"])
  }
  const [mine, its] = [schemeOf(tokenEndpoint), schemeOf(issuer)]
  if (mine !== null && its !== null && mine !== its) {
    found.push(["tokenEndpoint", `is ${mine} and provider.issuer is ${its}; both must be the same`])
  }
  const method = clientAuthentication
  if (method === "none" && clientSecret !== undefined) {
    found.push(["clientAuthentication", "is none; omit either it or provider.clientSecret"])
  }
  if (String(method).startsWith("client_secret_") && clientSecret === undefined) {
    found.push(["clientSecret", "is missing, but provider.clientAuthentication needs it"])
  }
  const isBasic = clientSecret !== undefined && method !== "client_secret_post"
  if (isBasic && Object.keys(given["headers"] ?? {}).some((name) => /^authorization$/i.test(name)))
    found.push(["headers", "authorization carries provider.clientSecret; omit one of the two"])
  return found
}

function schemeOf(value: unknown): "http" | "https" | null {
  const scheme = typeof value === "string" ? URL.parse(value)?.protocol : undefined
  return scheme === "https:" ? "https" : scheme === "http:" ? "http" : null
}

/** Checks the options and adds the defaults. @internal */
export const provider: z.ZodType<ResolvedProviderOptions> = z
  .strictObject({
    issuer: url(true).optional(),
    tokenEndpoint: url(false).optional(),
    authorizationEndpoint: url(false).optional(),
    deviceEndpoint: url(false).optional(),
    revocationEndpoint: url(false).optional(),
    clientId: printable(1_024),
    clientSecret: printable(4_096).optional(),
    clientAuthentication: z
      .literal(["none", "client_secret_basic", "client_secret_post"])
      .optional(),
    scope: scope.optional(),
    replayPolicy: replayPolicy.optional(),
    encoding: z.literal(["form", "json"]).optional(),
    headers: headers.optional(),
    replaces: z
      .preprocess((given) => [given].flat(), z.array(replaced).max(CLIENTS_MAX))
      .optional(),
  })
  .superRefine(
    (value, context) => {
      for (const [field, message] of contradictions(value)) {
        context.addIssue({ code: "custom", path: [field], message })
      }
    },
    { when: ({ value }) => typeof value === "object" && value !== null },
  )
  .transform((value) => {
    const policy = parseReplayPolicy(value.replayPolicy ?? "strict")
    return providerOf(value, policy.ok ? policy.value : SETTING_DEFAULTS.replayPolicy)
  })

/**
 * Returns the reasons why a URL can't be used. Tokens need TLS, except on this machine. A URL must
 * not contain a user or a fragment, and an issuer must not contain a query (RFC 8414 §2).
 */
function urlProblems(text: string, isIssuer: boolean): readonly string[] {
  if (text.length > URL_LENGTH_MAX) return [`must not be longer than ${URL_LENGTH_MAX}`]
  const parsed = URL.parse(text)
  if (parsed === null || (parsed.protocol !== "https:" && parsed.protocol !== "http:")) {
    return ["must be a URL that begins with https://, or with http:// on this machine"]
  }
  const problems: string[] = []
  if (parsed.protocol === "http:" && !isLoopback(parsed.hostname)) {
    problems.push("must be an https URL; http is for loopback only")
  }
  // `URL` silently drops line breaks and spaces at the ends. But the server compares this text
  // letter by letter.
  if (/[^\x21-\x7e]/.test(text)) problems.push("must be printable ASCII without spaces")
  if (parsed.username !== "" || parsed.password !== "")
    problems.push("must not contain a user name")
  if (text.includes("#")) problems.push("must not have a fragment")
  if (isIssuer && text.includes("?")) problems.push("must not have a query")
  if (isIssuer && DOCUMENT.test(parsed.pathname)) {
    problems.push("must be the issuer itself, without /.well-known/ and what follows")
  }
  return problems
}

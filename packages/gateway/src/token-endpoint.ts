/**
 * Answers programs that only know OAuth, like the token endpoint of their own server (RFC 6749 §6).
 * Such a program has a placeholder instead of its refresh token. It gets the login's access token,
 * and the same placeholder again.
 *
 * A program gives up when it hears that its login has ended. So the gateway says that only if it is
 * certain. In all other cases it tells the program to ask again later.
 */

import { isQuorateError } from "#base/errors"
import { keyOfTarget } from "#oauth/targets"
import { asksForLogin } from "#status/advice"
import { isDpopBound } from "#http/authorization"
import { raceWithAbort } from "#system/keep-alive"
import type { JsonObject } from "#oauth/json"
import { loginFactsOf } from "#plugin/handover"
import type { Permit } from "./access.ts"
import type { AccountService } from "./accounts.ts"
import { finishInterruptedMoves } from "./adopted.ts"
import { isSharedClient } from "./clients.ts"
import { rewriteHintForCli } from "./command-words.ts"
import { PLACEHOLDER_EXPIRY_FIELDS, TOKEN_PATH } from "./oauth-constants.ts"
import type { OAuthForm } from "./oauth-form.ts"
import { OneTokenServers } from "./one-token-servers.ts"
import { noteRequest } from "./program-notes.ts"
import { requestsNarrowerScope, targetForRequest } from "./requested-target.ts"
import {
  expiryBeforeRefresh,
  type ExpiryRule,
  realExpiry,
  shortExpiry,
  type StatedToken,
} from "./stated-expiry.ts"
import type { TargetTokenSource } from "./tokens.ts"
import { cliPrefixForProfile } from "./user-logins.ts"

export const REVOCATION_PATH = "/oauth/revoke"

/**
 * How long to wait for a token before answering "try again later", in ms. Programs soon give up a
 * request, and repeat it by themselves.
 */
const WAIT_MS = 5_000
/** A program that asks again within this time, in ms, hasn't received the last response. */
const SEEN_MS = 60_000

const LOG_IN = "run `quorate login`"
const SEE_STATUS = "`quorate status` says how to log in again"

export interface OAuthAnswer {
  readonly status: number
  readonly body: JsonObject
}

export function oauthErrorResponse(
  status: number,
  error: string,
  description: string,
): OAuthAnswer {
  return { status, body: { error, error_description: description } }
}

/** The program has to ask again later. */
function unavailable(description: string): OAuthAnswer {
  return oauthErrorResponse(503, "temporarily_unavailable", description)
}

export const UNKNOWN_PLACEHOLDER: OAuthAnswer = oauthErrorResponse(
  400,
  "invalid_grant",
  "this is not a placeholder of this gateway: run `quorate gateway secret NAME --refresh-token`",
)

/**
 * For a program that was running when its login moved, and for a file from a device whose quorate
 * doesn't tell the others about its programs. The login hasn't ended. A program that was told so
 * might delete the one that its file has now.
 */
export const LOGIN_HAS_MOVED: OAuthAnswer = unavailable(
  "this gateway doesn't know this refresh token. If the program's login has moved, start the program again, or run `quorate adopt FILE` here. If its placeholder is mistyped or revoked, run `quorate gateway secret NAME --refresh-token`",
)

/**
 * For a program that uses quorate's login but wants to log in by itself, as
 * `rclone config reconnect` does.
 */
export const LOGIN_UNSUPPORTED_RESPONSE: OAuthAnswer = oauthErrorResponse(
  400,
  "unsupported_grant_type",
  "this program uses quorate's login. If that has ended, `quorate status` says how to log in " +
    "again. `quorate release FILE` gives the program a login of its own",
)

/**
 * The metadata of RFC 8414, for libraries that look for the endpoint.
 *
 * @param origin the gateway's address, as the client calls it.
 */
export function authorizationServerMetadata(origin: string): JsonObject {
  return {
    issuer: origin,
    token_endpoint: `${origin}${TOKEN_PATH}`,
    revocation_endpoint: `${origin}${REVOCATION_PATH}`,
    grant_types_supported: ["refresh_token"],
    response_types_supported: ["none"],
    token_endpoint_auth_methods_supported: ["none", "client_secret_basic", "client_secret_post"],
  }
}

interface GivenToken {
  readonly accessToken: string
  readonly atMs: number
  /** False if the program got this token because its API had rejected the one before. */
  readonly mayBeRefused: boolean
  readonly isOverdue: boolean
  readonly isProvisional: boolean
}

export class TokenEndpoint {
  /** The last token that each client got for each target. */
  readonly #given = new Map<string, GivenToken>()
  readonly #oneTokenServers = new OneTokenServers()

  async refresh(
    form: OAuthForm,
    placeholder: string,
    entering: Promise<AccountService>,
    permit: Permit,
    signal: AbortSignal,
  ): Promise<OAuthAnswer> {
    const late = AbortSignal.timeout(WAIT_MS)
    try {
      // The gateway may have to open another login of the user first. If that takes too long, it
      // continues in the background, and the next request finds it done.
      const service = await raceWithAbort(entering, late)
      const { clientFiles, session } = service
      if (clientFiles !== null) {
        noteRequest(clientFiles, permit.client)
        await raceWithAbort(finishInterruptedMoves(clientFiles, session, placeholder), late)
      }
      if (form["grant_type"] !== "refresh_token")
        return oauthErrorResponse(
          400,
          "unsupported_grant_type",
          "only the refresh_token grant is supported",
        )
      return await this.#tokenFor(form, placeholder, service, permit, signal)
    } catch (error) {
      if (!isQuorateError(error)) return unavailable("the gateway failed")
      if (error.code.startsWith("TARGET_"))
        return oauthErrorResponse(400, "invalid_target", error.message)
      if (error.kind === "login") {
        // The program may have got the login back while it waited.
        if (!permit.holds) return LOGIN_HAS_MOVED
        const usual = rewriteHintForCli(error.hint ?? LOG_IN)
        // The way to log in may name files, and the program may run on another machine.
        const hint = asksForLogin(error) && isSharedClient(permit.client) ? SEE_STATUS : usual
        const named = hint.replaceAll("`quorate ", `\`${cliPrefixForProfile(permit.account)} `)
        return oauthErrorResponse(400, "invalid_grant", `${error.message}: ${named}`)
      }
      return unavailable(error.message)
    }
  }

  async #tokenFor(
    form: OAuthForm,
    placeholder: string,
    service: AccountService,
    permit: Permit,
    signal: AbortSignal,
  ): Promise<OAuthAnswer> {
    const facts = loginFactsOf(service.session)
    const target = targetForRequest(form, facts, service.tokens.current?.scope ?? null)
    if (target === "unknown")
      return oauthErrorResponse(
        400,
        "invalid_target",
        "the login does not cover this API: see --target",
      )
    const source = await service.tokens.sourceFor(service.session, target)
    const key = `${permit.account} ${permit.client} ${target === null ? "" : keyOfTarget(target)}`
    const untilMs = performance.now() + WAIT_MS
    const rule = ruleFor(await this.#oneTokenServers.includes(facts), source, service)
    const given = this.#given.get(key)
    const rejected = given && tokenRefusedByApi(given, form, rule)
    const overdue = given?.isOverdue === true ? given.accessToken : undefined
    const stated = await rule.tokenFor({ overdue, rejected, signal, untilMs })
    const { token } = stated
    if (!permit.holds) return LOGIN_HAS_MOVED
    if (isDpopBound(token))
      return oauthErrorResponse(
        400,
        "invalid_request",
        "the login's tokens are bound to a key (DPoP)",
      )
    this.#rememberGiven(key, stated, rejected !== undefined)
    const body = {
      ...loginFactsOf(service.session).serverFields,
      access_token: token.accessToken,
      token_type: token.tokenType,
      expires_in: stated.expiresInSeconds,
      refresh_token: placeholder,
      ...PLACEHOLDER_EXPIRY_FIELDS,
      // Some libraries fail if the response names more scopes than they asked for.
      ...(token.scope !== null &&
        !requestsNarrowerScope(form, token.scope) && { scope: token.scope }),
    }
    return { status: 200, body }
  }

  #rememberGiven(key: string, stated: StatedToken, inPlace: boolean): void {
    const { isOverdue, isProvisional = false, token } = stated
    const [{ accessToken }, before] = [token, this.#given.get(key)]
    const first = { accessToken, atMs: performance.now(), mayBeRefused: !inPlace }
    const kept = before?.accessToken === accessToken ? before : first
    // The time that counts is that of the first response with a lasting expiry.
    const atMs = before?.isProvisional === true ? first.atMs : kept.atMs
    this.#given.set(key, { ...kept, atMs, isOverdue, isProvisional })
  }
}

/** @param hasOneToken null if that isn't known yet. */
function ruleFor(
  hasOneToken: boolean | null,
  source: TargetTokenSource,
  { session }: AccountService,
): ExpiryRule {
  if (hasOneToken === null) return shortExpiry(source)
  // The primary process of an older release doesn't say when it refreshes.
  const earlyMs = (): number => loginFactsOf(session).earlyRefreshMs ?? 0
  return hasOneToken
    ? expiryBeforeRefresh(source, earlyMs, () => session.status())
    : realExpiry(source)
}

/**
 * Returns the token that an API has rejected, as far as the request shows that. Codex says so in
 * its request. Other programs just ask again long before the stated expiry. A script that asks at
 * each start does the same, and must not cause a refresh each time. So after a program got a token
 * in place of a rejected one, asking again no longer counts as a rejection.
 */
function tokenRefusedByApi(
  { accessToken, atMs, isProvisional, mayBeRefused }: GivenToken,
  form: OAuthForm,
  rule: ExpiryRule,
): string | undefined {
  const isSaid = form["refresh_reason"] === "unauthorized_recovery"
  const isLate = !isProvisional && performance.now() - atMs >= SEEN_MS
  return isSaid || (isLate && mayBeRefused && !rule.mayBeExpiring(accessToken))
    ? accessToken
    : undefined
}

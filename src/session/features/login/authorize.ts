/**
 * Asks the user to authorize a login, with the browser or with a code for another device. Tokens
 * that can't be stored are revoked, so that no unused grant stays at the server.
 */

import {
  isQuorateError,
  type QuorateError,
  retryableError,
  refusedError,
} from "../../../core/base/errors.ts"
import { withLifetime, readTokenImport } from "../../../core/oauth/import.ts"
import { readTokens } from "../../../core/oauth/answers/tokens.ts"
import { asSecondLoginRisk } from "../../../core/oauth/servers/known-server.ts"
import type { ReplayPolicy } from "../../../core/oauth/types.ts"
import { certainReplayPolicy, type KnownProvider } from "../../../core/oauth/provider.ts"
import { TIMER_MS_MAX } from "../../../core/base/wait.ts"
import { checkParameters } from "../../../io/oauth/login/browser.ts"
import {
  askedText,
  deviceTimeoutHint,
  internalAddressHint,
  loginPageErrorHint,
  refreshTokenHint,
  sentences,
} from "../../../io/oauth/login/hints.ts"
import {
  type LoginResponse,
  type LoginServer,
  resolveLoginServer,
  withRefreshParameters,
} from "../../../io/oauth/login/login.ts"
import { loopbackRedirect } from "../../../io/oauth/login/loopback-redirect.ts"
import { revoke } from "../../../io/oauth/revoke.ts"
import type { LoginTokens } from "../../../core/ports/commands.ts"
import type { Coordinator, CurrentToken } from "../../../core/ports/coordinator.ts"
import type { LoginEnd, Redirect } from "../../../core/ports/redirect.ts"
import type { LoginOptions } from "../../contracts/types.ts"
import { raceWithAbort } from "../../../io/machine/keep-alive.ts"
import {
  type AnswerQueue,
  DEFAULT_REDIRECT_URI,
  usesLoopbackRedirect,
  type RedirectInbox,
} from "./redirect-inbox.ts"
import { runInteractiveLogin, customResultPageRenderer, chooseLoginFlow } from "./ask-person.ts"
import { parsePastedAddress } from "./remote-browser.ts"
import { LOGIN_TIMEOUT_MS } from "./time-limit.ts"
import type { KeepAccessToken } from "../../contracts/handover-types.ts"
import { revokesGrantsSeparately } from "../../profile/standby/matching.ts"
import type { RequestedAccess } from "./given-tokens.ts"

/** What a login asks the server for, and what becomes of its tokens. */
export interface LoginPlan {
  readonly provider: KnownProvider
  readonly server: LoginServer
  readonly asks: RequestedAccess
  /** For the authorization request. */
  readonly parameters: LoginOptions["parameters"]
  /** Stores the tokens. Calls `keep` once they must stay valid even if it fails. */
  readonly store: (
    login: LoginTokens,
    policy: ReplayPolicy | undefined,
    keep: () => void,
  ) => Promise<CurrentToken>
  /** False if revoking unused tokens could revoke the shared login with them. */
  readonly revokesUnused: boolean
}

/** How a login reaches the user and the authorization server. */
export interface LoginRequests {
  readonly resolveLoginServer: typeof resolveLoginServer
  readonly runInteractiveLogin: typeof runInteractiveLogin
  readonly revoke: typeof revoke
}

const OVER_HTTP: LoginRequests = { resolveLoginServer, runInteractiveLogin, revoke }

export function requestsOf({ loginRequests = OVER_HTTP }: AttemptDependencies): LoginRequests {
  return loginRequests
}

export interface AttemptDependencies {
  readonly loginRequests?: LoginRequests | undefined
  readonly coordinator: Pick<
    Coordinator,
    "readNews" | "confirmState" | "resume" | "status" | "subscribe" | "token"
  >
  readonly inbox: RedirectInbox
  readonly queue: AnswerQueue
  readonly keepAccessToken?: KeepAccessToken | undefined
  /** See `LogoutWatch`. If it returns true, the login's signal has aborted. */
  readonly hasLoggedOut?: (() => boolean) | undefined
}

/** Makes the plan, then asks the user, all within the login's time limit. */
export async function authorize(
  options: LoginOptions,
  dependencies: AttemptDependencies,
  makePlan: (ended: AbortSignal) => Promise<LoginPlan>,
): Promise<CurrentToken> {
  const { parameters = {}, signal, timeoutMs = LOGIN_TIMEOUT_MS } = options
  const { redirectUri = DEFAULT_REDIRECT_URI } = options
  checkParameters(parameters)
  const isLoopback = usesLoopbackRedirect(redirectUri)
  const late = AbortSignal.timeout(Math.min(timeoutMs, TIMER_MS_MAX))
  const ended = signal === undefined ? late : AbortSignal.any([signal, late])
  let redirect: Redirect | null = null
  let asked: LoginServer | null = null
  try {
    const plan = await makePlan(ended)
    const server = withRefreshParameters(plan.server, plan.asks.terms)
    if (chooseLoginFlow(server, options) === "browser") {
      const { inbox } = dependencies
      const page = customResultPageRenderer(options)
      redirect = isLoopback
        ? inbox.beside(await loopbackRedirect({ uri: redirectUri, page }), parsePastedAddress)
        : inbox.redirect(redirectUri)
    }
    asked = server
    return await new LoginAttempt(dependencies, ended, redirect, plan).run(server, options)
  } catch (error) {
    redirect?.close()
    signal?.throwIfAborted()
    if (!late.aborted || isQuorateError(error)) throw error
    throw loginTimedOut(timeoutMs, asked, redirect === null ? null : redirectUri)
  }
}

/** One login of the user, at a page or with a code. */
class LoginAttempt {
  readonly #dependencies: AttemptDependencies
  readonly #ended: AbortSignal
  readonly #redirect: Redirect | null
  readonly #plan: LoginPlan
  readonly #epoch: number

  constructor(
    dependencies: AttemptDependencies,
    ended: AbortSignal,
    redirect: Redirect | null,
    plan: LoginPlan,
  ) {
    this.#dependencies = dependencies
    this.#plan = plan
    this.#ended = ended
    this.#redirect = redirect
    this.#epoch = dependencies.coordinator.status().epoch
  }

  async run(server: LoginServer, options: LoginOptions): Promise<CurrentToken> {
    const needless = new AbortController()
    const signal = AbortSignal.any([this.#ended, needless.signal])
    const at = { ...server, request: { ...server.request, signal } }
    const { coordinator } = this.#dependencies
    const unsubscribe = coordinator.subscribe(() => {
      if (this.#newerLogin() !== null) needless.abort()
    })
    let leaveQueue = (): void => {}
    const hasLeft = new Promise<void>((resolve) => (leaveQueue = resolve))
    const { asks, parameters } = this.#plan
    const answered = requestsOf(this.#dependencies).runInteractiveLogin(
      at,
      this.#redirect,
      { ...options, ...asks, parameters },
      async () => {
        await this.#dependencies.queue.turn(hasLeft)
        if (this.#hasLoggedOut() || this.#newerLogin() !== null) needless.abort()
      },
    )
    try {
      const response = await raceWithAbort(answered, signal).catch((error: unknown) => {
        // The response may still come. No device would have its tokens, so they are revoked.
        if (signal.aborted) answered.then(({ text }) => this.#revoke(text)).catch(() => {})
        throw error
      })
      unsubscribe()
      if (!this.#hasLoggedOut()) await this.#takeAlone(response)
      return await this.#store(response, server)
    } catch (error) {
      const newer = this.#newerLogin()
      if (this.#hasLoggedOut() || newer === null || this.#ended.aborted) {
        await this.#showEnd(isDeclined(error) ? "declined" : "failed")
        throw error
      }
      await this.#showEnd("elsewhere")
      return newer
    } finally {
      unsubscribe()
      leaveQueue()
    }
  }

  #hasLoggedOut(): boolean {
    return this.#dependencies.hasLoggedOut?.() === true
  }

  /** Returns the token of a login that was made after this one had begun, or null. */
  #newerLogin(): CurrentToken | null {
    const token = this.#dependencies.coordinator.token()
    return token !== null && token.epoch > this.#epoch ? token : null
  }

  async #store(
    { clockOffsetMs, issuedAtMs, text }: LoginResponse,
    at: LoginServer,
  ): Promise<CurrentToken> {
    const { known, server } = at
    const { asks, store } = this.#plan
    const parsed = readTokenImport(JSON.parse(text), true)
    if (!parsed.ok) throw tokensUnusable(parsed.problem, at)
    const repeats = server["refresh_concurrency_supported"] === true
    const policy = repeats ? ({ type: "idempotent" } as const) : certainReplayPolicy(known)
    const { expiry, tokens } = parsed.value
    const login = {
      ...withLifetime(tokens, expiry, issuedAtMs),
      clockOffsetMs,
      ...asks,
      ...(known?.hasOneToken === true && { hasOneToken: true }),
      secondLogin: asSecondLoginRisk(known?.secondLogin),
      metadata: at.metadata,
      isOwn: true,
    }
    let isRevocable = true
    try {
      const token = await store(login, policy, () => (isRevocable = false))
      await this.#showEnd("done")
      return token
    } catch (error) {
      if (isRevocable) await this.#revoke(text)
      throw error
    }
  }

  /**
   * Gives the caller an access token that came without a refresh token. The login fails all the
   * same, because the cluster gets no token.
   */
  async #takeAlone({ issuedAtMs, text }: LoginResponse): Promise<void> {
    const { hasAccessToken, tokens } = readTokens(JSON.parse(text), issuedAtMs)
    const { keepAccessToken } = this.#dependencies
    if (keepAccessToken === undefined || !hasAccessToken || tokens.refreshToken !== null) return
    await keepAccessToken(tokens)
    await this.#showEnd("done")
  }

  async #revoke(text: string): Promise<void> {
    const parsed = readTokenImport(JSON.parse(text), true)
    const { asks, provider, revokesUnused } = this.#plan
    // After a sign-out, other computers still use their login, and the user may log in again.
    const mayRevoke =
      revokesUnused && (!this.#hasLoggedOut() || revokesGrantsSeparately(provider.settings))
    if (parsed.ok && mayRevoke)
      await requestsOf(this.#dependencies).revoke(
        provider,
        parsed.value.tokens.refreshToken,
        asks.terms,
      )
  }

  async #showEnd(how: LoginEnd): Promise<void> {
    await this.#redirect?.end(how)
    // The user has logged in elsewhere, and may still come back to this page. It then says so.
    if (how !== "elsewhere") this.#redirect?.close()
    else this.#ended.addEventListener("abort", () => this.#redirect?.close(), { once: true })
  }
}

const isDeclined = (error: unknown): boolean => isQuorateError(error) && error.code === "DECLINED"

/**
 * @param at null if the user wasn't asked yet.
 * @param redirectUri null in the device flow.
 */
function loginTimedOut(
  timeoutMs: number,
  at: LoginServer | null,
  redirectUri: string | null,
): QuorateError {
  const message = `nobody logged in within ${Math.round(timeoutMs / 1_000)} s`
  if (at === null) return retryableError("TIMEOUT", message, "log in again")
  const { authorization_endpoint: page, issuer } = at.server
  const flow = redirectUri === null ? "with the device flow" : "in the browser"
  const hint =
    redirectUri === null
      ? deviceTimeoutHint(at)
      : sentences(
          "Log in again.",
          loginPageErrorHint(redirectUri, at.scope),
          internalAddressHint(issuer, page),
        )
  return retryableError("TIMEOUT", `${message} ${flow}. quorate asked ${askedText(at)}`, hint)
}

function tokensUnusable(problem: string, at: LoginServer): QuorateError {
  const message = `the login's token response can't be used: ${problem}. quorate asked ${askedText(at)}`
  return refusedError("LOGIN_FAILED", message, refreshTokenHint(at))
}

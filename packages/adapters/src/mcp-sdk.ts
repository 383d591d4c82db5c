/**
 * Lets a transport of the MCP SDK 1 (`@modelcontextprotocol/sdk`) use a session. The application's
 * own provider still decides how the user logs in, and the session keeps the tokens. The SDK never
 * gets a refresh token, so it can't use one up.
 */

import type { OAuthClientProvider } from "@modelcontextprotocol/sdk/client/auth.js"

import { endpointOf } from "#http/endpoint-pauses"
import { attemptOf } from "#http/fetch"
import { RecentTokens, RejectedTokens } from "#http/rejected-tokens"
import { isQuorateError } from "#base/errors"
import { readTokens } from "#oauth/answers/tokens"
import type { TokenResponse } from "#oauth/types"
import type { Session, Token } from "#api/types"
import { plainToken } from "./plain-token.ts"

type OAuthTokens = NonNullable<Awaited<ReturnType<OAuthClientProvider["tokens"]>>>

/**
 * The two methods of a session that this file uses. An application's own object works too if it has
 * both.
 */
interface LoginSession extends Pick<Session, "getToken"> {
  login(tokens: TokenResponse, issuedAtMs: number): Promise<Token>
}

export interface TransportAuth {
  /** The `authProvider` option of the SDK's transport. */
  readonly authProvider: OAuthClientProvider
  /**
   * Refreshes after a 401. The SDK alone would start a new login, because it has no refresh
   * token.
   */
  readonly fetch: typeof fetch
}

/**
 * Returns the options for `new StreamableHTTPClientTransport(url, options)`. The transport needs
 * both of them.
 */
export function transportAuth(session: LoginSession, provider: OAuthClientProvider): TransportAuth {
  const given = new RecentTokens<Token>()
  /**
   * The resource that the SDK named when it last asked for tokens. Each refresh has to name it too.
   * Otherwise the next token may be useless.
   */
  let resource: readonly string[] = []
  const ours: Partial<OAuthClientProvider> = {
    async tokens(): Promise<OAuthTokens | undefined> {
      const token = await session.getToken().catch(unlessLogin)
      if (token === undefined) return undefined
      const { accessToken, expiresAt, scope, tokenType } = plainToken(token)
      given.add(token)
      return {
        access_token: accessToken,
        token_type: tokenType,
        expires_in: Math.max(0, Math.floor((expiresAt - Date.now()) / 1_000)),
        ...(scope === null ? {} : { scope }),
      }
    },
    async saveTokens(tokens) {
      const own = readTokens({ ...tokens }).tokens
      const issuedAtMs = Date.now()
      // Repeat the fields of the tokens at the top level, where an application's own object may
      // expect them.
      const whole = { ...own, tokens: own, issuedAtMs, resource }
      await session.login(resource.length === 0 ? own : whole, issuedAtMs)
    },
    async invalidateCredentials(scope) {
      // The SDK means the credentials of a login that it made itself. The session has another
      // login.
      if (scope !== "tokens") await provider.invalidateCredentials?.(scope)
    },
  }
  return {
    authProvider: overlaid(provider, ours),
    fetch: fetchAgain(session, given, ({ body }) => {
      const form = body instanceof URLSearchParams ? body : new URLSearchParams(textOf(body))
      if (form.get("grant_type") === "authorization_code") resource = form.getAll("resource")
    }),
  }
}

const textOf = (body: unknown): string => (typeof body === "string" ? body : "")

/** Replaces some methods of `provider`, which may be a class or a plain object. */
function overlaid<T extends object>(provider: T, ours: Partial<T>): T {
  return new Proxy(provider, {
    get(target, name) {
      const value: unknown = Reflect.get(name in ours ? ours : target, name)
      return typeof value === "function" ? value.bind(target) : value
    },
  })
}

/** Throws the error unless only a login helps. The SDK then begins one. */
function unlessLogin(error: unknown): undefined {
  if (!isQuorateError(error) || error.kind !== "login") throw error
}

/**
 * Repeats a request after a 401 if it carried the session's token. The SDK sets that token itself,
 * and only for its own server. Its requests to other servers pass through here unchanged.
 */
function fetchAgain(
  session: Pick<Session, "getToken">,
  given: RecentTokens<Token>,
  seen: (request: RequestInit) => void,
): typeof fetch {
  const rejected = new RejectedTokens(session)
  return async (input, init) => {
    seen(init ?? {})
    const response = await fetch(input, init)
    const headers = new Headers(init?.headers)
    const token = given.sentIn(headers.get("authorization"))
    if (token === undefined) return response
    return rejected.resend(token, attemptOf(response), {
      endpoint: endpointOf(init?.method, input instanceof Request ? input.url : input),
      send: async ({ accessToken }) => {
        headers.set("authorization", `Bearer ${accessToken}`)
        return attemptOf(await fetch(input, { ...init, headers }))
      },
      wait: init?.signal ? { signal: init.signal } : {},
      onError: unlessLogin,
    })
  }
}

/**
 * A `TokenCredential` for the Azure SDK (`@azure/core-auth` 1). Its clients ask again before every
 * request, but send the token object that they kept from the last time. So each token object from
 * this file always contains the session's newest token.
 */

import { isSameAccount, otherAccountError } from "#http/same-account"
import type { Session, Token } from "#api/types"
import { GivenTokens } from "./given-tokens.ts"
import { plainToken } from "./plain-token.ts"

/**
 * After this time, in ms, a token object counts as expired. The client then waits for `getToken`,
 * in which a paired device may have to ask whether the account has changed.
 */
const KEPT_MS = 5_000
/**
 * For this long after a change of the account, in ms, no request is repeated. The client doesn't
 * tell which token object a rejected request has used, so it may have had the earlier account.
 */
const IN_FLIGHT_MS = 60_000

/** The part of the Azure SDK's `GetTokenOptions` that this adapter uses. */
export interface CredentialOptions {
  readonly abortSignal?: {
    /** True if the caller has cancelled the request. */
    readonly aborted: boolean
    /** Registers a listener for the cancellation. */
    addEventListener(type: "abort", listener: () => void): void
  }
  /** The claims challenge of an API that rejected the last token (continuous access evaluation). */
  readonly claims?: string
}

export interface AzureToken {
  /** The access token. */
  readonly token: string
  /** In ms since 1970. It becomes 0 after a few seconds, so that the SDK waits for a current token. */
  readonly expiresOnTimestamp: number
  /** When the SDK should ask for another token, in ms since 1970. */
  readonly refreshAfterTimestamp: number
}

export interface TokenCredential {
  /** Returns a valid access token of the session. */
  getToken(scopes: string | string[], options?: CredentialOptions): Promise<AzureToken>
}

/**
 * Returns a credential for an Azure SDK client. The client always gets the login's own token,
 * whichever scopes it requests, so the login must include those scopes. For a minute after its
 * first use of another account, a claims challenge throws `DECLINED`, because the challenged
 * request may be one of the previous account.
 */
export function tokenCredential(
  session: Pick<Session, "getToken"> & Partial<Pick<Session, "peekToken">>,
): TokenCredential {
  const newest = (): Token | undefined => {
    try {
      return session.peekToken?.()
    } catch {
      // No token is valid. The client waits for the next one by itself.
      return undefined
    }
  }
  let last: Token | undefined
  let changedAtMs = -Infinity
  const handOut = (token: Token): string => {
    if (last !== undefined && !isSameAccount(last, token)) changedAtMs = performance.now()
    last = token
    return token.accessToken
  }
  const given = new GivenTokens((options) => session.getToken(options))
  return {
    async getToken(_scopes, { abortSignal, claims } = {}) {
      const wait = abortSignal === undefined ? {} : { signal: signalOf(abortSignal) }
      const isRefused = claims !== undefined && claims !== ""
      const token = await (isRefused ? given.replace(wait) : given.token(wait))
      const { expiresAt } = plainToken(token)
      handOut(token)
      if (isRefused && performance.now() - changedAtMs < IN_FLIGHT_MS) throw otherAccountError()
      const givenAt = Date.now()
      return {
        get token() {
          return handOut(newest() ?? token)
        },
        get expiresOnTimestamp() {
          return Math.abs(Date.now() - givenAt) < KEPT_MS ? expiresAt : 0
        },
        refreshAfterTimestamp: givenAt,
      }
    },
  }
}

/** Azure's own signals only resemble `AbortSignal`. */
function signalOf(alike: NonNullable<CredentialOptions["abortSignal"]>): AbortSignal {
  if (alike instanceof AbortSignal) return alike
  const controller = new AbortController()
  if (alike.aborted) controller.abort()
  else alike.addEventListener("abort", () => controller.abort())
  return controller.signal
}

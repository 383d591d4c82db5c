/**
 * For libraries that ask for a token before each request, and may report later that a token was
 * rejected, but not which one. A late report about an older token must not replace the newer one.
 * But the newer one may really be rejected, even at once.
 */

import { AsyncLocalStorage } from "node:async_hooks"

import { RejectedTokens, type TokenOptions } from "#http/rejected-tokens"
import { ofAccount } from "#http/same-account"

type Wait = Pick<TokenOptions, "signal">

export class GivenTokens<T extends { readonly accessToken: string }> {
  readonly #getToken: (options: TokenOptions) => Promise<T>
  readonly #rejected: RejectedTokens<T>
  /**
   * The request that the current asynchronous function sends. The library asks for a token and
   * reports its rejection within the same function.
   */
  readonly #requests = new AsyncLocalStorage<{ token: T | null }>()
  #last: T | null = null

  /** Wraps a function that gets tokens. */
  constructor(getToken: (options: TokenOptions) => Promise<T>) {
    this.#getToken = getToken
    this.#rejected = new RejectedTokens({ getToken })
  }

  /**
   * Returns the current token for a request. This isn't `async`, because the request has to be
   * recorded in the caller's own context.
   */
  token(wait: Wait = {}): Promise<T> {
    const request: { token: T | null } = { token: null }
    this.#requests.enterWith(request)
    return this.#getToken(wait).then((token) => {
      request.token = token
      this.#last = token
      return token
    })
  }

  /**
   * Returns the token with which to retry a rejected request.
   *
   * @throws QuorateError `DECLINED` if it may belong to another account. Only an error keeps these
   *   libraries from repeating the request.
   */
  replace(wait: Wait = {}): Promise<T> {
    const refused = this.#requests.getStore()?.token ?? this.#last
    if (refused === null) return this.token(wait)
    return this.#rejected
      .replace(refused.accessToken, wait)
      .then((next) => ofAccount(refused, next))
  }
}

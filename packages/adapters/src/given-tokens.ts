/**
 * For libraries that ask for a token before each request, and may report later that a token was
 * rejected, but not which one. A late report about an older token must not replace the newer one.
 * But the newer one may really be rejected, even at once.
 */

import { AsyncLocalStorage } from "node:async_hooks"

import { RejectedTokens, type TokenOptions } from "#http/rejected-tokens"

type Wait = Pick<TokenOptions, "signal">

export class GivenTokens<T extends { readonly accessToken: string }> {
  readonly #getToken: (options: TokenOptions) => Promise<T>
  readonly #rejected: RejectedTokens<T>
  /**
   * The request that the current asynchronous function sends. The library asks for a token and
   * reports its rejection within the same function.
   */
  readonly #requests = new AsyncLocalStorage<{ token: string | null }>()
  #last: string | null = null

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
    const request: { token: string | null } = { token: null }
    this.#requests.enterWith(request)
    return this.#getToken(wait).then((token) => {
      request.token = token.accessToken
      this.#last = token.accessToken
      return token
    })
  }

  /** Returns the token with which to retry a rejected request. */
  replace(wait: Wait = {}): Promise<T> {
    const refused = this.#requests.getStore()?.token ?? this.#last
    return refused === null ? this.token(wait) : this.#rejected.replace(refused, wait)
  }
}

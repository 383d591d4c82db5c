/**
 * An `AuthClient` for google-auth-library 10 and later, and so for `googleapis` and the clients of
 * Google Cloud. If a request is rejected with 401, it is sent once more with the next token. A 403
 * is about rights, which another token wouldn't change.
 */

import { AuthClient } from "google-auth-library"

import { oldPackageError } from "#base/errors"
import { authorizationHeaderValue } from "#http/authorization"
import { type Endpoint, endpointOf } from "#http/endpoint-pauses"
import { isReadOnce } from "#http/fetch"
import { RejectedTokens } from "#http/rejected-tokens"
import type { Session, Token } from "#api/types"
import { plainToken } from "./plain-token.ts"

type Options = Parameters<AuthClient["request"]>[0]
type Answer<T> = ReturnType<typeof AuthClient.prototype.request<T>>

export class SessionAuthClient extends AuthClient {
  readonly #session: Pick<Session, "getToken">
  readonly #rejected: RejectedTokens<Token>

  /** Creates a client that gets its tokens from the session. */
  constructor(
    session: Pick<Session, "getToken">,
    options?: ConstructorParameters<typeof AuthClient>[0],
  ) {
    super(options)
    if (!("addUserProjectAndAuthHeaders" in this))
      throw oldPackageError("google-auth-library", "10")
    this.#session = session
    this.#rejected = new RejectedTokens(session)
  }

  /** Returns a valid access token of the session. */
  override async getAccessToken(): Promise<{ token: string }> {
    const { accessToken } = plainToken(await this.#session.getToken())
    return { token: accessToken }
  }

  /** Returns the headers that authorize a request. */
  override async getRequestHeaders(): Promise<Headers> {
    return this.#headers(plainToken(await this.#session.getToken()))
  }

  /** Sends a request with the session's token. */
  override async request<T>(options: Options): Answer<T> {
    const token = plainToken(await this.#session.getToken())
    const endpoint = endpointIn(options)
    try {
      return await this.#send<T>(options, token, endpoint)
    } catch (error) {
      if (statusOf(error) !== 401) throw error
      const next = await this.#rejected.replace(token.accessToken, {}, endpoint)
      if (next.accessToken === token.accessToken || isReadOnce(options.data)) throw error
      return this.#send<T>(options, next, endpoint)
    }
  }

  async #send<T>(options: Options, token: Token, endpoint: Endpoint): Answer<T> {
    try {
      const response = await this.transporter.request<T>(this.#signed(options, token))
      this.#rejected.responded(endpoint, token.accessToken, response.status)
      return response
    } catch (error) {
      const status = statusOf(error)
      if (status !== undefined) this.#rejected.responded(endpoint, token.accessToken, status)
      throw error
    }
  }

  #signed(options: Options, token: Token): Options {
    const headers = new Headers(options.headers)
    return { ...options, headers: this.addUserProjectAndAuthHeaders(headers, this.#headers(token)) }
  }

  #headers(token: Token): Headers {
    return this.addSharedMetadataHeaders(
      new Headers({ authorization: authorizationHeaderValue(token) }),
    )
  }
}

function endpointIn({ baseURL, method, url = "" }: Options): Endpoint {
  return endpointOf(method, URL.parse(String(url), baseURL?.toString()) ?? url)
}

function statusOf(error: unknown): number | undefined {
  return (error as { readonly response?: { readonly status?: number } }).response?.status
}

/**
 * An `AuthClient` for google-auth-library 10 and later, and so for `googleapis` and the clients of
 * Google Cloud. If a request is rejected with 401, it is sent again with the next token. A 403 is
 * about rights, which another token wouldn't change.
 */

import { AuthClient } from "google-auth-library"

import { oldPackageError } from "#base/errors"
import { authorizationHeaderValue, type TokenToSend } from "#http/authorization"
import { type Endpoint, endpointOf } from "#http/endpoint-pauses"
import { isReadOnce } from "#http/fetch"
import { type Attempt, RejectedTokens } from "#http/rejected-tokens"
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
    // The transporter throws for a status that isn't a success, so the response is a promise.
    const send = async (next: TokenToSend): Promise<Attempt<{ readonly answer: Answer<T> }>> => {
      const answer = this.transporter.request<T>(this.#signed(options, next))
      const status = await answer.then((response) => response.status, statusOf)
      return { response: { answer }, status: status ?? (await answer).status }
    }
    const { answer } = await this.#rejected.resend(token, await send(token), {
      endpoint: endpointIn(options),
      send,
      mayRepeat: () => !isReadOnce(options.data),
      wait: options.signal ? { signal: options.signal } : {},
    })
    return answer
  }

  #signed(options: Options, token: TokenToSend): Options {
    const headers = new Headers(options.headers)
    return { ...options, headers: this.addUserProjectAndAuthHeaders(headers, this.#headers(token)) }
  }

  #headers(token: TokenToSend): Headers {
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

/**
 * The access token for clients of AWS SDK 3 whose services take bearer tokens (Bedrock,
 * CodeCatalyst). The client has to ask for it before every request. Otherwise it would keep a token
 * until five minutes before the token expires, even after the service has rejected it.
 */

import { type Endpoint, endpointOf } from "#http/endpoint-pauses"
import { RecentTokens, RejectedTokens } from "#http/rejected-tokens"
import { isSameAccount } from "#http/same-account"
import type { Session, Token } from "#api/types"
import { plainToken } from "./plain-token.ts"

/**
 * A client asks again if a token expires within five minutes. With this short life it asks before
 * every request.
 */
const ASK_AGAIN_MS = 60_000

export interface TokenIdentity {
  /** The access token. */
  readonly token: string
  /** When the SDK should ask for another token. */
  readonly expiration: Date
}

type Handler<Input, Output> = (input: Input) => Promise<Output>
/** The client calls this once for each operation, and all middleware gets the same `operation`. */
type Middleware<Input, Output> = (
  next: Handler<Input, Output>,
  operation: object,
) => Handler<Input, Output>

interface Stack<Input, Output> {
  add(
    middleware: Middleware<Input, Output>,
    options: { readonly step: "initialize"; readonly name: string },
  ): void
  add(
    middleware: <Sent extends { readonly request: unknown }, Answer>(
      next: Handler<Sent, Answer>,
      operation: object,
    ) => Handler<Sent, Answer>,
    options: { readonly step: "deserialize"; readonly name: string },
  ): void
}

export interface TokenProvider {
  /** Pass the provider as the client's `token` option. */
  (): Promise<TokenIdentity>
  /**
   * Called by `client.middlewareStack.use(provider)`. An operation that is rejected with 401 is
   * then retried once with a new token of the same account.
   */
  applyToStack<Input extends object, Output extends object>(stack: Stack<Input, Output>): void
}

export function tokenProvider(session: Pick<Session, "getToken">): TokenProvider {
  const rejected = new RejectedTokens(session)
  /**
   * How each operation was last sent. Operations that begin together share one call of
   * `provide`, so it can't tell them apart.
   */
  const requests = new WeakMap<object, SentRequest | undefined>()
  const given = new RecentTokens<Token>()
  const provide = async (): Promise<TokenIdentity> => {
    const token = plainToken(await session.getToken())
    const { accessToken, expiresAt } = token
    given.add(token)
    return {
      token: accessToken,
      expiration: new Date(Math.min(expiresAt, Date.now() + ASK_AGAIN_MS)),
    }
  }
  return Object.assign(provide, {
    applyToStack<Input extends object, Output extends object>(stack: Stack<Input, Output>): void {
      stack.add(
        (next, operation) => async (input) => {
          const report = (status: number | undefined): void => {
            const sent = requests.get(operation)
            if (sent !== undefined && status !== undefined)
              rejected.responded(sent.endpoint, sent.token.accessToken, status)
          }
          const send = (): Promise<Output> =>
            next(input).then(
              (output) => (report(200), output),
              (error: unknown) => (report(statusOf(error)), Promise.reject(error)),
            )
          try {
            return await send()
          } catch (error) {
            const refused = requests.get(operation)
            if (statusOf(error) !== 401 || refused === undefined) throw error
            const token = await rejected.replace(refused.token.accessToken, {}, refused.endpoint)
            if (!isSameAccount(refused.token, token)) throw error
            return send()
          }
        },
        { step: "initialize", name: "quorateToken" },
      )
      stack.add(
        (next, operation) => (sent) => {
          requests.set(operation, describeRequest(sent.request as HttpRequest, given))
          return next(sent)
        },
        { step: "deserialize", name: "quorateSentToken" },
      )
    },
  })
}

/** The part of the SDK's `HttpRequest` that this file reads. */
interface HttpRequest {
  readonly headers?: Readonly<Record<string, string>>
  readonly method?: string
  readonly protocol: string
  readonly hostname: string
  readonly port?: number
  readonly path: string
}

interface SentRequest {
  readonly token: Token
  readonly endpoint: Endpoint
}

/** Returns undefined if the request has none of the given tokens. */
function describeRequest(
  request: HttpRequest,
  given: RecentTokens<Token>,
): SentRequest | undefined {
  const { headers = {}, hostname, method, path, port = "", protocol } = request
  const [, value] =
    Object.entries(headers).find(([name]) => name.toLowerCase() === "authorization") ?? []
  const token = given.sentIn(value)
  if (token === undefined) return undefined
  return { token, endpoint: endpointOf(method, `${protocol}//${hostname}:${port}${path}`) }
}

function statusOf(error: unknown): number | undefined {
  const { $metadata } = error as { readonly $metadata?: { readonly httpStatusCode?: number } }
  return $metadata?.httpStatusCode
}

/**
 * The access token for clients of AWS SDK 3 whose services take bearer tokens (Bedrock,
 * CodeCatalyst). The client has to ask for it before every request. Otherwise it would keep a token
 * until five minutes before the token expires, even after the service has rejected it.
 */

import { RejectedTokens } from "#http/rejected-tokens"
import type { Session } from "#api/types"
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
   * then retried once with a new token.
   */
  applyToStack<Input extends object, Output extends object>(stack: Stack<Input, Output>): void
}

export function tokenProvider(session: Pick<Session, "getToken">): TokenProvider {
  const rejected = new RejectedTokens(session)
  /**
   * The token with which each operation was sent. Operations that begin together share one call of
   * `provide`, so it can't tell them apart.
   */
  const sentTokens = new WeakMap<object, string | undefined>()
  const provide = async (): Promise<TokenIdentity> => {
    const { accessToken, expiresAt } = plainToken(await session.getToken())
    return {
      token: accessToken,
      expiration: new Date(Math.min(expiresAt, Date.now() + ASK_AGAIN_MS)),
    }
  }
  return Object.assign(provide, {
    applyToStack<Input extends object, Output extends object>(stack: Stack<Input, Output>): void {
      stack.add(
        (next, operation) => async (input) => {
          try {
            return await next(input)
          } catch (error) {
            const refused = sentTokens.get(operation)
            if (statusOf(error) !== 401 || refused === undefined) throw error
            await rejected.replace(refused)
            return next(input)
          }
        },
        { step: "initialize", name: "quorateToken" },
      )
      stack.add(
        (next, operation) => (sent) => {
          sentTokens.set(operation, tokenIn(sent.request))
          return next(sent)
        },
        { step: "deserialize", name: "quorateSentToken" },
      )
    },
  })
}

function tokenIn(request: unknown): string | undefined {
  const { headers = {} } = request as { readonly headers?: Readonly<Record<string, string>> }
  const [, value = ""] =
    Object.entries(headers).find(([name]) => name.toLowerCase() === "authorization") ?? []
  return /^Bearer (.+)$/i.exec(value)?.[1]
}

function statusOf(error: unknown): number | undefined {
  const { $metadata } = error as { readonly $metadata?: { readonly httpStatusCode?: number } }
  return $metadata?.httpStatusCode
}

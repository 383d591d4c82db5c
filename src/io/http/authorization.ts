/** The headers that authorize a request: RFC 6750, section 2.1, and RFC 9449, section 7. */

export interface TokenToSend {
  readonly accessToken: string
  readonly tokenType: string
}

/** The value of the `Authorization` header. */
export function authorizationHeaderValue({ accessToken, tokenType }: TokenToSend): string {
  return `${tokenType.toLowerCase() === "bearer" ? "Bearer" : tokenType} ${accessToken}`
}

export interface RequestLine {
  /** The absolute URL of the request. */
  readonly url: string
  /** @defaultValue GET */
  readonly method?: string
}

/**
 * Makes the proofs that the owner of a token sends along with it (DPoP, RFC 9449). Only tokens that
 * are bound to a key have a prover.
 */
export interface DpopProver {
  proof(request: Required<RequestLine> & { readonly accessToken: string }): string
  /** Remembers the nonce that this server wants in later proofs. */
  rememberNonce(url: string, headers: readonly (readonly [string, string])[]): void
}

/**
 * Marks a token's prover. The symbol is registered, because an application may contain two copies
 * of this module. `JSON.stringify` and `Object.keys` leave symbols out, so the prover is never
 * stored or sent with its token.
 */
const PROVER = Symbol.for("quorate prover")

type Bound = TokenToSend & { readonly [PROVER]?: DpopProver }

export function bound<T extends TokenToSend>(token: T, prover: DpopProver): T {
  return { ...token, [PROVER]: prover }
}

export function isDpopBound(token: TokenToSend): boolean {
  return (token as Bound)[PROVER] !== undefined
}

/**
 * Returns the headers that authorize one request: `authorization`, and `dpop` if the token is
 * sender-constrained. Call this for each request, because a DPoP proof is valid only once.
 *
 * @param answer the API's response to the same request, if it rejected the proof. It contains the
 *   nonce to use.
 */
export function requestHeaders(
  token: TokenToSend,
  { method = "GET", url }: RequestLine,
  answer?: { readonly headers: Iterable<readonly [string, string]> },
): Record<string, string> {
  const { [PROVER]: prover, accessToken } = token as Bound
  const authorization = authorizationHeaderValue(token)
  if (prover === undefined) return { authorization }
  if (answer !== undefined) prover.rememberNonce(url, [...answer.headers])
  return { authorization, dpop: prover.proof({ url, method, accessToken }) }
}

/**
 * True if the server accepts the token but wants another proof, so that the same request may
 * succeed the second time.
 */
export function wantsNewDpopProof(
  token: TokenToSend,
  status: number,
  challenge: string | null,
): boolean {
  return (
    isDpopBound(token) &&
    status === 401 &&
    /use_dpop_nonce|invalid_dpop_proof/.test(challenge ?? "")
  )
}

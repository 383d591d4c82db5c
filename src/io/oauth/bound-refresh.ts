/**
 * Refreshes a login whose tokens are bound to a key (DPoP, RFC 9449). A server may reject a proof
 * just because it has no nonce or an old one, and some servers use up the refresh token before they
 * check the nonce. So this class first sends a made-up token, to get a nonce. Then it sends the
 * real token with a proof that the server accepts.
 */

import { randomBytes } from "node:crypto"
import { QuorateError } from "../../core/base/errors.ts"
import { findError } from "../../core/oauth/answers/dialects.ts"
import { firstHeaderValue } from "../../core/oauth/answers/headers.ts"
import type { Exchange, Outcome, PreparedRequest, SigningKey } from "../../core/oauth/types.ts"
import { errorCodeFor, hintForErrorCode } from "./metadata.ts"
import { ProofSigner } from "./proofs.ts"
import { sendSmallRequest } from "../http/small-request.ts"
import { withConnectionHint } from "../http/proxy.ts"

const ANSWER_MS = 10_000
const NO_NONCE = "use_dpop_nonce"

/** Builds the refresh request with a token and its proof. */
type BuildRequest = (refreshToken: string, proof?: string) => Promise<PreparedRequest>

interface CurrentSigner {
  /** The private part of the key, which is different for each login. */
  readonly of: string
  readonly url: string
  readonly signer: ProofSigner
}

export class DpopRefresh {
  #current: CurrentSigner | null = null
  /**
   * True if the server checks the proof before the token. Then a refresh token is still unused
   * after its proof was rejected because of the nonce.
   */
  #isProofFirst = false
  /** When the response with the signer's newest nonce came, epoch ms. */
  #newestAnswerAtMs = -Infinity

  /**
   * @param key undefined if the login's tokens aren't bound to a key, and need no proof.
   * @throws QuorateError `DISCOVERY_FAILED` (retryable) if the server didn't answer the request for
   *   a nonce. The refresh token was not sent then.
   */
  async prepare(
    url: string,
    key: SigningKey | undefined,
    refreshToken: string,
    build: BuildRequest,
  ): Promise<PreparedRequest> {
    if (key === undefined) return build(refreshToken)
    const { signer } = (this.#current = this.#currentOf(key, url))
    const prove = (token: string): Promise<PreparedRequest> =>
      build(token, signer.proof({ url, method: "POST" }))
    if (!signer.isFresh(url)) {
      const answer = await askForNonce(await prove(randomBytes(32).toString("base64url")))
      signer.rememberNonce(url, [...answer.headers])
      this.#newestAnswerAtMs = Date.now()
      this.#isProofFirst = findError(await answer.text(), [...answer.headers])?.code === NO_NONCE
    }
    return prove(refreshToken)
  }

  /**
   * Corrects the outcome if the server rejected the proof because of its nonce. Whether the refresh
   * token was used up then depends on what the server checks first. A process that only found the
   * response in the journal hasn't found out what that is, so it has to assume that the token may
   * be used up.
   */
  judge(outcome: Outcome, { finishedAtMs, response }: Exchange): Outcome {
    if (this.#current !== null && response !== null && finishedAtMs > this.#newestAnswerAtMs) {
      this.#newestAnswerAtMs = finishedAtMs
      this.#current.signer.rememberNonce(this.#current.url, response.headers)
    }
    // If the server asks for a nonce but doesn't send one, it wants a proof although this login has
    // no key to make one with.
    const hasNonce = response?.headers.some(([name]) => name === "dpop-nonce") === true
    if (outcome.type !== "misconfigured" || outcome.cause !== NO_NONCE || !hasNonce) return outcome
    return this.#isProofFirst
      ? { type: "unspent", cause: NO_NONCE }
      : { type: "in-doubt", spent: false, cause: NO_NONCE }
  }

  #currentOf(key: SigningKey, url: string): CurrentSigner {
    const { d: of } = key
    const last = this.#current
    return last?.of === of && last.url === url ? last : { of, url, signer: new ProofSigner(key) }
  }
}

async function askForNonce({ body, headers, url }: PreparedRequest): Promise<Response> {
  const isJson = firstHeaderValue(headers, "content-type") === "application/json"
  const sent = isJson ? { json: body } : { form: new URLSearchParams(body) }
  try {
    return await sendSmallRequest(
      url,
      Object.fromEntries(headers),
      AbortSignal.timeout(ANSWER_MS),
      sent,
    )
  } catch (error) {
    const code = errorCodeFor(error)
    const message = `the token endpoint cannot be reached (${code})`
    throw new QuorateError("DISCOVERY_FAILED", "retryable", message, {
      hint: hintForErrorCode(code) ?? withConnectionHint("Check the network.", code),
      statusCause: code,
    })
  }
}

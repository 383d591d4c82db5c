/**
 * The base of all fleet stores. It repeats a call while another attempt may help, and turns the
 * last error into an error for the caller.
 */

import { isQuorateError } from "#base/errors"
import type { RecordChangeListener } from "./fleet-store.ts"
import { isUntrustedCertificateError, messageOf, refusalError, unreachableError } from "./errors.ts"
import { retry } from "./retry.ts"
import { Subscription, type SubscriptionOptions } from "./subscription.ts"

export interface StoreOptions extends SubscriptionOptions {
  /** How messages name the store. */
  readonly label: string
  /** What messages must not repeat. */
  readonly secrets: readonly string[]
  /**
   * Returns true if another attempt may help. Untrusted certificates and errors of quorate itself
   * are never tried again.
   */
  readonly mayRetry: (error: unknown) => boolean
  /**
   * What to do about a rejection. An error with a hint is reported as a rejection, never as an
   * outage.
   */
  readonly hintFor: (error: unknown) => string | undefined
  /** The URL parameter that names the certificate of the store's authority. */
  readonly authority: string
}

export class Store {
  readonly #options: StoreOptions
  readonly #closing = new AbortController()
  readonly #subscription: Subscription
  /** Aborted when the fleet store is closed. */
  readonly closed: AbortSignal = this.#closing.signal

  constructor(options: StoreOptions) {
    this.#options = options
    this.#subscription = new Subscription(options, this.closed)
  }

  watch(changed: RecordChangeListener, again: () => void): () => void {
    return this.#subscription.watch(changed, again)
  }

  /** @throws QuorateError */
  async callWithRetries<T>(attempt: (forMs: number) => Promise<T>): Promise<T> {
    const { authority, hintFor, mayRetry, label, secrets } = this.#options
    const mayPass = (error: unknown): boolean =>
      !isQuorateError(error) && !isUntrustedCertificateError(error) && mayRetry(error)
    try {
      const answer = await retry(attempt, this.closed, mayPass)
      this.#subscription.storeAnswered()
      return answer
    } catch (error) {
      if (isQuorateError(error)) throw error
      const hint = isUntrustedCertificateError(error)
        ? `add its CA certificate to the URL: ?${authority}=/path/of/ca.pem`
        : hintFor(error)
      const words = messageOf(error, secrets)
      throw hint === undefined && mayRetry(error)
        ? unreachableError(label, words)
        : refusalError(label, words, hint)
    }
  }

  close(): Promise<void> {
    this.#closing.abort()
    return Promise.resolve()
  }
}

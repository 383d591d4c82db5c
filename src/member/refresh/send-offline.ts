/**
 * Sends a refresh request without the lock: the local fallback of a member that has no quorum.
 * core/refresh/planner/offline.ts schedules it, and send-gate.ts checks whether it may be sent.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import type { RefreshRequest } from "../../core/ports/refresh-worker.ts"
import type { TokenEndpoint } from "../../core/ports/token-endpoint.ts"
import type { Outcome } from "../../core/oauth/types.ts"
import type { LocalFallbackOutcome } from "../../core/refresh/planner/types.ts"
import { networkBackoffMs } from "../../core/refresh/planner/refusals.ts"
import { SENT_BEFORE_CAUSE } from "../../core/refresh/send-count.ts"
import {
  type AttemptKey,
  isSameVersion,
  NO_LOCK,
  type ResultEntry,
  type TokenPair,
  type TokenVersion,
} from "../../core/refresh/types.ts"
import { isOtherAccount, type TimedExchange, retryWaitLogFields } from "./result.ts"
import { attemptKey } from "../../core/refresh/attempts.ts"
import {
  GOING_TO_SLEEP,
  type SendHistory,
  type SendConditions,
  type Refusal,
  sendIfAllowed,
  TOO_LATE,
  UNCONFIRMED,
} from "./send-gate.ts"
import type { RefreshSenderOptions } from "./send.ts"

/**
 * The outcome of the attempt. Either `result` has the new pair, or `end` says why there is none.
 */
export interface OfflineResult {
  readonly end: LocalFallbackOutcome | null
  readonly result: ResultEntry | null
}

const ended = (end: LocalFallbackOutcome): OfflineResult => ({ end, result: null })

export class OfflineSender {
  readonly #options: RefreshSenderOptions
  /**
   * The pair of the current attempt, once it has asked the peers. Until then it must not hold them
   * back, or two members that take turns trying to reach a quorum would keep yielding to each other.
   */
  #planned: TokenPair | null = null
  #sending: TokenPair | null = null

  constructor(options: RefreshSenderOptions) {
    this.#options = options
  }

  /** Sends the pair's refresh token. Rejects only if the journal or the keys fail. */
  async send(pair: TokenPair, permission: SendConditions): Promise<OfflineResult> {
    const endpoint = this.#options.endpoint()
    if (endpoint === null) return ended({ type: "unsent", cause: "no_provider" })
    return sendIfAllowed<OfflineResult>(this.#options.gate, {
      ...permission,
      confirmation: null,
      endpoint,
      pair,
      lock: null,
      target: null,
      asksPeers: () => void (this.#planned = pair),
      prepare: () => {
        const { refreshToken, refreshParameters } =
          this.#options.stateMachine.secrets.refreshSecret(pair)
        return endpoint.prepare(refreshToken, refreshParameters)
      },
      send: async (request, { sends }) => {
        this.#sending = pair
        try {
          return await this.#sendWithRefreshWorker(pair, endpoint, request, sends !== 0)
        } finally {
          this.#sending = null
        }
      },
      refuse: (refusal, history) => this.#refused(pair, refusal, history),
    }).finally(() => (this.#planned = null))
  }

  /** Called when the log's state changes. A request of a login that has ended isn't sent. */
  stateChanged(): void {
    const { stateMachine, worker } = this.#options
    const pair = this.#sending
    if (pair === null || pair.epoch >= stateMachine.state.epoch) return
    this.#sending = null
    worker.fence?.(attemptKey(pair, NO_LOCK, 1))
  }

  /** True if this member is about to send the refresh token without the lock. */
  plansToSend(version: TokenVersion): boolean {
    return this.#planned !== null && isSameVersion(this.#planned, version)
  }

  /** True if this member has sent the pair's refresh token without the lock, and has no result. */
  isSending(version: TokenVersion): boolean {
    const { worker, self, stateMachine } = this.#options
    if (this.#sending !== null) return isSameVersion(this.#sending, version)
    const { pair, lock } = stateMachine.state
    if (pair === null || !isSameVersion(pair, version) || lock?.holder === self) return false
    // A refresh worker of an earlier run may still wait for the response.
    return tryOrNull(() => worker.sends(attemptKey(pair, NO_LOCK, 1)) === null) === true
  }

  #refused(pair: TokenPair, refusal: Refusal, { sends }: SendHistory): OfflineResult {
    switch (refusal.type) {
      case "already-granted": {
        const { exchange, key, outcome } = refusal.response
        return this.#resultOf(pair, key, { exchange, startedAt: null }, outcome, sends !== 1)
      }
      case "already-rejected":
        return ended({ type: "rejected", cause: refusal.response.outcome.cause })
      case "maybe-spent":
        return ended({ type: "in-doubt", cause: SENT_BEFORE_CAUSE })
      case "worker-busy":
        return ended({ type: "unsent", cause: "courier_busy" })
      case "unprepared":
      case "postponed":
        return ended({ type: "unsent", cause: refusal.cause })
      case "paused":
        return ended({ type: "unsent", cause: GOING_TO_SLEEP })
      case "superseded":
      case "needs-lock":
      case "spent-by-peer":
        return ended({ type: "unsent", cause: TOO_LATE })
      case "spent-in-log":
        return ended({ type: "unsent", cause: UNCONFIRMED })
    }
  }

  async #sendWithRefreshWorker(
    pair: TokenPair,
    endpoint: TokenEndpoint,
    request: RefreshRequest,
    isRepeated: boolean,
  ): Promise<OfflineResult> {
    const { worker, server } = this.#options
    const key = attemptKey(pair, NO_LOCK, worker.latest(attemptKey(pair, NO_LOCK, 1)) + 1)
    const startedAt = server.read()
    const carried = await worker.send(key, request)
    let exchange = null
    if (carried.type === "answered") exchange = carried.exchange
    else {
      // The refresh worker may have died after it recorded the response.
      exchange = this.#options.resultBuilder.answerOf(key)
      if (exchange === null) return ended(carried)
    }
    const outcome = await endpoint.interpret(exchange)
    return this.#resultOf(pair, key, { exchange, startedAt }, outcome, isRepeated)
  }

  #resultOf(
    pair: TokenPair,
    key: AttemptKey,
    timed: TimedExchange,
    outcome: Outcome,
    isRepeated: boolean,
  ): OfflineResult {
    if (outcome.type === "granted") {
      if (isOtherAccount(pair, outcome.tokens))
        return ended({ type: "rejected", cause: "wrong_identity" })
      const result = this.#options.resultBuilder.result(
        pair,
        timed,
        outcome.tokens,
        key,
        isRepeated,
      )
      return { end: null, result }
    }
    const { cause, type } = outcome
    if (type !== "retry-later") return ended({ type: type === "unspent" ? "unsent" : type, cause })
    if (outcome.maybeSpent) return ended({ type: "in-doubt", cause })
    const { askedMs = 0, refusal } = outcome
    const delayMs =
      refusal === "place" ? Math.max(networkBackoffMs(key.attempt), askedMs) : outcome.delayMs
    return ended({ type, cause, ...retryWaitLogFields({ delayMs }, this.#options.server.nowMs()) })
  }
}

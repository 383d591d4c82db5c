/**
 * Sends a refresh request under this member's turn. First it checks in the courier's journal what
 * earlier attempts did with the same refresh token, so that the token is not sent twice without
 * need. When to try again is decided by core/refresh/planner/retry-times.ts, and what an answer
 * becomes in the log by result.ts.
 */

import { isSameTarget, termsFor, type TokenTarget } from "../../core/oauth/targets.ts"
import type {
  CauseCode,
  Exchange,
  Outcome,
  PreparedRequest,
  ProviderSettings,
} from "../../core/oauth/types.ts"
import { FOUND_UNSENT } from "../../core/refresh/planner/retry-times.ts"
import {
  loggedSends,
  secondSend,
  SENT_BEFORE,
  UNKNOWN_SENDS,
} from "../../core/refresh/planner/resend-rules.ts"
import { isFull } from "../../core/refresh/state/members.ts"
import { allowsTakeover } from "../../core/oauth/policy.ts"
import {
  NO_TURN,
  type AttemptKey,
  type ClusterState,
  type LogEntry,
  type TokenPair,
  type Turn,
} from "../../core/refresh/types.ts"
import type { RefreshRequest, SendResult } from "../../core/ports/courier.ts"
import type { TokenEndpoint } from "../../core/ports/token-endpoint.ts"
import {
  type AttemptResult,
  causeOfPreparing,
  attemptKey,
  type ResultBuilder,
  type SenderOptions,
} from "./result.ts"
import type { StateMachine } from "../state/state-machine.ts"

export class RefreshSender {
  readonly #options: SenderOptions
  readonly #resultBuilder: ResultBuilder
  #prepared: {
    readonly of: TokenPair
    readonly target: TokenTarget | null
    readonly request: Promise<RefreshRequest>
  } | null = null
  /** The address to which the last request was sent. */
  #lastRequest: { readonly of: TokenEndpoint; readonly url: string } | null = null

  /** This device's newest request. Null if it isn't known. */
  #newestRequest: AttemptKey | null = null
  /** The newest pair on the disk. The log may not have committed it yet. */
  #writtenPair: TokenPair | null = null
  #wasSentTwice: Promise<boolean> = Promise.resolve(false)

  constructor(options: SenderOptions, resultBuilder: ResultBuilder) {
    this.#options = options
    this.#resultBuilder = resultBuilder
  }

  /**
   * Records that this member is about to propose a turn for the current pair. This also shows that
   * the journal can be written.
   *
   * @throws QuorateError kind `store`.
   */
  recordProposal(proposal: string): void {
    const { pair } = this.#options.stateMachine.state
    if (pair !== null) this.#options.courier.intend(pair.lineage, proposal)
  }

  /** Starts a courier ahead of time. Sends nothing. */
  prepareCourier(): void {
    const { courier, stateMachine, self } = this.#options
    const { pair, turn } = stateMachine.state
    const isOpen = turn === null || turn.holder === self
    if (pair !== null && isOpen && isFull(stateMachine.state, self)) courier.standBy()
  }

  /**
   * Connects to the server of the last request before the turn is proposed, so that the connection
   * is made while the disk is written.
   */
  connect(): void {
    const { courier, endpoint } = this.#options
    if (this.#lastRequest !== null && this.#lastRequest.of === endpoint())
      courier.dial(this.#lastRequest.url)
  }

  /** Prepares the request for the current pair while the log agrees on the turn. Sends nothing. */
  prepareRequest(target: TokenTarget | null): void {
    const { pair } = this.#options.stateMachine.state
    if (pair === null) return
    const endpoint = this.#options.endpoint()
    if (endpoint === null || this.#preparedFor(pair, target) !== null) return
    const request = this.#prepare(endpoint, pair, target)
    this.#prepared = { of: pair, target, request }
    // `send` awaits the same promise, and reports the failure.
    request.catch(() => (this.#prepared = null))
  }

  /**
   * Called when an entry is on the disk. After a restart, the log doesn't say yet what is
   * committed, and a snapshot may replace these entries. Then only this file remembers the request.
   */
  entryWritten(index: number, entry: LogEntry | undefined): void {
    if (entry?.type === "login" || entry?.type === "result") this.#writtenPair = entry.pair
    if (entry?.type !== "turn" || entry.holder !== this.#options.self) return
    const pair = [this.#writtenPair, this.#options.stateMachine.state.pair].find(
      (one) => one?.epoch === entry.epoch && one.generation === entry.generation,
    )
    if (pair != null) this.#newestRequest = attemptKey(pair, index, 1)
  }

  /**
   * Called when the log has another state. If the login of the newest request has ended, the
   * courier sends nothing more for it. A courier outlives the application that started it, so the
   * request may be from an earlier run.
   */
  stateChanged(): void {
    const { courier, self, stateMachine } = this.#options
    const { epoch, pair, turn } = stateMachine.state
    if (pair !== null && turn?.holder === self)
      this.#newestRequest = attemptKey(pair, turn.number, 1)
    const request = this.#newestRequest
    if (request === null || request.epoch === epoch) return
    this.#newestRequest = null
    const isBusy = courier.sends(request) === null
    if (isBusy) courier.fence?.({ ...request, attempt: Math.max(courier.latest(request), 1) })
  }

  /**
   * Resolves when the courier no longer waits for an answer to the last request. True if the
   * refresh token was sent twice, so that the log may have the older of two pairs.
   */
  get wasSentTwice(): Promise<boolean> {
    return this.#wasSentTwice
  }

  /** See `Courier.sentAgoMs`. */
  sentAgoMs({ number, generation }: Turn): number | null {
    const { pair } = this.#options.stateMachine.state
    if (pair === null || pair.generation !== generation) return null
    return this.#options.courier.sentAgoMs?.(attemptKey(pair, number, 1)) ?? null
  }

  /** Resolves when the request that is being prepared is ready or has failed. */
  async prepared(): Promise<void> {
    // The request is prepared in the same step in which the turn was asked for, so wait for the end
    // of this step.
    await Promise.resolve()
    await this.#prepared?.request.catch(() => {})
  }

  #preparedFor(pair: TokenPair, target: TokenTarget | null): Promise<RefreshRequest> | null {
    const prepared = this.#prepared
    const isIt = prepared?.of === pair && isSameTarget(prepared.target, target)
    return isIt ? prepared.request : null
  }

  async #prepare(
    endpoint: TokenEndpoint,
    pair: TokenPair,
    target: TokenTarget | null,
  ): Promise<RefreshRequest> {
    const { refreshToken, terms } = this.#options.stateMachine.refreshSecret(pair)
    const prepare = (): Promise<PreparedRequest> =>
      endpoint.prepare(refreshToken, termsFor(terms, target), target)
    const request = await prepare()
    const isDialled = this.#lastRequest?.of === endpoint
    this.#lastRequest = { of: endpoint, url: request.url }
    if (!isDialled) this.connect()
    const second = secondSend(this.#options.stateMachine.state)
    if (second === null) return request
    const last = { ...second, request: await prepare() }
    // If only the newest pair is valid, a third request follows, because an older pair doesn't save
    // the login while the newest answer is missing.
    return second.hearsBoth
      ? { ...request, second: { ...second, request: { ...(await prepare()), second: last } } }
      : { ...request, second: last }
  }

  /**
   * Sends the current pair's refresh token under a turn that this member holds and has applied.
   * Sends it a second time if the turn is in doubt.
   *
   * @param consent true if the user accepted that the token may have been sent before. What is
   *   known about that request still counts.
   */
  async send(turn: Turn, consent: boolean): Promise<AttemptResult> {
    const { stateMachine } = this.#options
    const currentPair = stateMachine.state.pair
    const endpoint = this.#options.endpoint()
    if (currentPair === null || currentPair.generation !== turn.generation || endpoint === null) {
      return this.checkJournal(turn, "too_late")
    }
    const isRepeated = turn.doubt !== null
    const before = isRepeated
      ? await this.#answerToNewestAttempt(turn, currentPair, endpoint, consent)
      : await this.#earlierSends(turn, currentPair, endpoint, consent)
    if (before !== null) return before
    const key = attemptKey(
      currentPair,
      turn.number,
      isRepeated ? this.#newestAttempt(currentPair, turn) + 1 : 1,
    )
    const target = this.#options.targets.ofTurn(turn.number)
    if (target === undefined) return { type: "unsent", cause: "too_late" }
    if (!this.#options.targets.maySend(target)) return this.checkJournal(turn, "too_late")
    let request
    try {
      const prepared = this.#preparedFor(currentPair, target)
      this.#prepared = null
      request = await (prepared ?? this.#prepare(endpoint, currentPair, target))
    } catch (error) {
      return { type: "unsent", cause: causeOfPreparing(error) }
    }
    // Reading the server's metadata takes time. Meanwhile there may have been a logout or another
    // member's pair.
    const { state } = stateMachine
    if (this.#options.member?.isOver === true) return { type: "unsent", cause: "too_late" }
    if (state.turn?.number !== turn.number || state.pair !== currentPair)
      return this.checkJournal(turn, "too_late")
    return this.#sendWithCourier(turn, currentPair, key, request)
  }

  async #sendWithCourier(
    turn: Turn,
    currentPair: TokenPair,
    key: AttemptKey,
    request: RefreshRequest,
  ): Promise<AttemptResult> {
    const { courier, server } = this.#options
    const startedAt = server.read()
    // The courier may have sent the token a second time.
    const attempt = (): number =>
      request.second === undefined
        ? key.attempt
        : Math.max(key.attempt, this.#newestAttempt(currentPair, turn))
    const entryOf = (exchange: Exchange): Promise<AttemptResult> =>
      this.#resultBuilder.entryOf(turn, currentPair, { exchange, startedAt }, attempt())
    const result = await new Promise<SendResult>((resolve, reject) => {
      // The log gets the answer while the courier still records it. The answer is lost only if both
      // fail.
      const received = (exchange: Exchange): void => resolve({ type: "answered", exchange })
      const ended = courier.send(key, request, received)
      ended.then(resolve, reject)
      if (request.second?.hearsBoth === true)
        this.#wasSentTwice = ended.then(() => attempt() > key.attempt).catch(() => false)
    })
    switch (result.type) {
      case "answered":
        return entryOf(result.exchange)
      case "unsent":
        return result
      case "in-doubt": {
        // The courier may have died after it recorded the answer. Then the pair is here, and
        // sending the token again would revoke it.
        const [answer] = this.#resultBuilder.answersOf(key)
        if (answer !== undefined) return entryOf(answer)
        return this.#resultBuilder.doubt(turn, result.cause, {
          sends: this.#resultBuilder.sendsOf(attempt()),
        })
      }
    }
  }

  /**
   * Checks the newest attempt of a turn in doubt.
   *
   * @returns null if the token may be sent again. Otherwise a courier is still at work, or the
   *   attempt has brought a pair.
   */
  async #answerToNewestAttempt(
    turn: Turn,
    currentPair: TokenPair,
    endpoint: TokenEndpoint,
    consent: boolean,
  ): Promise<AttemptResult | null> {
    const { courier } = this.#options
    const withoutTurn = attemptKey(currentPair, NO_TURN, 1)
    const sends = courier.sends(withoutTurn)
    if (sends === null) return "busy"
    const key = attemptKey(currentPair, turn.number, this.#newestAttempt(currentPair, turn))
    const [exchange] = this.#resultBuilder.answersOf(key)
    const outcome = exchange === undefined ? null : await endpoint.interpret(exchange)
    if (exchange === undefined || outcome?.type !== "granted") {
      const refusal = await this.#refusalWithoutTurn(turn, currentPair, endpoint)
      // The journal of a restored profile has two attempts without a turn, or lacks some that the
      // log knows of. Then only the user may have the token sent again.
      const logged = turn.doubt?.sends ?? 0
      const isForgotten = logged > UNKNOWN_SENDS && loggedSends(sends) < logged
      const isDoubted = isForgotten || courier.latest(withoutTurn) > 1
      if (refusal !== null || consent || !isDoubted) return refusal
      return this.#resultBuilder.doubt(turn, SENT_BEFORE, {
        sends: Math.max(UNKNOWN_SENDS, logged + 1),
      })
    }
    return this.#resultBuilder.granted(
      turn,
      currentPair,
      { exchange, startedAt: null },
      outcome,
      key,
    )
  }

  /**
   * While the turn was in doubt, the user may have allowed a request without a quorum. If that one
   * was refused, the refusal is final.
   */
  async #refusalWithoutTurn(
    turn: Turn,
    { generation, lineage }: TokenPair,
    endpoint: TokenEndpoint,
  ): Promise<AttemptResult | null> {
    for (const { key, exchange } of this.#options.courier.kept()) {
      if (key.parent !== lineage || key.generation !== generation || key.turn !== NO_TURN) continue
      const outcome = await endpoint.interpret(exchange)
      const sentAtMs = this.#resultBuilder.sentAtMs({ exchange, startedAt: null })
      if (outcome.type === "rejected")
        return this.#resultBuilder.reportOf(turn, outcome, { sends: UNKNOWN_SENDS, sentAtMs })
    }
    return null
  }

  #newestAttempt(currentPair: TokenPair, turn: Turn): number {
    return this.#options.courier.latest(attemptKey(currentPair, turn.number, 1))
  }

  /**
   * Checks what this profile did with the refresh token before it had this turn, under an earlier
   * turn or without one. For example, the user allowed an attempt without a turn, and its answer
   * was lost. Without this check, the turn would send the token again.
   *
   * @returns null if nothing speaks against sending it.
   */
  async #earlierSends(
    turn: Turn,
    currentPair: TokenPair,
    endpoint: TokenEndpoint,
    consent: boolean,
  ): Promise<AttemptResult | null> {
    const { courier, oldDisk, stateMachine } = this.#options
    const sends = courier.sends(attemptKey(currentPair, NO_TURN, 1))
    if (sends === null) return "busy"
    let openSends = sends + (oldDisk?.holds(currentPair) === true ? UNKNOWN_SENDS : 0)
    if (openSends === 0) return null
    for (const { key, exchange } of courier.kept()) {
      if (key.parent !== currentPair.lineage || key.generation !== currentPair.generation) continue
      const outcome = await endpoint.interpret(exchange)
      const timed = { exchange, startedAt: null }
      const sent = {
        sends: this.#resultBuilder.sendsOf(key.attempt),
        sentAtMs: this.#resultBuilder.sentAtMs(timed),
      }
      if (outcome.type === "granted")
        return this.#resultBuilder.granted(turn, currentPair, timed, outcome, key)
      if (outcome.type === "rejected") return this.#resultBuilder.reportOf(turn, outcome, sent)
      if (!mayHaveUsedToken(outcome)) openSends -= 1
    }
    if (openSends === 0 || consent || allowsTakeover(stateMachine.state.provider)) return null
    return this.#resultBuilder.doubt(turn, SENT_BEFORE, {
      sends: Math.min(openSends, UNKNOWN_SENDS),
    })
  }

  /**
   * Finds out from the journal how this member's turn went. If there is no record, the first
   * attempt is blocked, so that no courier can make it later.
   */
  async checkJournal(turn: Turn, cause: CauseCode = FOUND_UNSENT): Promise<AttemptResult> {
    const { courier, stateMachine } = this.#options
    const currentPair = stateMachine.state.pair
    if (currentPair === null || currentPair.generation !== turn.generation) {
      return { type: "unsent", cause: "too_late" }
    }
    // Begins with the newest attempt. If that one wasn't sent, it says nothing about the one before
    // it.
    for (
      let attempt = Math.max(1, this.#newestAttempt(currentPair, turn));
      attempt >= 1;
      attempt -= 1
    ) {
      const key = attemptKey(currentPair, turn.number, attempt)
      const judgement = courier.judge(key, turn.proposal)
      if (judgement.type === "busy") return "busy"
      const { type } = judgement.record
      if (type === "sending" || type === "answered")
        return this.#resultOfEarlierAttempt(turn, currentPair, key, type === "answered")
    }
    return this.#resultBuilder.report(turn, { type: "unspent", cause })
  }

  /** The newest attempt may have been sent. An earlier one may still have brought a pair. */
  async #resultOfEarlierAttempt(
    turn: Turn,
    currentPair: TokenPair,
    key: AttemptKey,
    isAnswered: boolean,
  ): Promise<AttemptResult> {
    const [exchange] = this.#resultBuilder.answersOf(key)
    if (exchange === undefined) {
      const cause = isAnswered ? "record_unreadable" : "courier_died"
      return this.#resultBuilder.doubt(turn, cause, {
        spent: isAnswered,
        sends: this.#resultBuilder.sendsOf(key.attempt),
      })
    }
    return this.#resultBuilder.entryOf(
      turn,
      currentPair,
      { exchange, startedAt: null },
      key.attempt,
    )
  }
}

function mayHaveUsedToken(outcome: Outcome): boolean {
  return outcome.type === "in-doubt" || (outcome.type === "retry-later" && outcome.maybeSpent)
}

// The token endpoint of the provider that the cluster agreed on. It is built again when the
// provider's settings change.

/**
 * @returns null until the cluster knows its provider, and for a member that may not refresh if the
 *   client has a secret, which such a member can't read.
 */
export function endpointOfCluster(
  stateMachine: StateMachine,
  build: (settings: ProviderSettings, clientSecret: string | null) => TokenEndpoint,
): () => TokenEndpoint | null {
  let built: { of: ClusterState["provider"]; endpoint: TokenEndpoint } | null = null
  return () => {
    const { provider } = stateMachine.state
    if (provider === null) return null
    const isLimited = stateMachine.devices().some((one) => one.self && one.capability !== "full")
    if (isLimited && provider.secretBox !== null) return null
    if (built?.of !== provider) {
      built = { of: provider, endpoint: build(provider.settings, stateMachine.clientSecret()) }
    }
    return built.endpoint
  }
}

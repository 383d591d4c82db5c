/**
 * Decides what a member does next about the login: ask for the refresh lock, send the refresh token
 * or report the response. `member/refresh/run-effects.ts` performs these steps. This file combines
 * the other files of this folder, each of which has the rules for one of the steps.
 *
 * After each input the planner compares the log with what it knows about itself, and asks for
 * whatever is missing. So a lost message, a rejected proposal or a restart needs no special case:
 * the planner simply asks again.
 */

import type { Random } from "../../base/random.ts"
import type { CauseCode } from "../../oauth/types.ts"
import { hasHybridKeys, mustPublishHybridKey, usesHybridWraps } from "../state/token-keys.ts"
import { isFull } from "../state/members.ts"
import { suspectsOf } from "../status/status.ts"
import { allowsTakeover } from "../../oauth/policy.ts"
import {
  type ClusterState,
  type Instant,
  isOlder,
  isSameVersion,
  type LogEntry,
  type MemberId,
  NO_TURN,
  type PeerMessage,
  type Report,
  type TokenPair,
  type TokenVersion,
  type Turn,
} from "../types.ts"
import { type OfflineEnd, OfflineRefresh } from "./offline.ts"
import { OwnTurn } from "./own-turn.ts"
import type { DatedTurn } from "./resend-rules.ts"
import { PairInUse, PendingProposals, UncommittedPairs } from "./uncommitted.ts"
import { queueRankOf, type RefreshNeed, RefreshNeeds } from "./schedule.ts"
import { type PlannerView, TurnRequests } from "./request-turn.ts"
import { RetryTimes } from "./retry-times.ts"
import type { PlannerEffect, PlannerInput, PlannerOptions } from "./types.ts"
import { UnusedConsent } from "./unused-consent.ts"

const NO_VERSION: TokenVersion = { epoch: 0, generation: 0 }

export class RefreshPlanner {
  readonly #self: MemberId
  readonly #options: PlannerOptions
  readonly #consent: UnusedConsent
  readonly #needs: RefreshNeeds
  readonly #own: OwnTurn
  readonly #offline: OfflineRefresh
  readonly #uncommitted = new UncommittedPairs()
  readonly #pairInUse = new PairInUse()
  readonly #pendingProposals: PendingProposals
  readonly #retryTimes: RetryTimes
  readonly #turnRequests: TurnRequests
  #state: ClusterState
  #leader: MemberId | null = null
  #isAllowedOnce = false
  #isCaughtUp = false
  #effects: PlannerEffect[] = []
  #wakeAtMs = Infinity
  #laterMs = Infinity
  #needsLeader = false

  /** @param now the time on the monotonic clock. */
  constructor(options: PlannerOptions, state: ClusterState, random: Random, now: number) {
    this.#self = options.self
    this.#options = options
    this.#consent = new UnusedConsent(random)
    this.#own = new OwnTurn(options.self, random)
    this.#offline = new OfflineRefresh(random, now)
    this.#pendingProposals = new PendingProposals(random)
    this.#retryTimes = new RetryTimes(options.self, now, options)
    this.#needs = new RefreshNeeds(options.idleLimitMs, random, options.refreshableFromMs)
    this.#turnRequests = new TurnRequests({
      self: options.self,
      needs: this.#needs,
      uncommitted: this.#uncommitted,
      retryTimes: this.#retryTimes,
      send: (to, message) => void this.#effects.push({ type: "send", to, message }),
      ensure: (key, entry, moment) => this.#propose(key, entry, moment),
      wakeAt: (atMs) => this.#wakeAt(atMs),
      needLeader: () => (this.#needsLeader = true),
      elsewhereUntil: (turn) => this.#elsewhereUntil(turn),
      network: () => options.network?.() ?? null,
    })
    this.#state = state
    this.#adopt(false, now)
  }

  /**
   * When to step `wake` if nothing else happens, on the monotonic clock. Null if no timer is
   * needed.
   */
  get nextWakeAt(): number | null {
    return Number.isFinite(this.#wakeAtMs) ? this.#wakeAtMs : null
  }

  /**
   * When to step `wake` for work that no caller waits for, such as the refresh of an unused login.
   * It is often days away and may be late.
   */
  get laterWakeAt(): number | null {
    const laterMs = Math.min(this.#laterMs, this.#needs.renewsAt ?? Infinity)
    return Number.isFinite(laterMs) ? laterMs : null
  }

  /**
   * True if the last step waits for a leader, because none is heard or the leader that was asked
   * may be gone.
   */
  get needsLeader(): boolean {
    return this.#needsLeader
  }

  get hasLeader(): boolean {
    return this.#leader !== null
  }

  /** True if a refresh is needed and hasn't happened yet. */
  get needsRefresh(): boolean {
    return this.#needs.need !== null
  }

  /** Why a refresh is needed. Null if none is. */
  get need(): RefreshNeed | null {
    return this.#needs.need
  }

  /**
   * The pair that callers get before the log has it, because no leader is heard. Null if they get
   * the log's current pair.
   */
  get uncommittedPair(): TokenPair | null {
    return this.#pairInUse.pair
  }

  /** Why the last attempt without the log brought nothing. */
  get trouble(): CauseCode | null {
    return this.#offline.trouble
  }

  /**
   * When the next attempt may begin, on the monotonic clock. Null if it may begin now.
   */
  heldUntil(at: Instant): number | null {
    const byLog = this.#retryTimes.heldUntil(this.#state, at)
    const alone = this.#leader === null ? this.#offline.heldUntil(at) : null
    return byLog === null ? alone : Math.max(byLog, alone ?? byLog)
  }

  /**
   * The log's state, with the dates of the current refresh lock corrected by this member's time.
   * See `retry-times.ts`.
   */
  stateWithOwnDates(at: Instant): ClusterState & { readonly turn: DatedTurn | null } {
    return { ...this.#state, turn: this.#retryTimes.turn(this.#state, at) }
  }

  step(input: PlannerInput, at: Instant): readonly PlannerEffect[] {
    this.#effects = []
    this.#needsLeader = false
    this.#handle(input, at)
    this.#plan(at)
    this.#planCatchUp(input)
    return this.#effects
  }

  #handle(input: PlannerInput, at: Instant): void {
    switch (input.type) {
      case "applied":
        return this.#applied(input, at)
      case "restored":
        this.#state = input.state
        this.#retryTimes.restored(at.now)
        this.#currentPairChanged()
        return this.#adopt(false, at.now)
      case "followed":
        this.#follow(input.state, at)
        return this.#adopt(input.ours, at.now)
      case "leader":
        if ((input.leader === null) !== (this.#leader === null)) {
          this.#offline.leaderChanged(input.leader !== null, at)
        }
        this.#leader = input.leader
        this.#turnRequests.leaderChanged()
        return
      case "resumed":
        this.#isCaughtUp = false
        if (this.#leader === null) this.#offline.leaderChanged(false, at)
        return
      case "consent":
        return this.#allow(at)
      case "message":
        return this.#message(input.from, input.message, at)
      case "demand":
        return this.#demanded(input)
      case "hurry":
        return this.#retryTimes.endPause()
      case "needless":
        return this.#needs.endForOther()
      case "used":
        this.#needs.use(at.wall)
        return
      case "busy":
        return this.#own.busy(input.turn, at)
      case "unsent":
        this.#consent.notProcessed(null, at)
        return this.#own.unsent(input.turn, input.cause, at)
      case "offline-ended":
        if (input.result !== null) this.#uncommitted.keep(input.result)
        this.#attemptEnded(input.end, null, at)
        return this.#offline.ended(input.lineage, input.end, at)
      case "refused":
        return this.#offline.refuse(input.lineage, input.cause)
      case "outcome":
        // The log accepts a pair because of its parent, whatever has happened to the refresh lock
        // meanwhile.
        if (input.entry.type === "result") this.#uncommitted.keep(input.entry)
        if (input.sentAgoMs != null) this.#retryTimes.sent(input.turn, input.sentAgoMs, at)
        this.#attemptEnded(
          input.entry.type === "report" ? input.entry.report : null,
          input.retryAfterMs ?? null,
          at,
        )
        return this.#own.outcome(input.turn, input.entry)
      case "found-pairs":
        for (const result of input.results) this.#uncommitted.keep(result)
        return
      case "caught-up":
        this.#isCaughtUp = true
        return
      case "proposal-ended":
        return this.#pendingProposals.ended(input.key, input.result, at.now)
      case "wake":
        return
    }
  }

  /** @param end null if the attempt brought a pair. */
  #attemptEnded(end: OfflineEnd | Report | null, retryAfterMs: number | null, at: Instant): void {
    const delayMs = end?.type === "retry-later" ? end.delayMs : retryAfterMs
    const isUnused = delayMs !== null || end?.type === "unsent" || end?.type === "unspent"
    if (isUnused) this.#consent.notProcessed(delayMs, at)
    else this.#consent.processed()
  }

  #applied(input: Extract<PlannerInput, { type: "applied" }>, at: Instant): void {
    this.#follow(input.state, at)
    if (input.verdict.type === "ignored") {
      if (input.entry.type === "result") this.#uncommitted.drop(input.entry)
      return
    }
    if (input.entry.type === "turn") {
      this.#turnRequests.turnTaken()
      this.#adopt(input.ours, at.now)
    }
  }

  #follow(state: ClusterState, at: Instant): void {
    const before = this.#state
    this.#state = state
    this.#retryTimes.applied(before, state, at)
    if (before.pair !== state.pair) this.#currentPairChanged()
  }

  #elsewhereUntil(turn: Turn | null): number {
    return (turn && this.#options.elsewhereUntil?.(turn)) ?? -Infinity
  }

  #adopt(ours: boolean, now: number): void {
    const { turn } = this.#state
    this.#own.adopt(this.#elsewhereUntil(turn) > now ? null : turn, ours)
    if (ours) this.#needs.forcedAttemptMade()
    // The user's consent is for one request. The refresh lock takes it over, and the planner
    // forgets it.
    if (this.#isAllowedOnce && this.#own.allow()) this.#isAllowedOnce = false
  }

  #currentPairChanged(): void {
    const pair = this.#state.pair
    this.#pendingProposals.clear()
    this.#isAllowedOnce = false
    this.#consent.withdraw()
    this.#needs.currentPairChanged(pair)
    this.#turnRequests.currentPairChanged()
    this.#uncommitted.prune(this.#state)
  }

  #demanded(wanted: Extract<PlannerInput, { type: "demand" }>): void {
    const pair = this.uncommittedPair ?? this.#state.pair
    if (pair === null || !isSameVersion(pair, wanted)) return
    this.#offline.askSoon()
    if (wanted.force) this.#offline.retryRefusedClient()
    this.#needs.want(wanted, wanted.force, wanted.isForOther)
  }

  /**
   * The user allows a takeover. This member uses its own refresh lock again, replaces the lock of
   * another member, or refreshes without the log.
   */
  #allow(at: Instant): void {
    const pair = this.uncommittedPair ?? this.#state.pair
    if (pair === null) return
    // The server has rejected this refresh token permanently, and the user wants it sent once more.
    // The log grants no refresh lock for such a token, so it is sent without one. If the server
    // responds with a new pair, the log accepts it like any other, and the verdict is cleared on
    // every device.
    if (this.#state.dead !== null) {
      if (isFull(this.#state, this.#self))
        this.#effects.push({ type: "spend-offline", pair, consent: true })
      return
    }
    this.#needs.want(pair, true)
    this.#consent.given(at)
    if (this.#own.allow()) return
    if (this.#leader === null) this.#offline.allow()
    else this.#isAllowedOnce = true
  }

  #message(from: MemberId, message: PeerMessage, at: Instant): void {
    switch (message.type) {
      case "demand": {
        const { pair, turn } = this.#state
        if (turn?.holder === this.#self && pair !== null && !isOlder(message, pair))
          this.#needs.want(pair, false)
        if (this.#leader === this.#self) this.#turnRequests.onDemand(from, message, this.#view(at))
        return
      }
      case "offer":
        if (from === this.#leader) this.#turnRequests.turnOffered(message)
        return
      case "ask": {
        const answer = this.#pairInUse.answerTo(this.#state, message, this.#uncommitted)
        if (answer !== null) this.#effects.push({ type: "send", to: from, message: answer })
        return
      }
      case "show":
        if (this.#leader === null) this.#pairInUse.addShownPair(message.result, this.#state.pair)
        return
      case "newest":
        this.#offline.askSoon()
        // The log has gone on without this member, and no leader sends it the missing entries.
        if (this.#leader === null && isOlder(this.#state.pair ?? NO_VERSION, message))
          this.#needsLeader = true
        return
    }
  }

  #view(at: Instant): PlannerView {
    return { state: this.#state, leader: this.#leader, at }
  }

  #plan(at: Instant): void {
    this.#wakeAtMs = this.#laterMs = Infinity
    this.#choosePair(at)
    this.#planKeys(at)
    this.#planHybridKey(at)
    this.#planConsent(at)
    this.#planOwnTurn(at)
    this.#planFoundPairs(at)
    this.#planVouch(at)
    const rank =
      this.#options.queueRank?.() ?? queueRankOf(this.#self, this.#leader, this.#state.members)
    this.#wakeAt(this.#needs.plan(this.uncommittedPair ?? this.#state.pair, at, rank))
    this.#planOffline(at)
    this.#turnRequests.plan(this.#view(at), this.#isAllowedOnce)
  }

  /**
   * Finds the newest pair that this member may use, and clears the need for a refresh if this pair
   * meets it.
   */
  #choosePair(at: Instant): void {
    const currentPair = this.#state.pair
    const aloneAtMs = this.#offline.fromMs
    const before = this.uncommittedPair
    this.#pairInUse.update(currentPair, this.#uncommitted, aloneAtMs <= at.now)
    if (this.uncommittedPair !== before) this.#consent.withdraw()
    if (aloneAtMs > at.now && this.#uncommitted.successorOf(currentPair) !== null)
      this.#wakeAt(aloneAtMs)
    this.#needs.newestPairChanged(this.uncommittedPair ?? currentPair)
  }

  /**
   * Repeats a takeover that has not used the token. It never replaces another member's refresh
   * lock.
   */
  #planConsent(at: Instant): void {
    const { turn } = this.#state
    const ownTurn = turn?.holder === this.#self ? turn.number : null
    const retryAtMs = this.#consent.retryAtMs(ownTurn, at)
    if (retryAtMs === null) return
    if (retryAtMs > at.now) this.#wakeAt(retryAtMs)
    else if (!this.#own.allow() && this.#consent.wasLocal && this.#leader === null)
      this.#offline.allow()
  }

  /**
   * The others may be waiting for this member to resend or to vouch, which it does only when it has
   * caught up. An idle leader sends nothing unasked, and the one call after a sleep may be lost.
   * Only a sleep or a demand starts a search, so that one search never causes the next.
   */
  #planCatchUp(input: PlannerInput): void {
    const { type } = input.type === "message" ? input.message : input
    if (this.#isCaughtUp || (type !== "resumed" && type !== "demand")) return
    if (suspectsOf(this.#state).includes(this.#self)) this.#needsLeader = true
  }

  #planOffline(at: Instant): void {
    const { pair: currentPair, provider, dead, refused } = this.#state
    const newest = this.uncommittedPair ?? currentPair
    const { need } = this.#needs
    const hopeless = dead !== null || refused !== null
    if (newest === null || need === null || hopeless) return
    const { fallback } = this.#options
    const hasStandby = fallback === "eager" && this.#options.hasStandby?.() === true
    const policy = provider?.settings.replayPolicy ?? null
    // Without the log, a refresh only brings the token for the login's first target. So a need for
    // another target is no reason to hurry.
    const force = need.force && !need.isForOther
    const step = this.#offline.next({ pair: newest, policy, fallback, force, hasStandby }, at)
    switch (step?.type) {
      case undefined:
        return
      case "ask": {
        const { epoch, generation } = newest
        for (const { id } of this.#state.members) {
          if (id === this.#self) continue
          this.#effects.push({ type: "send", to: id, message: { type: "ask", epoch, generation } })
        }
        return this.#planOffline(at)
      }
      case "spend":
        this.#consent.attemptBegins(NO_TURN, step.consent)
        this.#effects.push({ type: "spend-offline", pair: step.pair, consent: step.consent })
        return
      case "wait":
        this.#laterMs = step.laterMs ?? Infinity
        return this.#wakeAt(step.untilMs)
    }
  }

  /**
   * The server rejected the current refresh token, and this member is one of those that may have
   * used it before. If this member didn't use it, it says so in the log.
   */
  #planVouch(at: Instant): void {
    const { refused, pair, epoch } = this.#state
    if (refused === null || pair === null || !this.#isCaughtUp) return
    if (!refused.suspects.includes(this.#self) || this.#uncommitted.successorOf(pair) !== null)
      return
    const { generation } = pair
    const entry = { type: "vouch", member: this.#self, epoch, generation } as const
    const key = `vouch ${epoch}.${generation}`
    if (this.#mayPropose(key, at)) this.#effects.push({ type: "vouch", key, entry })
  }

  /**
   * New token keys are due. The leader makes them. If the leader may not have these keys, the
   * members that may have them do it.
   */
  #planKeys(at: Instant): void {
    const { hasStaleKeys, keys } = this.#state
    const isDue =
      keys.length === 0 ||
      hasStaleKeys ||
      (usesHybridWraps(this.#state) && !hasHybridKeys(this.#state))
    if (this.#leader === null || !isDue) return
    const maker = isFull(this.#state, this.#leader) ? this.#leader : this.#self
    if (maker !== this.#self || !isFull(this.#state, maker) || !this.#isCaughtUp) return
    const key = `keys ${keys.at(-1)?.number ?? 0}`
    if (this.#mayPropose(key, at)) this.#effects.push({ type: "make-keys", key })
  }

  #planHybridKey(at: Instant): void {
    if (this.#leader === null || !this.#isCaughtUp) return
    if (!mustPublishHybridKey(this.#state, this.#self)) return
    const key = "hybrid-key"
    if (this.#mayPropose(key, at)) this.#effects.push({ type: "say-hybrid-key", key })
  }

  #planOwnTurn(at: Instant): void {
    const { pair: currentPair, provider } = this.#state
    // The next pair is on its way to the log and may hold the same refresh token under newer keys.
    // Sending the token now would use it twice.
    if (this.#uncommitted.successorOf(currentPair) !== null) return
    const elsewhereMs = this.#elsewhereUntil(this.#state.turn)
    if (elsewhereMs > at.now) return this.#needs.isInUse ? this.#wakeAt(elsewhereMs) : undefined
    // The process that had the refresh lock was silent for too long, or this process has taken over
    // its journal.
    this.#own.adopt(this.#state.turn, false)
    const turn = this.#retryTimes.turn(this.#state, at)
    const policy = provider?.settings.replayPolicy ?? null
    const { lastResort, fallback } = this.#options
    const heard = this.#isCaughtUp && this.#leader !== null
    const wanted = this.#needs.isInUse
    const alone = policy !== null && (policy.type === "idempotent" || !allowsTakeover(provider))
    const mayRetry = alone && fallback !== "never" && this.#isCaughtUp
    const refused = currentPair === null ? null : this.#offline.refusalOf(currentPair.lineage)
    const context = { policy, currentPair, lastResort, wanted, heard, mayRetry, refused }
    const step = this.#own.next(turn, context, at)
    switch (step?.type) {
      case undefined:
        return
      case "spend":
        this.#consent.attemptBegins(step.turn.number, step.consent)
        this.#effects.push(step)
        return
      case "judge":
        this.#effects.push(step)
        return
      case "report":
        return this.#propose(`turn ${step.turn.number}`, step.entry, at)
      case "wait":
        return this.#wakeAt(step.untilMs)
    }
  }

  #planFoundPairs(at: Instant): void {
    const next = this.#uncommitted.successorOf(this.#state.pair)
    if (next !== null) this.#propose(`kept ${next.pair.lineage}`, next, at)
  }

  #mayPropose(key: string, at: Instant): boolean {
    // Without a leader a proposal would be rejected. The planner looks again when there is one.
    if (this.#leader === null) {
      this.#needsLeader = true
      return false
    }
    const dueMs = this.#pendingProposals.begin(key, at.now)
    if (dueMs > 0) this.#wakeAt(dueMs)
    return dueMs === 0
  }

  #propose(key: string, entry: LogEntry, at: Instant): void {
    if (this.#mayPropose(key, at)) this.#effects.push({ type: "propose", key, entry })
  }

  #wakeAt(atMs: number): void {
    this.#wakeAtMs = Math.min(this.#wakeAtMs, atMs)
  }
}

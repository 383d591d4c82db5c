/**
 * One state in detail: what each member knows, which members can communicate, and how steps are
 * made from the state. It answers the questions that several rules ask. The rules themselves are in
 * `member.ts`, `refresh-worker.ts` and `users.ts`.
 */

import type { Step } from "./checker.ts"
import { accept, type Entry, has, type Token, type View, words } from "./log.ts"
import { type Bounds, EVENTS, type LimitedEvent, type Rules } from "./rules.ts"
import { isTimed } from "./server.ts"
import { compact, descends, foldTo } from "./compact.ts"
import {
  at,
  copy,
  PROBLEM,
  idle,
  type Journal,
  type Member,
  PHASE,
  REPLY,
  type State,
} from "./state.ts"

export interface Setting {
  readonly rules: Rules
  readonly bounds: Bounds
}

type Change = (to: State) => void
type LabelFilter = (label: string) => boolean
const ANY: LabelFilter = () => true
const NOTHING: Change = () => {}

export class Moment {
  readonly rules: Rules
  readonly bounds: Bounds
  readonly state: State
  readonly steps: Step<State>[] = []
  /** The view after all entries of the log are applied. */
  readonly end: View
  /** True if a majority of the voters is running and connected. */
  readonly quorum: boolean

  /** Steps with other labels are skipped. */
  readonly #wanted: LabelFilter

  constructor({ rules, bounds }: Setting, state: State, wanted: LabelFilter = ANY) {
    this.rules = rules
    this.bounds = bounds
    this.#wanted = wanted
    this.state = state
    this.end = foldTo(state, state.log.length, rules)
    const voters = bounds.voters & ~this.end.removed
    const able = state.members.filter(
      (member, index) => has(voters, index) && member.up === 1 && member.isolated === 0,
    )
    this.quorum = rules.connections === "unseen" || able.length * 2 > countBits(voters)
  }

  // -- steps ------------------------------------------------------------------------------------

  addStep(label: string, change: Change, fault = false): void {
    if (!this.#wanted(label)) return
    const to = copy(this.state)
    change(to)
    compact(to, this.rules)
    this.steps.push({ label, fault, to })
  }

  remaining(event: LimitedEvent): number {
    return at(this.state.budget, EVENTS.indexOf(event))
  }

  /**
   * Adds a step for a fault or for something that users do. It may happen only as often as the
   * bounds allow.
   */
  addLimitedStep(event: LimitedEvent, label: string, change: Change): void {
    if (this.remaining(event) > 0)
      this.addStep(label, (to) => (useUpBudget(to, event), change(to)), true)
  }

  /**
   * Adds the steps of a proposal. It is committed at once, or later or never if the bounds allow
   * that.
   */
  propose(who: string, entry: Entry, also: Change = NOTHING, fault = false): void {
    if (this.#accepted(this.end, entry) !== this.end) {
      const change = (to: State): void => (also(to), this.commit(to, entry))
      this.addStep(`${who} commits ${words(entry)}`, change, fault)
    }
    const named = words(entry)
    if (this.remaining("delay") === 0 || this.state.delayed.some((each) => words(each) === named))
      return
    const change = (to: State): void => {
      useUpBudget(to, "delay")
      also(to)
      to.delayed.push(entry)
    }
    this.addStep(`${who} proposes ${named}, delayed`, change, true)
  }

  /**
   * Appends the entry, so that every member can apply it. An entry without effect leaves no trace.
   */
  commit(to: State, entry: Entry): void {
    const before = foldTo(to, to.log.length, this.rules)
    const after = this.#accepted(before, entry)
    if (after === before) return
    if (after.dead && !before.dead && this.#isLoginAlive(to, before))
      to.problems |= PROBLEM.wrongLogin
    if (entry.type === "rejected" && before.refused) to.problems |= PROBLEM.refusedAgain
    if (entry.type === "remove" && before.holder === entry.member) this.acceptRisk(to, before.head)
    if (entry.type === "lock" && entry.consent === true) this.#takenOver(to, entry.token)
    if (entry.type === "logout") to.logouts[0] = at(to.logouts, 0) + 1
    to.log.push(entry)
  }

  acceptRisk(to: State, token: Token): void {
    if (this.rules.checksAfterRisk || to.risked.includes(token)) return
    to.risked = [...to.risked, token].toSorted((a, b) => a - b)
  }

  /**
   * The next request is a permitted repetition. It may cost the login only if the warning has come
   * true: the server has processed a request of the holder, or one is under way.
   */
  #takenOver(to: State, token: Token): void {
    to.posts[token] = 0
    to.twice[token] = 1
    if (to.server.parent.includes(token) || this.mayStillArrive(token)) this.acceptRisk(to, token)
  }

  #accepted(view: View, entry: Entry): View {
    return accept(view, entry, this.state.server, this.rules)
  }

  /**
   * True if the login that is about to be declared dead still works, and a member that can be asked
   * has its token.
   */
  #isLoginAlive(to: State, { head }: View): boolean {
    const { server } = to
    const family = at(server.family, head)
    const current = at(server.current, family)
    if (server.revoked[family] === 1) return false
    if (current === head) return true
    return to.members.some((member, index) => {
      if (member.up === 0 || member.isolated === 1) return false
      const { phase, answer, token } = member.worker
      return (
        this.journalOf(index, to).pair === current ||
        (phase === PHASE.answered && answer === current) ||
        (phase === PHASE.sent && token === current)
      )
    })
  }

  // -- what is known ----------------------------------------------------------------------------

  member(index: number): Member {
    return at(this.state.members, index)
  }

  journalOf(index: number, state: State = this.state): Journal {
    return at(state.members, this.rules.machine === "own" ? index : 0).journal
  }

  /** Returns the view after the entries that this member has applied. */
  viewOf(index: number): View {
    const { applied, stale } = this.member(index)
    return stale ?? foldTo(this.state, applied, this.rules)
  }

  /** True if the member reaches a quorum. */
  isConnected(index: number): boolean {
    const { up, isolated } = this.member(index)
    return up === 1 && isolated === 0 && this.quorum
  }

  /** True if it also knows the whole log. */
  isConfirmed(index: number): boolean {
    const { applied, stale } = this.member(index)
    return this.isConnected(index) && stale === null && applied === this.state.log.length
  }

  /** True if the member decides alone, because it reaches no quorum or was removed. */
  isAlone(index: number): boolean {
    if (this.rules.connections === "unseen") return this.member(index).up === 1
    return !this.isConnected(index) || !this.isMember(index)
  }

  isMember(index: number): boolean {
    return !has(this.end.removed, index)
  }

  /**
   * True if the refresh worker's lock is taken. On this machine that is from the order to send
   * until the refresh worker's end.
   */
  isBusy(index: number): boolean {
    const shared = this.rules.machine === "shared"
    return this.state.members.some(
      ({ worker }, other) => (shared || other === index) && worker.phase !== PHASE.idle,
    )
  }

  /**
   * True if an attempt on this machine is claimed but not recorded yet. Whoever judges an attempt
   * has to wait for that.
   */
  isSending(index: number): boolean {
    if (!this.rules.locks) return false
    const shared = this.rules.machine === "shared"
    return this.state.members.some(
      ({ worker }, other) => (shared || other === index) && worker.phase >= PHASE.sent,
    )
  }

  /** True if the token may have been used, and no record here can tell. */
  isInDoubt(index: number, token: Token): boolean {
    const { lock, token: recorded, answer } = this.journalOf(index)
    return lock !== 0 && recorded === token && answer === 0 && !this.isSending(index)
  }

  /**
   * True if a record says that this token was sent from here, and doesn't say that the server
   * ignored it.
   */
  hasSent(index: number, token: Token): boolean {
    const { lock, token: recorded, answer } = this.journalOf(index)
    return lock !== 0 && recorded === token && answer !== REPLY.later
  }

  isBelow(token: Token, ancestor: Token): boolean {
    return token !== ancestor && descends(this.state, token, ancestor)
  }

  /**
   * Returns the newest pair that is known here: the one that was received here if it descends from
   * the head, otherwise the head.
   */
  newestOf(index: number): Token {
    const { pair } = this.journalOf(index)
    const { head } = this.viewOf(index)
    return head !== 0 && pair !== 0 && descends(this.state, pair, head) ? pair : head
  }

  /** True if the token can be sent once more without harm, because the server's window is open. */
  isInWindow(token: Token): boolean {
    if (!isTimed(this.rules.policy)) return true
    const { current, family, parent, window } = this.state.server
    const mine = at(family, token)
    const newest = at(current, mine)
    return newest === token || (parent[newest] === token && window[mine] === 1)
  }

  /** True if another refresh is within the bounds of the search. */
  isWithinBounds(token: Token): boolean {
    const { family, generation } = this.state.server
    const most = family[token] === 1 ? this.bounds.generations : this.bounds.later
    return at(generation, token) < most
  }

  /** True if an earlier request with this token may still arrive. */
  mayStillArrive(token: Token): boolean {
    return (
      this.state.late.some((each) => each.token === token) ||
      this.state.members.some(
        ({ worker }) =>
          worker.token === token &&
          // An order that isn't too old may still lead to a request.
          (worker.phase === PHASE.sent || worker.phase === PHASE.ready),
      )
    )
  }

  /**
   * Returns the idempotency key. It depends on the request, so requests for different APIs have
   * different keys.
   */
  keyOf(index: number, token: Token, lock: number): number {
    const view = this.viewOf(index)
    const api = lock > 0 && view.lock === lock ? (view.api ?? 0) : 0
    return (this.rules.key === "generation" ? token : 100 + lock) + 1_000 * api
  }

  /**
   * True if the head may have been sent for another API than the one for which this member's
   * refresh lock asks.
   */
  isForOther(index: number): boolean {
    const { api, sentFor = 0 } = this.viewOf(index)
    return this.rules.asks === "the-same" && sentFor !== 0 && sentFor !== api
  }
}

export function useUpBudget(to: State, event: LimitedEvent): void {
  const index = EVENTS.indexOf(event)
  to.budget[index] = at(to.budget, index) - 1
}

/** Removes the refresh worker. The request that it sent may still arrive. */
export function dropRefreshWorker(to: State, index: number): void {
  const member = at(to.members, index)
  const { phase, token, key } = member.worker
  if (phase === PHASE.sent) to.late.push({ token, key })
  member.worker = idle()
}

function countBits(value: number): number {
  return value === 0 ? 0 : (value & 1) + countBits(value >> 1)
}

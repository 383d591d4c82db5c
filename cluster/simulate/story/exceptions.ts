/**
 * Every exception to the invariants. Each one is stated in the manual, and covers only the request
 * or the member that it concerns. A rule is always checked first. An exception is only used, and
 * counted, if the rule would have been broken without it.
 */

import { isOlder, type MemberId, type TokenVersion } from "../../../src/core/refresh/types.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { isAlone, reopensWindow, type Rules, type Sent } from "./invariants.ts"
import { count, type Counts } from "./tally.ts"

/** The names are those of docs/concepts/guarantees.md, "Exceptions". */
export type Exception =
  /** No member has a token that the server accepts, so none can refresh. */
  | "lost response"
  /** Consent: one request that the server may process, and the resends that follow from it. */
  | "takeover"
  /** Consent: a request without the refresh lock. */
  | "eager"
  /** Consent: the requests of a member that `recover` or `remove --holder-is-gone` has left out. */
  | "member given up"
  /** Consent: a member continues with the tokens of the cluster that the user has recovered. */
  | "recovery"
  /** A sole voter that can't know better leads from its old log, until another member tells it. */
  | "restored image"
  /** A member that joined after the backup, and isn't a full one, has to be invited again. */
  | "forgotten member"
  /** A pair that a peer passed on is kept only in memory. */
  | "restart without a quorum"
  /** A limitation that docs/reference/compatibility.md states for a released version. */
  | "old version"

/** Why a request may have been made without knowing of another member's request. */
export type Risk = Extract<Exception, "takeover" | "eager" | "member given up" | "old version">

interface Takeover {
  readonly at: SimulatedMember
  /** The newest pair that the user can have meant. */
  readonly upTo: TokenVersion
  usedBy: Sent | null
}

export class Exceptions {
  readonly #counts: Counts
  readonly #rules: Rules
  readonly #members: () => readonly SimulatedMember[]
  readonly #takeovers: Takeover[] = []
  /** Members that the user has given up. True once that has taken effect on any member. */
  readonly #givenUp = new Map<MemberId, boolean>()
  readonly #plannedWithConsent = new Map<SimulatedMember, boolean | null>()

  constructor(rules: Rules, counts: Counts, members: () => readonly SimulatedMember[]) {
    this.#rules = rules
    this.#counts = counts
    this.#members = members
  }

  /** Returns what is wrong, or null if nothing is or if there is an exception for it. */
  unless(wrong: string | null, exception: () => Exception | null): string | null {
    const applies = wrong === null ? null : exception()
    if (applies === null) return wrong
    this.use(applies)
    return null
  }

  use(exception: Exception): void {
    count(this.#counts, exception)
  }

  // -- what the user accepts --------------------------------------------------------------------

  /** A refresh may be under way, so the consent may apply to the pair after the newest one. */
  takeOver(at: SimulatedMember, { epoch, generation }: TokenVersion): void {
    this.#takeovers.push({ at, upTo: { epoch, generation: generation + 1 }, usedBy: null })
  }

  giveUp(id: MemberId): void {
    if (!this.#givenUp.has(id)) this.#givenUp.set(id, false)
  }

  // -- what that covers -------------------------------------------------------------------------

  /** Returns why the member may send this token without the refresh lock, or null. */
  withoutLock(member: SimulatedMember, key: TokenVersion): Risk | null {
    if (this.#unusedTakeover(key, member) !== undefined) return "takeover"
    return this.#rules.fallback === "eager" ? "eager" : null
  }

  /**
   * A request that a member has planned without the consent doesn't use a takeover up.
   *
   * @param hasConsent null if that isn't known.
   */
  plans(member: SimulatedMember, hasConsent: boolean | null): void {
    this.#plannedWithConsent.set(member, hasConsent)
  }

  /** Called when a request leaves. Marks it if it is made at a risk. */
  mark(now: Sent, before: readonly Sent[]): void {
    const isOrdinary = this.#plannedWithConsent.get(now.member) === false
    if (!isOrdinary && this.useTakeover(now, now.member)) return
    const own = before.findLast(({ fate, member }) => member === now.member && fate !== "unspent")
    const isOldFault =
      reopensWindow(now, before, this.#rules) || (own?.fate === "unknown" && this.#isOldEager(now))
    if (isOldFault) Object.assign(now, OLD_VERSION)
    else if (isAlone(now) && this.#rules.fallback === "eager") now.risk = "eager"
    else now.risk = own?.risk ?? null
  }

  /** Before 0.6.0, `eager` didn't look for the member's own earlier requests in the journal. */
  #isOldEager(now: Sent): boolean {
    return isBefore060(now.member) && isAlone(now) && this.#rules.fallback === "eager"
  }

  /** Before 0.6.0, a member whose removal wasn't complete could restart with an older token. */
  forgetsWhileLeaving(member: SimulatedMember): boolean {
    if (isBefore060(member)) this.use("old version")
    return isBefore060(member)
  }

  /**
   * Uses up a takeover for the request. Returns false if none is left.
   *
   * @param at where the user must have run it. If that member has only replaced the refresh lock
   *   and sent nothing, the next holder makes the request that the user has allowed.
   */
  useTakeover(now: Sent, at?: SimulatedMember): boolean {
    const takeover = now.hasConsent ? undefined : this.#unusedTakeover(now.key, at)
    if (takeover === undefined) return false
    takeover.usedBy = now
    now.risk = "takeover"
    now.hasConsent = true
    return true
  }

  #unusedTakeover(key: TokenVersion, member?: SimulatedMember): Takeover | undefined {
    return this.#takeovers.find(
      ({ at, upTo, usedBy }) =>
        (member ?? at) === at && !isOlder(upTo, key) && (usedBy?.fate ?? "unspent") === "unspent",
    )
  }

  riskOf({ by, risk }: Sent): Risk | null {
    return risk ?? (this.#isGivenUp(by) ? "member given up" : null)
  }

  /** Returns the first risk that one of the requests was made at, or null. */
  riskAmong(requests: readonly Sent[]): Risk | null {
    return requests.map((one) => this.riskOf(one)).find((risk) => risk !== null) ?? null
  }

  /**
   * Returns the earlier requests with the same token that `now` must still respect. A risk only
   * hides the requests of two members from each other. A member's own requests always count, back
   * to the last one that the user allowed. One that a restored image has erased counts like another
   * member's. If the user gives up a member that has taken over the lock, the next holder inherits
   * that takeover.
   */
  respected(now: Sent, before: readonly Sent[]): readonly Sent[] {
    const isOwn = ({ isErased, member }: Sent): boolean => member === now.member && !isErased
    const since = [...before, now].findLastIndex(
      (one) => isOwn(one) && one.hasConsent && one.fate !== "unspent",
    )
    const inherited = before.findLastIndex(
      (one) => one.hasConsent && !isAlone(one) && this.#isGivenUp(one.by),
    )
    return before.filter((one, at) =>
      isOwn(one)
        ? at >= since && !(one.isForgotten && this.#isGivenUp(one.by))
        : at > inherited && this.riskAmong([now, one]) === null,
    )
  }

  /** Once a takeover has sent the token for a second API, no resend can equal both requests. */
  forOtherApi(now: Sent, before: readonly Sent[]): Risk | null {
    const [first, ...later] = before.filter(({ fate }) => fate !== "unspent")
    const others = later.filter(({ api }) => api !== now.api)
    return first?.api === now.api && others.every((one) => one.hasConsent) ? "takeover" : null
  }

  #isGivenUp(id: MemberId): boolean {
    const known = this.#givenUp.get(id)
    if (known !== false) return known === true
    const lacksIt = ({ coordinator }: SimulatedMember): boolean =>
      coordinator?.status().members.every((one) => one.id !== id) === true
    const isGone = this.#members().some(lacksIt)
    this.#givenUp.set(id, isGone)
    return isGone
  }
}

function isBefore060({ program }: SimulatedMember): boolean {
  return /^0\.[1-5]\./.test(program?.version ?? "")
}

const OLD_VERSION: Pick<Sent, "hasConsent" | "risk"> = { hasConsent: true, risk: "old version" }

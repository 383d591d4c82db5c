/** What a member in doubt or without a quorum may send again, refresh by itself, and use. */

import { has, type Token } from "./log.ts"
import { dropRefreshWorker, type Moment, useUpBudget } from "./moment.ts"
import type { Rules } from "./rules.ts"
import { at, PROBLEM, idle, isDurable, PHASE, type State, UNKNOWN_RESENDS } from "./state.ts"

/** Orders the refresh worker to send. */
export function giveOrder(
  moment: Moment,
  index: number,
  label: string,
  token: Token,
  lock: number,
  also: ((to: State) => void) | null = null,
): void {
  const key = moment.keyOf(index, token, lock)
  const change = (to: State): void => {
    also?.(to)
    const member = at(to.members, index)
    member.asked = member.asked.filter((each) => each !== lock)
    member.worker = { ...idle(), phase: PHASE.ready, token, key, lock: lock || -1 }
  }
  moment.addStep(label, change, also !== null)
}

/**
 * True for the member's own refresh lock, and for what it sent without one while no refresh lock
 * was open.
 */
function isOwnLock(moment: Moment, index: number): boolean {
  const { holder, lock } = moment.viewOf(index)
  const recorded = moment.journalOf(index).lock
  if (recorded > 0) return holder === index && recorded === lock
  return recorded === -1 && (moment.rules.machine !== "own" || lock === 0)
}

export function mayResend(moment: Moment, index: number): boolean {
  const { rules, state } = moment
  const { token, resends } = moment.journalOf(index)
  const { dead, givenUp, removed, spenders } = moment.viewOf(index)
  if (rules.resend === "never" || dead || has(removed, index)) return false
  if (resends === UNKNOWN_RESENDS || givenUp === true) return false
  if (!isOwnLock(moment, index) || token !== moment.newestOf(index)) return false
  if (!moment.isInDoubt(index, token)) return false
  const isOpen = moment.isInWindow(token)
  if (!isOpen && !rules.afterWindow) return false
  if (isOpen && rules.resend === "any") return true
  // After a takeover, a request that is still on its way may be another member's.
  const isEarly = rules.policy !== "confirm" && spenders === 0
  return state.late.every((each) => each.token !== token || (isEarly && each.mark !== undefined))
}

/** Since its last request, another member may have taken the holder's refresh lock over. */
function needsQuorum(moment: Moment, index: number): boolean {
  const { confirms, policy } = moment.rules
  const { lock, token } = moment.journalOf(index)
  const mayRevoke = policy === "strict" || policy === "confirm" || !moment.isInWindow(token)
  return confirms && lock > 0 && mayRevoke
}

export function resend(moment: Moment, index: number): void {
  if (!mayResend(moment, index) || (moment.rules.locks && moment.isBusy(index))) return
  // A member doesn't send again before it has met the others, because its disk may have been
  // restored and the doubt may have ended long ago.
  if (moment.member(index).stale !== null && waitsForOthers(moment.rules)) return
  if (needsQuorum(moment, index) && !moment.isConfirmed(index)) return
  const { token } = moment.journalOf(index)
  moment.addStep(`m${index} has token ${token} sent again`, (to) => orderResend(moment, index, to))
}

export function orderResend(moment: Moment, index: number, to: State): void {
  const { token, lock } = moment.journalOf(index)
  to.late = to.late.map((each) =>
    each.token === token && each.mark === "failed" ? { ...each, mark: "overtaken" } : each,
  )
  dropRefreshWorker(to, index)
  const key = moment.keyOf(index, token, Math.max(lock, 0))
  at(to.members, index).worker = { ...idle(), phase: PHASE.ready, token, key, lock, again: 1 }
}

const waitsForOthers = ({ rollback }: Rules): boolean =>
  rollback === "reborn" || rollback === "intent" || rollback === "intent-idle"

export function refreshAlone(moment: Moment, index: number): void {
  const { rules } = moment
  const token = moment.newestOf(index)
  const view = moment.viewOf(index)
  if (token === 0 || view.dead || has(view.removed, index) || !moment.isWithinBounds(token)) return
  if (moment.isBusy(index) || moment.hasSent(index, token)) return
  const holder = view.holder === index
  const may =
    rules.alone === "any-member" ||
    rules.machine !== "own" ||
    (rules.alone === "holder-on" && holder)
  const alone = moment.isAlone(index)
  if (alone && may) {
    giveOrder(moment, index, `m${index}, alone, has token ${token} sent`, token, 0)
  }
  if (moment.remaining("override") === 0) return
  const usesLock = holder && token === view.head && moment.journalOf(index).fenced !== view.lock
  const lock = usesLock ? view.lock : 0
  giveOrder(moment, index, `the user lets m${index} spend token ${token}`, token, lock, (to) => {
    useUpBudget(to, "override")
    moment.acceptRisk(to, token)
  })
}

/** Uses the newest pair that the member may use. Only `confirm` servers notice this. */
export function useToken(moment: Moment, index: number): void {
  const { rules, state } = moment
  if (rules.policy !== "confirm") return
  const { phase, answer } = moment.member(index).worker
  const alone = moment.isAlone(index)
  const early = rules.use === "at-once" || (rules.use === "recorded-alone" && alone)
  const raw = rules.use === "at-once" && phase === PHASE.answered && answer > 0
  const token = raw ? answer : early ? moment.newestOf(index) : moment.viewOf(index).head
  const family = at(state.server.family, token)
  if (token === 0 || state.server.current[family] !== token) return
  if (state.server.used[family] === 1) return
  moment.addStep(`m${index} uses token ${token}`, (to) => {
    to.server.used[family] = 1
    if (!isDurable(to, token)) to.problems |= PROBLEM.earlyUse
  })
}

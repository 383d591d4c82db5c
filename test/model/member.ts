/**
 * What a running member may do next: ask for a refresh lock, have its token sent, judge an earlier
 * attempt, report, send again, or refresh without a refresh lock.
 */

import { handOverSteps } from "./hand-over.ts"
import { has } from "./log.ts"
import type { Moment } from "./moment.ts"
import { useUpBudget } from "./moment.ts"
import type { Rules } from "./rules.ts"
import { giveOrder, resend, refreshAlone, useToken } from "./alone.ts"
import { at, PHASE, REPLY, type State, UNKNOWN_RESENDS } from "./state.ts"
import { takeOverByConsent } from "./takeover.ts"

export function memberSteps(moment: Moment, index: number): void {
  const { rules } = moment
  const member = moment.member(index)
  if (member.stale !== null && moment.isConnected(index) && rules.rollback !== "unnoticed") {
    // Members greet each other before anything else. So a member whose disk was restored learns
    // about it before it can say or do anything.
    return meetOthers(moment, index)
  }
  if (moment.isConnected(index)) catchUp(moment, index)
  askForLock(moment, index)
  orderToSend(moment, index)
  judge(moment, index)
  report(moment, index)
  vouch(moment, index)
  publish(moment, index)
  resend(moment, index)
  handOverSteps(moment, index)
  takeOverByConsent(moment, index)
  refreshAlone(moment, index)
  useToken(moment, index)
}

function catchUp(moment: Moment, index: number): void {
  const { stale, applied, saved } = moment.member(index)
  if (moment.rules.restart === "knows-snapshot" && saved < applied) {
    moment.addStep(`m${index} writes its snapshot`, (to) => {
      at(to.members, index).saved = applied
    })
  }
  const { log } = moment.state
  if (stale !== null) {
    return moment.addStep(`m${index} catches up`, (to) => {
      Object.assign(at(to.members, index), { stale: null, applied: to.log.length })
    })
  }
  if (applied === log.length) return
  moment.addStep(`m${index} applies ${at(log, applied).type}`, (to) => {
    at(to.members, index).applied++
  })
}

/**
 * A member whose disk was restored meets the others. It gets a new incarnation, which isn't
 * responsible for what the old one had open.
 */
function meetOthers(moment: Moment, index: number): void {
  const { rules, end } = moment
  moment.addStep(`m${index} is told that its disk went back`, (to) => {
    Object.assign(at(to.members, index), { stale: null, applied: to.log.length })
    if (end.holder !== index || rules.rollback === "unspent" || isIntentKept(rules)) return
    const record = moment.journalOf(index, to)
    const resends = UNKNOWN_RESENDS
    Object.assign(record, { lock: end.lock, token: end.head, answer: 0, resends, fenced: 0 })
  })
}

const isIntentKept = ({ rollback }: Rules): boolean =>
  rollback === "intent" || rollback === "intent-idle"

// -- locks ------------------------------------------------------------------------------------

/** True if the member knows no reason against using the head. */
function mayUseHead(moment: Moment, index: number): boolean {
  const { head, dead, removed } = moment.viewOf(index)
  if (head === 0 || dead || has(removed, index) || !moment.isWithinBounds(head)) return false
  // The head was sent twice, and an earlier request may still arrive. It would be a second use of
  // the next pair's parent. Where other members may take over a refresh lock, a second use is
  // harmless.
  const parent = at(moment.state.server.parent, head)
  const unsettled = moment.state.twice[parent] === 1 && moment.mayStillArrive(parent)
  return !(moment.rules.settles && unsettled && moment.rules.takeover !== "policy")
}

/**
 * True if the member's journal has a descendant of the head. Using the head again would then be a
 * second use.
 */
function hasDescendant(moment: Moment, index: number): boolean {
  return moment.isBelow(moment.journalOf(index).pair, moment.viewOf(index).head)
}

/**
 * True if the member sent the head without a refresh lock. No refresh lock will then report the
 * result.
 */
function hasSentAlone(moment: Moment, index: number): boolean {
  const { lock } = moment.journalOf(index)
  return lock < 0 && moment.hasSent(index, moment.viewOf(index).head)
}

/**
 * True if the journal has no descendant of the head, and the head wasn't sent from here although a
 * second use can end the login.
 */
function isClean(moment: Moment, index: number): boolean {
  const { head } = moment.viewOf(index)
  if (hasDescendant(moment, index) || moment.isBusy(index)) return false
  return moment.rules.takeover === "policy" || !moment.hasSent(index, head)
}

/**
 * Returns the APIs for which a refresh lock of this member may ask. Contains only undefined if
 * there is one API.
 */
function apisOf(moment: Moment, index: number): readonly (number | undefined)[] {
  const { apis, asks } = moment.rules
  const { api = 0, sentFor = 0, lock } = moment.viewOf(index)
  if (apis === 1) return [undefined]
  const before = asks !== "in-takeovers" && sentFor !== 0 ? sentFor : lock === 0 ? 0 : api
  return asks === "anything" || before === 0 ? [1, 2] : [before]
}

function askForLock(moment: Moment, index: number): void {
  for (const api of apisOf(moment, index)) askForLockFor(moment, index, api)
}

function askForLockFor(moment: Moment, index: number, api: number | undefined): void {
  const { rules, state } = moment
  const { head, lock, holder, doubt, refused } = moment.viewOf(index)
  if (!moment.isConnected(index) || !moment.isMember(index) || refused) return
  if (!mayUseHead(moment, index) || hasDescendant(moment, index)) return
  if (rules.takeover !== "policy" && hasSentAlone(moment, index)) return
  const waiting = state.delayed.map((entry) => (entry.type === "lock" ? entry.lock : 0))
  const entry = {
    type: "lock",
    lock: Math.max(moment.end.lastLock, ...waiting) + 1,
    token: head,
    holder: index,
    replaces: lock,
    ...(api === undefined ? {} : { api }),
  } as const
  const ask = (to: State): void => {
    if (isIntentKept(rules)) moment.journalOf(index, to).intent = entry.lock
    at(to.members, index).asked = [...moment.member(index).asked, entry.lock]
  }
  if (lock === 0) return moment.propose(`m${index}`, entry, ask)
  const may =
    rules.takeover === "expiry" || (rules.takeover === "policy" && moment.isInWindow(head))
  // The holder itself may do this too if its first attempt is in doubt. It then sends again under a
  // new refresh lock. While its own request is only silent, it waits.
  if (!may || (holder === index && !doubt) || moment.remaining("takeover") === 0) return
  const over = (to: State): void => {
    useUpBudget(to, "takeover")
    to.twice[head] = 1
    ask(to)
  }
  moment.propose(`m${index} takes over:`, entry, over, true)
}

/**
 * Orders the refresh worker to send, with or without a quorum. The member's refresh lock is
 * committed, so no other member may use the token.
 */
function orderToSend(moment: Moment, index: number): void {
  const { rules } = moment
  const { asked } = moment.member(index)
  const view = moment.viewOf(index)
  if (view.holder !== index || !mayUseHead(moment, index) || moment.isForOther(index)) return
  const journal = moment.journalOf(index)
  if (view.tookOver && !moment.isInWindow(view.head)) return
  const label = `m${index} has token ${view.head} sent`
  if (rules.foundLock === "spent" && journal.answer <= 0 && !moment.isBusy(index)) {
    return giveOrder(moment, index, label, view.head, view.lock)
  }
  if (!asked.includes(view.lock) || journal.fenced === view.lock || !isClean(moment, index)) return
  giveOrder(moment, index, label, view.head, view.lock)
}

/** The member's own refresh lock has no record. It is first fenced off, and then never used. */
function judge(moment: Moment, index: number): void {
  const { asked, worker } = moment.member(index)
  const { holder, lock } = moment.viewOf(index)
  const journal = moment.journalOf(index)
  if (holder !== index || journal.lock === lock || journal.fenced === lock) return
  if (moment.isSending(index)) return
  // A member whose own order is still being carried out may judge it too early only as often as the
  // bounds allow.
  const isUnderWay = worker.phase === PHASE.ready && worker.slept === 0
  const hurried = (asked.includes(lock) && !moment.isForOther(index)) || isUnderWay
  const fence = (to: State): void => {
    at(to.members, index).asked = asked.filter((each) => each !== lock)
    moment.journalOf(index, to).fenced = lock
  }
  if (isIntentKept(moment.rules) && journal.intent !== lock) {
    return moment.addStep(`m${index} finds no intent of lock ${lock}`, (to) => {
      const { head: token } = moment.viewOf(index)
      Object.assign(moment.journalOf(index, to), {
        lock,
        token,
        answer: 0,
        resends: UNKNOWN_RESENDS,
      })
    })
  }
  const label = `m${index} finds no record of lock ${lock}`
  if (hurried) moment.addLimitedStep("unspent", `${label} yet`, fence)
  else moment.addStep(label, fence)
}

function report(moment: Moment, index: number): void {
  const { holder, lock, head, dead, doubt } = moment.viewOf(index)
  if (!moment.isConnected(index) || !moment.isMember(index)) return
  const journal = moment.journalOf(index)
  const recorded = lock !== 0 && journal.lock === lock
  const unspent = recorded ? journal.answer === REPLY.later : journal.fenced === lock
  if (holder === index && lock !== 0 && unspent) {
    moment.propose(`m${index}`, { type: "unspent", lock })
  }
  if (holder === index && recorded && !doubt && moment.isInDoubt(index, head)) {
    moment.propose(`m${index}`, { type: "doubt", lock })
  }
  // A rejection that the member got without a refresh lock is only remembered here. The token isn't
  // sent again.
  const told = journal.lock > 0 || (journal.lock < 0 && moment.rules.machine !== "own")
  const refused = told && journal.answer === REPLY.refused && journal.token === head
  if (!refused || dead) return
  moment.propose(`m${index}`, { type: "rejected", lock: Math.max(journal.lock, 0), token: head })
}

/** Declares that this member didn't use the rejected head, if it can know that. */
function vouch(moment: Moment, index: number): void {
  const { head, refused, suspects } = moment.viewOf(index)
  if (!refused || !has(suspects, index) || !moment.isConnected(index)) return
  const clean = !moment.isBusy(index) && !hasDescendant(moment, index)
  if (!moment.isMember(index) || (moment.rules.vouches === "when-clean" && !clean)) return
  moment.propose(`m${index}`, { type: "declare-unused", member: index, token: head })
}

/** Proposes the next pair that the log lacks. */
function publish(moment: Moment, index: number): void {
  const { rules, end, state } = moment
  if (!moment.isConnected(index) || (!moment.isMember(index) && !rules.surrenders)) return
  let pair = moment.journalOf(index).pair
  if (rules.keeps === "chain" && rules.accepts === "parent") {
    while (pair !== 0 && state.server.parent[pair] !== end.head)
      pair = at(state.server.parent, pair)
  }
  if (pair === 0 || pair === moment.viewOf(index).head) return
  moment.propose(`m${index}`, { type: "result", token: pair })
}

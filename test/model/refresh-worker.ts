/** What a refresh worker, the server and the network may do next. */

import type { Moment } from "./moment.ts"
import { dropRefreshWorker } from "./moment.ts"
import { answer, isTimed } from "./server.ts"
import { at, PROBLEM, idle, PHASE, REPLY, type State } from "./state.ts"

/** The steps between the order to send and the end of the refresh worker. */
export function refreshWorkerSteps(moment: Moment, index: number): void {
  switch (moment.member(index).worker.phase) {
    case PHASE.ready:
      return readySteps(moment, index)
    case PHASE.sent:
      return sentSteps(moment, index)
    case PHASE.answered:
      return answeredSteps(moment, index)
    default:
  }
}

const end =
  (index: number) =>
  (to: State): void => {
    at(to.members, index).worker = idle()
  }

/**
 * The refresh worker has its order. It takes the lock, claims the attempt, and sends the first
 * byte.
 */
function readySteps(moment: Moment, index: number): void {
  const { rules } = moment
  const { worker } = moment.member(index)
  const journal = moment.journalOf(index)
  const { lock, token, slept, again } = worker
  const name = `the refresh worker of m${index}`
  const fenced = rules.fences && lock > 0 && journal.fenced === lock
  // There is one record for each attempt. A holder that uses its refresh lock again makes a second
  // attempt.
  const taken = rules.foundLock !== "spent" && journal.lock === lock && lock > 0 && again === 0
  const old = rules.refusesOldGo && slept === 1
  if (fenced || taken || old) {
    const why = old ? "its order is too old" : "the attempt is fenced off"
    return moment.addStep(`${name} refuses: ${why}`, end(index))
  }
  moment.addStep(`${name} claims and sends token ${token}`, (to) => {
    const record = moment.journalOf(index, to)
    at(to.members, index).worker.phase = PHASE.sent
    if (again === 1) {
      record.resends++
      to.twice[token] = 1
    } else {
      if (rules.claims) Object.assign(record, { lock, token, answer: 0, resends: 0 })
      to.posts[token] = (to.posts[token] ?? 0) + 1
    }
    const ended = moment.end.lock !== lock && lock > 0
    if (slept === 1 && ended) to.problems |= PROBLEM.lateSend
  })
  moment.addLimitedStep("loss", `${name} cannot connect`, end(index))
  if (slept === 0) {
    moment.addLimitedStep("sleep", `m${index} sleeps; ${name} has not claimed`, (to) => {
      at(to.members, index).worker.slept = 1
    })
  }
  crash(moment, index)
}

function sentSteps(moment: Moment, index: number): void {
  const { rules } = moment
  const { token, key, again } = moment.member(index).worker
  const name = `the refresh worker of m${index}`
  moment.addStep(`the server answers token ${token} of m${index}`, (to) => {
    const reply = answer(to, rules.policy, token, key)
    Object.assign(at(to.members, index).worker, { phase: PHASE.answered, answer: reply })
  })
  moment.addLimitedStep("throttle", `the server puts token ${token} of m${index} off`, (to) => {
    Object.assign(at(to.members, index).worker, { phase: PHASE.answered, answer: REPLY.later })
    if (again === 0) to.posts[token] = at(to.posts, token) - 1
  })
  const repeat = (to: State): void => void to.late.push({ token, key })
  moment.addLimitedStep(
    "loss",
    `the request with token ${token} of m${index} is lost`,
    rules.repeats ? repeat : end(index),
  )
  moment.addLimitedStep("loss", `${name} gives up, token ${token} still on the way`, (to) => {
    dropRefreshWorker(to, index)
  })
  moment.addLimitedStep("error", `${name} gets an error, token ${token} still on the way`, (to) => {
    to.late.push({ token, key, mark: "failed" })
    end(index)(to)
  })
  crash(moment, index)
}

function answeredSteps(moment: Moment, index: number): void {
  const { rules } = moment
  const { answer: reply, token, again } = moment.member(index).worker
  const name = `the refresh worker of m${index}`
  moment.addStep(`${name} records ${replyInWords(reply)}`, (to) => {
    const record = moment.journalOf(index, to)
    end(index)(to)
    if (!rules.claims) Object.assign(record, { lock: -1, token })
    // The reply to a second request says nothing about the first one, unless it answers both.
    const tells = reply !== REPLY.later || again === 0
    if (record.token === token && tells) record.answer = reply
    if (reply > 0) record.pair = reply
  })
  const repeat = (to: State): void => {
    Object.assign(at(to.members, index).worker, { phase: PHASE.sent, answer: 0 })
    to.posts[token] = at(to.posts, token) + 1
  }
  moment.addLimitedStep(
    "loss",
    `the response to m${index} is lost`,
    rules.repeats ? repeat : end(index),
  )
  crash(moment, index)
}

function replyInWords(reply: number): string {
  if (reply > 0) return `the pair ${reply}`
  return reply === REPLY.refused ? "a refusal" : "that it was put off"
}

/**
 * The machine goes down together with its refresh worker. Only this leaves a refresh lock in doubt.
 */
export function crash(moment: Moment, index: number): void {
  moment.addLimitedStep("machineCrash", `the machine of m${index} crashes`, (to) => {
    to.members.forEach((member, other) => {
      if (other !== index && moment.rules.machine === "own") return
      Object.assign(member, { up: 0, asked: [] })
      dropRefreshWorker(to, other)
    })
  })
}

/**
 * Requests for which no refresh worker waits any more may still arrive, and the server's windows
 * close.
 */
export function serverSteps(moment: Moment): void {
  const { rules, state } = moment
  state.late.forEach(({ token, key, mark }, index) => {
    moment.addStep(`a late request with token ${token} arrives, no refresh worker waits`, (to) => {
      to.late.splice(index, 1)
      answer(to, rules.policy, token, key, mark === "overtaken" && !rules.checksAfterRisk)
    })
  })
  if (!isTimed(rules.policy)) return
  const resending = state.members.some(
    ({ worker }, index) =>
      (worker.phase === PHASE.ready || worker.phase === PHASE.sent) &&
      (worker.again === 1 || moment.journalOf(index).resends > 0),
  )
  if (rules.margin && (state.late.length > 0 || resending)) return
  const { current, parent, window } = state.server
  window.forEach((open, family) => {
    if (open === 0 || parent[at(current, family)] === 0) return
    const close = (to: State): void => void (to.server.window[family] = 0)
    moment.addStep("the server's window closes", close, true)
  })
}

/**
 * The refresh protocol (docs/internals/protocol.md) as a model: all possible steps, the
 * invariants, and the good ends.
 */

import type { Model } from "./checker.ts"
import { refreshWorkerSteps, serverSteps } from "./refresh-worker.ts"
import { has, type View, words } from "./log.ts"
import { memberSteps } from "./member.ts"
import { isTimed } from "./server.ts"
import { mayResend } from "./alone.ts"
import { foldTo } from "./compact.ts"
import { Moment, type Setting } from "./moment.ts"
import { faultSteps, userSteps } from "./users.ts"
import { canonicalKey } from "./state-keys.ts"
import { at, hasSecondUse, PROBLEM, PHASE, start, type State } from "./state.ts"

export function protocol(setting: Setting): Model<State> {
  const moment = (state: State): Moment => new Moment(setting, state)
  const inDoubt = (state: State): boolean => {
    const now = moment(state)
    return state.members.some((_, index) => now.isInDoubt(index, now.end.head))
  }
  return {
    start: start(setting.bounds, setting.rules.apis),
    key: canonicalKey(setting.bounds),
    next: (state) => allSteps(moment(state)),
    invariants: invariants(setting, inDoubt),
    good: (state) => isStill(state) && isGoodEnd(moment(state)),
    mustSee: {
      "all refreshed": (state) => {
        const { head } = foldTo(state, state.log.length, setting.rules)
        return state.server.generation[head] === setting.bounds.generations
      },
      "in doubt": inDoubt,
      "taken over": (state) => foldTo(state, state.log.length, setting.rules).tookOver,
      dead: (state) => foldTo(state, state.log.length, setting.rules).dead,
      revoked: (state) => state.server.revoked.includes(1),
    },
  }
}

/** Returns what may happen next, among the steps that the moment asks for. */
export function allSteps(moment: Moment): Moment["steps"] {
  delayedSteps(moment)
  moment.state.members.forEach(({ up, stale }, index) => {
    refreshWorkerSteps(moment, index)
    faultSteps(moment, index)
    if (up === 0) return
    memberSteps(moment, index)
    if (stale === null) userSteps(moment, index)
  })
  serverSteps(moment)
  return moment.steps
}

function delayedSteps(moment: Moment): void {
  moment.state.delayed.forEach((entry, index) => {
    if (moment.quorum) {
      moment.addStep(`late, there commits ${words(entry)}`, (to) => {
        to.delayed.splice(index, 1)
        moment.commit(to, entry)
      })
    }
    moment.addStep(
      `the proposal of ${words(entry)} is lost`,
      (to) => void to.delayed.splice(index, 1),
    )
  })
}

/** The rules by their short names. The README has the sentences. */
function invariants(
  { rules, bounds }: Setting,
  inDoubt: (state: State) => boolean,
): Model<State>["invariants"] {
  const strict = rules.policy === "strict"
  const lastResort =
    (strict && rules.resend === "gone") || (isTimed(rules.policy) && rules.afterWindow)
  const harmless = bounds.machineCrash + bounds.loss + bounds.error + bounds.image === 0
  const revoked = PROBLEM.revokedHeld | PROBLEM.revokedLost
  const last = (state: State): View => foldTo(state, state.log.length, rules)
  return {
    S1: (state) => !strict || !hasSecondUse(state),
    S1b: (state) => (state.problems & PROBLEM.revokedHeld) === 0,
    S1c: (state) => lastResort || (state.problems & revoked) === 0,
    S2: (state) => (state.problems & PROBLEM.wrongLogin) === 0,
    E: (state) => {
      const { head, family } = last(state)
      if (head === 0) return true
      const begun = at(state.logouts, family) >= at(state.logouts, 0)
      return state.server.family[head] === family && begun
    },
    C: (state) => (state.problems & PROBLEM.earlyUse) === 0,
    D: (state) => !harmless || !inDoubt(state),
    R: (state) => (state.problems & PROBLEM.refusedAgain) === 0,
    L: (state) => (state.problems & PROBLEM.lateSend) === 0,
  }
}

/** True if no request or proposal is in progress, and every member is connected. */
function isStill({ members, log, delayed, late }: State): boolean {
  if (log.length + delayed.length + late.length > 0) return false
  return members.every(
    ({ up, isolated, worker, asked, stale }) =>
      up === 1 &&
      isolated === 0 &&
      worker.phase === PHASE.idle &&
      asked.length === 0 &&
      stale === null,
  )
}

/**
 * True if all members agree, the login has ended, or the refresh lock is in a doubt that only its
 * holder or the user can end.
 */
function isGoodEnd(moment: Moment): boolean {
  const { state, end } = moment
  const { members, server } = state
  if (end.head === 0) return true
  const counts = (index: number): boolean => !has(end.removed, index)
  const loginWaits = members.some((_, index) => {
    const { login, loginEnds } = moment.journalOf(index)
    return counts(index) && login !== 0 && loginEnds === end.epoch
  })
  if (loginWaits) return false
  const family = at(server.family, end.head)
  const current = at(server.current, family)
  const alive = server.revoked[family] === 0
  if (alive && current === end.head && !end.dead && !end.refused && end.lock === 0) return true
  const kept = members.some((_, index) => moment.journalOf(index).pair === current)
  // A disk that can be reached has a pair that still works, even if its member was removed. The
  // cluster must adopt this pair first.
  if (alive && kept && current !== end.head) return false
  if (end.dead || end.refused || !moment.isWithinBounds(end.head)) return true
  return members.some((_, index) => moment.isInDoubt(index, end.head) && !mayResend(moment, index))
}

/**
 * Forgets what no rule can notice: entries that all members have applied, records of used tokens,
 * and numbers of locks that no member remembers. States that differ only by such things become
 * equal, so that the search ends.
 */

import { accept, type Entry, type Token, type View } from "./log.ts"
import type { Rules } from "./rules.ts"
import { at, type Journal, type Member, PHASE, type State } from "./state.ts"

/** Returns the view after the first `count` entries of the log. */
export function foldTo(state: State, count: number, rules: Rules): View {
  let view = state.base
  for (let index = 0; index < count; index++) {
    view = accept(view, at(state.log, index), state.server, rules)
  }
  return view
}

/** True if `token` is `ancestor` or descends from it. */
export function descends(state: State, token: Token, ancestor: Token): boolean {
  for (let each = token; each !== 0; each = at(state.server.parent, each)) {
    if (each === ancestor) return true
  }
  return false
}

/**
 * Folds the entries that all members have applied, and forgets what no rule can notice any more.
 */
export function compact(state: State, rules: Rules): void {
  const { members } = state
  const forgets = rules.restart === "knows-snapshot"
  while (
    state.log.length > 0 &&
    members.every(({ applied, saved }) => applied > 0 && (saved > 0 || !forgets))
  ) {
    state.base = accept(state.base, at(state.log, 0), state.server, rules)
    state.log.shift()
    for (const member of members) {
      member.applied--
      if (forgets) member.saved--
    }
  }
  const { head, lock } = state.base
  let settled = state.log.length === 0 && state.delayed.length === 0
  members.forEach((member) => {
    const journal = rules.machine === "own" ? member.journal : at(members, 0).journal
    const ready = member.worker.phase !== PHASE.idle
    if (journal.pair !== 0 && descends(state, head, journal.pair)) journal.pair = 0
    const past = journal.token !== head && descends(state, head, journal.token)
    if (journal.token !== 0 && past && !ready && rules.machine === "own") forget(journal)
    if (journal.fenced !== 0 && journal.fenced !== lock && settled && !ready) journal.fenced = 0
    if (member.asked.length > 0) {
      member.asked = member.asked.filter((lock) => !isOver(state, member, lock, rules))
    }
    const recalled = member.image !== null || member.stale !== null
    if (journal.lock > 0 || journal.fenced !== 0 || ready || member.asked.length > 0 || recalled) {
      settled = false
    }
  })
  // If a trace is followed, all possible states must give a lock the same number.
  const follows = rules.connections === "unseen"
  const nameless = settled && lock === 0 && rules.key === "generation" && !follows
  if (nameless && state.base.lastLock !== 0) {
    state.base = { ...state.base, lastLock: 0 }
    for (const { journal } of members) journal.intent = 0
  }
}

/**
 * True if the refresh lock that the member asked for has ended, or will never begin, and the member
 * knows that.
 */
function isOver(state: State, { applied, stale }: Member, asked: number, rules: Rules): boolean {
  const opens = (entry: Entry): boolean => entry.type === "lock" && entry.lock === asked
  if (stale !== null || foldTo(state, applied, rules).lock === asked) return false
  return !state.log.slice(applied).some(opens) && !state.delayed.some(opens)
}

function forget(journal: Journal): void {
  journal.lock = 0
  journal.token = 0
  journal.answer = 0
  journal.resends = 0
}

/**
 * The takeover that the status advises when the holder of an in-doubt refresh lock is away: the user
 * lets another member replace that lock.
 */

import type { Entry } from "./log.ts"
import { type Moment, useUpBudget } from "./moment.ts"
import { at, type State } from "./state.ts"

export function takeOverByConsent(moment: Moment, index: number): void {
  const { doubt, head, holder, lock } = moment.viewOf(index)
  if (moment.remaining("overrule") === 0 || !doubt || holder === index) return
  if (!moment.isConfirmed(index) || !moment.isMember(index)) return
  const next = moment.end.lastLock + 1
  const entry: Entry = {
    type: "lock",
    lock: next,
    token: head,
    holder: index,
    replaces: lock,
    consent: true,
  }
  const ask = (to: State): void => {
    useUpBudget(to, "overrule")
    at(to.members, index).asked = [...moment.member(index).asked, next]
  }
  moment.propose(`the user takes over, and m${index}`, entry, ask, true)
}

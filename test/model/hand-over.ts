/**
 * A variant that production doesn't have: a holder in doubt gives up its resend through the log,
 * and another member makes it under a new refresh lock. The searches show why it needs a log level
 * that locks older releases out.
 *
 * A complete 5xx is a `loss` after which no request can arrive: the server may have processed the
 * token, and no member has a pair.
 */

import { orderResend } from "./alone.ts"
import { type Moment, useUpBudget } from "./moment.ts"
import { at, type State, UNKNOWN_RESENDS } from "./state.ts"

export function handOverSteps(moment: Moment, index: number): void {
  const { head, holder } = moment.viewOf(index)
  if (moment.state.late.length > 0 || moment.isBusy(index)) return
  if (holder !== index) return takeResend(moment, index)
  if (!moment.isInDoubt(index, head)) return
  giveUpResend(moment, index)
  resendByConsent(moment, index)
}

function giveUpResend(moment: Moment, index: number): void {
  const { givenUp, lock } = moment.viewOf(index)
  if (moment.rules.handOver === "never" || givenUp === true || !moment.isConnected(index)) return
  moment.propose(`m${index}`, { type: "doubt", lock, givesUp: true }, (to) => {
    // At best, the journal keeps older releases from resending by themselves too.
    moment.journalOf(index, to).resends = UNKNOWN_RESENDS
  })
}

function takeResend(moment: Moment, index: number): void {
  const { givenUp, head, lock } = moment.viewOf(index)
  if (givenUp !== true || !moment.isConnected(index) || moment.remaining("takeover") === 0) return
  const next = moment.end.lastLock + 1
  const entry = { type: "lock", lock: next, token: head, holder: index, replaces: lock } as const
  const ask = (to: State): void => {
    useUpBudget(to, "takeover")
    // The next request is a permitted repetition.
    to.posts[head] = 0
    to.twice[head] = 1
    at(to.members, index).asked = [...moment.member(index).asked, next]
  }
  moment.propose(`m${index} takes the resend:`, entry, ask, true)
}

/**
 * The takeover that the status advises on the holder. Every release sends it under the lock that it
 * has, without a log entry. It excuses nothing, because that lock keeps all others from sending.
 */
function resendByConsent(moment: Moment, index: number): void {
  const hasGivenUp = moment.journalOf(index).resends === UNKNOWN_RESENDS
  if (hasGivenUp && moment.rules.handOver === "new-level") return
  moment.addLimitedStep("consent", `the user lets the holder m${index} send again`, (to) =>
    orderResend(moment, index, to),
  )
}

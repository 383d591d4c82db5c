/** Recognises the resends that the exception "early resend" covers. */

import type { Rules, Sent } from "./invariants.ts"

const RESENDS_MAX = 3
/** The manual says 2 s. A member may correct its clock meanwhile, by a date in whole seconds. */
const PAUSE_MS_MIN = 500
/** From this length, a grace period with new tokens leaves the time to wait for a late request. */
const LONG_WINDOW_SECONDS = 177
const DENIALS: ReadonlySet<number> = new Set([400, 401, 403, 407, 429])

/**
 * True if the holder of one refresh lock has made all open requests, waits for none of them,
 * and got an error to the last one for which the manual announces an early resend.
 */
export function isEarlyResend(
  now: Sent,
  before: readonly Sent[],
  { lastResort, policy }: Rules,
): boolean {
  const open = before.filter(({ fate }) => fate !== "unspent")
  const [first, last] = [open[0], before.at(-1)]
  if (first === undefined || open.length > RESENDS_MAX) return false
  if (last?.response === undefined || now.atMs < last.response.atMs + PAUSE_MS_MIN) return false
  // A refresh worker reports one response for two concurrent requests.
  const newest = before.slice(last.isConcurrent ? -2 : -1)
  if (!newest.some(hasQualifyingError) || !resendsEarly(policy)) return false
  const isInWindow =
    policy.type === "grace" && now.atMs - first.atMs <= policy.windowSeconds * 1_000
  const hasFailed = ({ fate, key, member, over }: Sent): boolean =>
    member === now.member && key.lock === now.key.lock && over && fate === "unknown"
  return (isInWindow || lastResort === "resend") && open.every(hasFailed)
}

function hasQualifyingError({ response }: Sent): boolean {
  if (response === undefined) return false
  const isRedirect = response.status >= 300 && response.status < 400
  return !isRedirect && !DENIALS.has(response.status)
}

function resendsEarly(policy: Rules["policy"]): boolean {
  if (policy.type !== "grace") return policy.type === "strict"
  return policy.answers === "same" || policy.windowSeconds < LONG_WINDOW_SECONDS
}

/** True if a late request does no harm now, unless a member has used the successor of its token. */
export function repeatsResponse(spent: Sent, nowMs: number, { policy }: Rules): boolean {
  if (policy.type !== "grace" || policy.answers !== "same") return false
  return nowMs - spent.atMs <= policy.windowSeconds * 1_000
}

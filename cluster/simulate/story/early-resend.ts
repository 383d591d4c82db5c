/** Recognises the resends that the exception "early resend" covers. */

import type { Rules, Sent } from "./invariants.ts"

const RESENDS_MAX = 3
/** The manual says 2 s. A member may correct its clock meanwhile, by a date in whole seconds. */
const PAUSE_MS_MIN = 500

/**
 * True if the holder of one refresh lock has made all open requests, waits for none of them,
 * and got a response without tokens to the last one.
 */
export function isEarlyResend(
  now: Sent,
  before: readonly Sent[],
  { lastResort, policy }: Rules,
): boolean {
  const open = before.filter(({ fate }) => fate !== "unspent")
  const [first, last] = [open[0], before.at(-1)]
  if (first === undefined || open.length > RESENDS_MAX) return false
  if (now.atMs < (last?.answeredAtMs ?? Infinity) + PAUSE_MS_MIN) return false
  if (policy.type !== "strict" && policy.type !== "grace") return false
  const isInWindow =
    policy.type === "grace" && now.atMs - first.atMs <= policy.windowSeconds * 1_000
  const hasFailed = ({ fate, key, member, over }: Sent): boolean =>
    member === now.member && key.lock === now.key.lock && over && fate === "unknown"
  return (isInWindow || lastResort === "resend") && open.every(hasFailed)
}

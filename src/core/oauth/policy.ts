/**
 * Reads and writes replay policies as text, such as `strict` or `grace:30:same`.
 * `core/refresh/planner/resend-rules.ts` decides what a policy allows.
 */

import type { Parsed } from "../base/loose-json.ts"
import type { ProviderSettings, ReplayPolicy } from "./types.ts"

/** The longest grace window: a year. */
const WINDOW_SECONDS_MAX = 31_536_000

/**
 * Reads `strict`, `reject`, `multi-use`, `confirm`, `idempotent` or `grace:SECONDS[:same|:new]`.
 *
 * Without the last part, quorate assumes that the server responds to a second use with a `new`
 * pair. That is the safe choice: if the pair is in fact the same, nothing is lost. But if quorate
 * took a new pair for the same one, it would continue with a pair that the server has replaced.
 */
export function parseReplayPolicy(text: string): Parsed<ReplayPolicy> {
  switch (text) {
    case "strict":
    case "reject":
    case "multi-use":
    case "confirm":
    case "idempotent":
      return { ok: true, value: { type: text } }
    default:
      return text.startsWith("grace") ? parseGrace(text) : { ok: false, problem: FORMS }
  }
}

const FORMS = "expected strict, reject, multi-use, confirm, idempotent or grace:SECONDS[:same|:new]"

function parseGrace(text: string): Parsed<ReplayPolicy> {
  const match = /^grace:(\d{1,9})(?::(same|new))?$/.exec(text)
  if (match === null) return { ok: false, problem: FORMS }
  const answers = match[2] === "same" ? "same" : "new"
  const value: ReplayPolicy = { type: "grace", windowSeconds: Number(match[1]), answers }
  const problem = replayPolicyProblem(value)
  return problem === null ? { ok: true, value } : { ok: false, problem }
}

/** Returns the text from which {@link parseReplayPolicy} reads the same policy. */
export function formatReplayPolicy(policy: ReplayPolicy): string {
  return policy.type === "grace" ? `grace:${policy.windowSeconds}:${policy.answers}` : policy.type
}

/**
 * Returns what is wrong with a policy, or null. The policy may come from an application instead of
 * {@link parseReplayPolicy}.
 */
export function replayPolicyProblem(policy: ReplayPolicy): string | null {
  if (policy.type !== "grace") return null
  const { windowSeconds } = policy
  const sound = Number.isInteger(windowSeconds) && windowSeconds >= 1
  return sound && windowSeconds <= WINDOW_SECONDS_MAX
    ? null
    : `the grace window must be a whole number of seconds, 1 to ${WINDOW_SECONDS_MAX}`
}

/** Returns a policy that allows no request which one of the two forbids. */
export function stricterPolicy(agreed: ReplayPolicy, own: ReplayPolicy): ReplayPolicy {
  if (agreed.type === "grace" && own.type === "grace") {
    const windowSeconds = Math.min(agreed.windowSeconds, own.windowSeconds)
    const answers = agreed.answers === own.answers ? own.answers : "new"
    return { type: "grace", windowSeconds, answers }
  }
  if (agreed.type === own.type || own.type === "multi-use") return agreed
  // `reject` and `idempotent` work only if all members follow them.
  return agreed.type === "multi-use" && !toleratesReplay(own.type) ? own : { type: "strict" }
}

// Decides under which replay policies another member may take over the refresh lock
// (docs/concepts/replay-policies.md).

/**
 * True if another member may take over the refresh lock. With the other policies, a second sender
 * can get the login revoked. Consider a server with a grace window: the second member sends the
 * refresh token, and gets and uses a new one. Only then does the first member's request arrive, and
 * the server revokes the whole login.
 *
 * @param provider null if it isn't known yet. Then every second use may be harmful.
 */
export function allowsTakeover(provider: { readonly settings: ProviderSettings } | null): boolean {
  return toleratesReplay(provider?.settings.replayPolicy.type ?? null)
}

/** True if the server never revokes the grant because a refresh request is repeated. */
export function toleratesReplay(policy: ReplayPolicy["type"] | null): boolean {
  switch (policy) {
    case "multi-use":
    case "reject":
    case "idempotent":
      return true
    case "strict":
    case "confirm":
    case "grace":
    case null:
      return false
  }
}

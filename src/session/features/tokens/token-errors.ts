/** The errors that `getToken` throws. Their texts for users come from `core/status`. */

import {
  isQuorateError,
  QuorateError,
  quote,
  changedError,
  deviceRemovedError,
  retryableError,
  usageError,
  refusedError,
  withErrorMessage,
} from "../../../core/base/errors.ts"
import { nameOfTarget, type TokenTarget } from "../../../core/oauth/targets.ts"
import { isResponse, needsUser, parseCause } from "../../../core/refresh/causes.ts"
import {
  advise,
  advisesStandbyLogin,
  asksForLogin,
  quorumProblemOf,
} from "../../../core/status/advice.ts"
import type { Advice } from "../../../core/status/advice-types.ts"
import { mayEndOthersLogin } from "../../../core/status/devices.ts"
import { describeStage, reasonOf, type StageDescription } from "../../../core/status/describe.ts"
import { loginNameOf } from "../../../core/status/login-name.ts"
import { type Reason, stageTexts } from "../../../core/status/texts.ts"
import { actionIsLogin } from "../../../core/status/traits.ts"
import { permanentFailureOf } from "../../../core/status/fail-fast.ts"
import type { CurrentToken } from "../../../core/ports/current-token.ts"
import type { AttemptEvent, ClusterStatus } from "../../contracts/types.ts"
import { withConnectionHint } from "../../../io/http/proxy.ts"

export function noValidToken(): QuorateError {
  return retryableError(
    "NO_VALID_TOKEN",
    "there is no valid token here",
    'call without `mode: "cached-only"` to refresh it',
  )
}

export function targetUnknown(target: TokenTarget): QuorateError {
  const message = `the login was not authorized for ${quote(nameOfTarget(target))}`
  return usageError("TARGET_UNKNOWN", message, "call `login()` again, and list it in `targets`")
}

export function targetRefused(target: TokenTarget, cause: string): QuorateError {
  const what = quote(nameOfTarget(target))
  if (cause === "one_token") {
    const message = `the server allows only one token per login, and a second one for ${what} would invalidate the login`
    return refusedError(
      "TARGET_REFUSED",
      message,
      "use the login's own token, which has the same permissions",
    )
  }
  const isGiven = cause === "not_given"
  const message = isGiven
    ? `the server issued no token for ${what}, or one that is too long to be shared`
    : `the server issues no token for ${what} (${cause})`
  return refusedError(
    "TARGET_REFUSED",
    message,
    "ask the provider to allow it for this client and account, then log in again",
  )
}

export function noAccessToken(): QuorateError {
  const message = "the access token in the server's response is missing or too long"
  return new QuorateError("NO_VALID_TOKEN", "retryable", message, {
    hint: "you are still logged in. Ask the provider to put fewer groups or claims into the token",
    statusCause: "no_access_token",
  })
}

export function tokensAlreadyExpired(): QuorateError {
  const message = "the server's new tokens had already expired when they arrived"
  return retryableError(
    "NO_VALID_TOKEN",
    message,
    "ask the provider for a longer token lifetime, and check this machine's load",
  )
}

export function witnessHasNoTokens(): QuorateError {
  const message = "this device is a witness: it only votes, and can't read tokens"
  return refusedError("DECLINED", message, "get the token on another device")
}

export function loginRequired(status: ClusterStatus): QuorateError {
  const { cause } = status
  if (cause === "removed")
    return deviceRemovedError(status.hasLeft, status.hasLeft && !mayEndOthersLogin(status))
  const { action, title } = describeStage(status)
  const facts = { code: "LOGIN_REQUIRED", kind: "login", statusCause: cause ?? undefined }
  const elsewhere = asksForLogin(facts) ? null : cause === "stuck" ? title : action
  const hint = elsewhere ?? "call `login()`"
  const mayTakeOver = status.takeoverAdvised === true
  const error = new QuorateError(
    "LOGIN_REQUIRED",
    "login",
    `a login is needed (${cause ?? "unknown"})`,
    {
      hint: mayTakeOver ? `${hint}. ${takeoverHint(null)}` : hint,
      problem: mayTakeOver ? "takeover_advised" : status.wasLinked ? "was_linked" : undefined,
      statusCause: cause ?? undefined,
    },
  )
  return withOptionHint(error)
}

/** The options of a login that may help if the server rejects a refresh with this error code. */
const OPTION_HINTS: ReadonlyMap<string | undefined, string> = new Map([
  [
    "invalid_request",
    "If the server needs a further parameter in each refresh, such as redirect_uri, log in with `refreshParameters`.",
  ],
  ["invalid_target", "A new login can name another API, or none, with `resource`."],
])

/** Banners don't name these options, because only developers can set them. */
function withOptionHint(error: QuorateError): QuorateError {
  const option = OPTION_HINTS.get(error.statusCause)
  return option === undefined ? error : withSentence(error, option)
}

/**
 * Some servers issue a refresh token to a client that may not use it. Each login then succeeds, and
 * ends at its first refresh. An imported login may have been refreshed elsewhere, and a more
 * specific rejection, such as "token was already used", rules that cause out.
 */
export function withFirstRefreshHint(
  error: QuorateError,
  token: CurrentToken | null,
): QuorateError {
  const { code, statusCause } = error
  const isFirst = token?.isOwn === true && token.generation === 1
  if (!isFirst || statusCause === undefined || needsUser(statusCause)) return error
  const isRefusal =
    code === "LOGIN_REQUIRED"
      ? statusCause === "invalid_grant" || parseCause(statusCause).type === "http-status"
      : UNEXPLAINED.has(reasonOf("connecting", statusCause))
  if (!isRefusal) return error
  const grant = `This was the login's first refresh, so the client may lack the grant type "Refresh token" at the provider.`
  return withSentence(error, grant)
}

function withSentence(error: QuorateError, sentence: string): QuorateError {
  const before = error.hint?.replace(/\.?$/, ".") ?? ""
  return withErrorMessage(error, error.message, `${before} ${sentence}`.trim())
}

/** The refusals whose own hint doesn't name the grant type. */
const UNEXPLAINED: ReadonlySet<Reason> = new Set([
  "client_refused",
  "request_refused",
  "unclear_refusal",
])

const TAKEOVER_HINT = "If the login was not used after its files were copied, call `takeOver()`."
const ADDRESS_HINT =
  "If one is running, the devices' addresses may have changed. To find them in the same network, set `cluster.mdns` on each."
const VOTE_HINT =
  "To give this device a vote, call `setWitnessStorage(url, { vote: true })` while another device is on."
const RECOVER_HINT = "If the storage is permanently lost, call `recover()`."
const STANDBY_HINT = "To continue on this device alone, call `login({ standby: true })`."
const LOGIN_HINT = "If this lasts, log in again: call `login()`."

/** The error of a login that the cluster couldn't store. */
export function loginNotCommitted(status: ClusterStatus): QuorateError {
  const message = "too few devices can be reached to store a new login"
  const { hint, isOnlyDevice, login, problem } = timedOut(withoutQuorum(status))
  return new QuorateError("NO_QUORUM", "retryable", message, { hint, isOnlyDevice, login, problem })
}

/** The status for a command that has found no quorum. Its own cause may be another, such as a logout. */
function withoutQuorum(status: ClusterStatus): ClusterStatus {
  const waiting = { inDoubtSince: null, nextAttemptAt: null, takeoverAdvised: false }
  return { ...status, ...waiting, stage: "connecting", cause: "no_quorum" }
}

/** Adds to a command's `NO_QUORUM` what the status knows about its cause. */
export function withQuorumProblem(error: unknown, status: () => ClusterStatus): unknown {
  if (!isQuorateError(error) || error.code !== "NO_QUORUM") return error
  // The member has named the storage itself, and `describeError` may offer to join again.
  if (error.problem !== undefined) return changedError(error, { login: loginNameOf(status()) })
  const waiting = withoutQuorum(status())
  const found = quorumProblemOf(waiting)
  if (found.problem === undefined) return error
  const hint = found.isOnlyDevice === true ? timedOut(waiting).hint : error.hint
  return changedError(error, { ...found, hint })
}

/** Follows the action, which is a safer step if there is one. */
function takeoverHint(action: string | null): string {
  const { takeover, warnings } = stageTexts()
  return action === takeover
    ? "To do that, call `takeOver()`."
    : `Or call \`takeOver()\`, at the risk of the login. ${warnings["take-over"]}`
}

/** Offers the login that the status advises, unless the banner's action already does. */
function loginHint(advice: Advice, banner: StageDescription): string | null {
  const step = advice.steps.find((one) => one.type === "log-in")
  if (step === undefined || offersLogin(advice, banner)) return null
  if (step.devices.length === 0) return LOGIN_HINT
  return `If this lasts, log in again on ${step.devices.map((name) => quote(name)).join(" or ")}.`
}

function offersLogin(advice: Advice, { action, button }: StageDescription): boolean {
  const first = advice.steps[0]?.type
  if (button === "standby-login") return true
  if (advice.storageProblem !== null || action === stageTexts().takeover) return false
  return first === "take-over-unused" || (first !== "open-holder" && actionIsLogin(advice.reason))
}

/** The cause of an in-doubt refresh usually isn't the server's response. */
function lastResponseText({ cause, lastResponse }: ClusterStatus): string {
  if (lastResponse === undefined || lastResponse === cause) return ""
  return `; the last refresh got ${lastResponse.replace(/^http_/, "HTTP ")}`
}

export function timedOut(status: ClusterStatus): QuorateError {
  const { cause, stage } = status
  // The status may be older than the call, and still say `ready`.
  const now = stage === "ready" ? "refreshing" : stage
  const because = cause === null ? now : `${now}, ${cause}`
  const message = `no valid token was available in time (${because})${lastResponseText(status)}`
  const waiting = { ...status, stage: "connecting", waitLength: undefined } as const
  const banner = describeStage({ ...waiting, standby: undefined })
  const { action, detail } = banner
  const advice = advise(waiting)
  const leftMs = (status.nextAttemptAt ?? 0) - Date.now()
  // That time is about the other devices. The storage has pauses of its own.
  const next =
    leftMs < 1_000 || advice.storageProblem !== null
      ? null
      : `The next attempt begins in ${Math.ceil(leftMs / 1_000)} s.`
  // If the login is about to stop, no later attempt brings a token either.
  const login =
    action === null && status.stopsAt !== undefined ? "Call `login()`." : loginHint(advice, banner)
  const mayTakeOver = advice.steps.some(({ type }) => type === "take-over-unused")
  const advised = status.takeoverAdvised === true ? takeoverHint(action) : null
  const takeover = mayTakeOver ? TAKEOVER_HINT : null
  const standby = advisesStandbyLogin(advice).now ? STANDBY_HINT : null
  const isLost = advice.steps.some(({ type }) => type === "find-devices")
  const addresses = isLost && advice.storageProblem === null ? ADDRESS_HINT : null
  const hint = [
    detail && `${detail}.`,
    // The request of an in-doubt refresh had a connection, so its cause doesn't tell the route.
    action && withConnectionHint(action, status.inDoubtSince === null ? cause : null),
    advised,
    addresses,
    advice.steps.some(({ type }) => type === "get-vote") ? VOTE_HINT : null,
    advice.steps.some(({ type }) => type === "recover-lost-storage") ? RECOVER_HINT : null,
    standby ?? login,
    takeover,
    next,
  ]
    .filter((text) => text !== null)
    .join(" ")
  return new QuorateError("TIMEOUT", "retryable", message, {
    hint: hint === "" ? "see `status()`" : hint,
    problem: advised === null ? doubtProblemOf(status) : "takeover_advised",
    ...quorumProblemOf(waiting),
    statusCause: status.cause ?? undefined,
  })
}

/** Tells `describeError` of an in-doubt refresh whose cause is the server's response. */
function doubtProblemOf({ cause, inDoubtSince }: ClusterStatus): "in_doubt" | undefined {
  return inDoubtSince !== null && isResponse(cause ?? "") ? "in_doubt" : undefined
}

/** The error for a caller that makes only one attempt, if there is no quorum to start it. */
export function quorumNotFound(status: ClusterStatus): QuorateError {
  const { hint, isOnlyDevice, login, problem } = timedOut(status)
  // A device that has just joined reports `starting` until it has heard from its cluster.
  const statusCause = status.cause === "starting" ? "no_quorum" : (status.cause ?? "no_quorum")
  const message = `the token can't be refreshed now (${statusCause})`
  return new QuorateError("NO_VALID_TOKEN", "retryable", message, {
    hint,
    isOnlyDevice,
    login,
    problem,
    statusCause,
  })
}

/**
 * The error if waiting longer would bring no token (see `fail-fast.ts`).
 *
 * @param cause of the status, or of the attempt that has just failed.
 */
export function failFastError(
  status: ClusterStatus,
  cause: string | null = status.cause,
): QuorateError {
  const failure = permanentFailureOf(cause)
  if (cause === null || failure === null) return timedOut(status)
  if (needsUser(cause)) return loginRequired({ ...status, cause })
  const banner = describeStage(withCause(status, cause))
  const { action, detail } = banner
  const message = detail ?? "the server rejected the client"
  const retry = failure === "fault" ? null : '`getToken({ mode: "force" })` tries again.'
  const hint = [action, retry, loginHint(advise(withCause(status, cause)), banner)]
    .filter(Boolean)
    .join(" ")
  const options = { hint: hint || undefined, problem: doubtProblemOf(status), statusCause: cause }
  const code = cause === "restart_needed" ? "RESTART_NEEDED" : "NO_VALID_TOKEN"
  return failure === "fault"
    ? new QuorateError(code, "retryable", message, options)
    : withOptionHint(new QuorateError("CLIENT_REFUSED", "refused", message, options))
}

/** The error for a caller that makes only one attempt, after that attempt has failed. */
export function attemptFailed(
  status: ClusterStatus,
  cause: string,
  outcome: AttemptEvent["outcome"],
): QuorateError {
  if (permanentFailureOf(cause) !== null) return failFastError(status, cause)
  const { detail } = describeStage(withCause(status, cause))
  const later = "you are still logged in. Try again later."
  // The status shows the doubt only once the log has it.
  const isInDoubt = outcome === "in-doubt"
  return new QuorateError("NO_VALID_TOKEN", "retryable", detail ?? "the refresh failed", {
    hint: isInDoubt
      ? `${later} ${LOGIN_HINT}`
      : withConnectionHint(later, outcome === "unspent" ? cause : null),
    problem: isInDoubt ? "in_doubt" : undefined,
    statusCause: cause,
  })
}

/**
 * Returns the error that ends a caller's wait after this attempt, or null if a token may still
 * come. An attempt without a duration is only known from its record, and was made before the call.
 * If the response was lost, the refresh token may be sent again. If the login is no longer valid,
 * the status says so.
 */
export function errorThatEndsWait(event: AttemptEvent, status: ClusterStatus): QuorateError | null {
  const { cause, durationMs, outcome } = event
  const isOpen = outcome === "unspent" || outcome === "retry-later" || outcome === "misconfigured"
  if (!isOpen || durationMs === null || permanentFailureOf(cause) === null) return null
  return failFastError(status, cause)
}

/** An error names its cause, however short the wait was. */
function withCause(status: ClusterStatus, cause: string): ClusterStatus {
  return { ...status, stage: "connecting", cause, waitLength: undefined }
}

/**
 * The causes of a stage or of a failed refresh, as types. A cause is stored, sent and shown to
 * programs as a string, and another release or a server may bring one that this release doesn't
 * know. {@link parseCause} therefore accepts every string.
 */

import { meaningOfCause, type StatusMeaning } from "../oauth/answers/http-status.ts"
import { serverCodeFromTargetCause } from "../oauth/answers/refused-target.ts"
import { kindOfCode, type RefusalKind } from "../oauth/servers/refusals.ts"
import type { CauseCode, RefusalReason } from "../oauth/types.ts"
import type { InDoubtRefresh } from "./types.ts"

/** The causes that quorate itself names, grouped by the sentence that users get for them. */
export const OWN_CAUSES = {
  starting: ["starting"],
  never_logged_in: ["never_logged_in", "not_initialized"],
  logged_out: ["logged_out"],
  stuck: ["stuck"],
  may_be_revoked: ["may_be_revoked"],
  login_awaited: ["login_awaited"],
  provider_replaced: ["provider_replaced"],
  app_outdated: ["app_outdated"],
  removed: ["removed"],
  restored: ["restored"],
  false_state: ["false_state"],
  no_quorum: ["no_quorum"],
  outdated_member: ["outdated_member"],
  outdated: ["outdated", "record_outdated"],
  in_doubt: [
    "in_doubt",
    "courier_died",
    "record_unreadable",
    "no_provider",
    "sent_before",
    "rolled_back",
    "left_behind",
  ],
  spent_elsewhere: ["spent_elsewhere"],
  holder_away: ["holder_away"],
  slow_answer: ["slow_answer"],
  token_pending: ["token_pending"],
  no_full_member: ["no_full_member"],
  earlier_request: ["earlier_request"],
  idle: ["idle"],
  store_failed: [
    "store_failed",
    "journal_failed",
    "store_unusable",
    "store_foreign",
    "store_fenced",
    "CLAIM_FAILED",
  ],
  store_full: ["store_full", "STORE_FULL"],
  store_unreachable: ["store_unreachable"],
  store_refused: ["store_refused"],
  store_unsecured: ["store_unsecured"],
  key_unusable: ["key_unusable"],
  keychain: ["keychain_locked"],
  keychain_unavailable: ["keychain_unavailable"],
  host_lost: ["host_lost", "timeout", "internal", "closed"],
  host_silent: ["host_silent", "host_busy"],
  host_denied: ["host_denied"],
  host_version: ["host_version"],
  restart_needed: ["restart_needed"],
  gateway_lost: ["gateway_lost"],
  gateway_refused: ["gateway_refused"],
  tool_away: ["tool_away"],
  no_credentials: ["no_credentials"],
  tool_unreadable: ["tool_unreadable"],
  tool_token_elsewhere: ["tool_token_elsewhere"],
  no_access_token: ["no_access_token"],
  too_large: ["refresh_token_too_long", "response_too_large"],
  wrong_identity: ["wrong_identity"],
  unreachable: ["TIMEOUT", "UNKNOWN", "no_response"],
  misunderstood: [
    "captive_portal",
    "http_511",
    "body_cut",
    "empty_body",
    "not_json",
    "no_token",
    "UNEXPECTED_UPGRADE",
    "BODY_TOO_LARGE",
  ],
  proxy: ["http_407", "PROXY_AUTH"],
  proxy_away: ["PROXY_UNREACHABLE", "PROXY_FAILED", "PROXY_TIMEOUT"],
  proxy_refused: ["PROXY_REFUSED"],
  proxy_invalid: ["PROXY_INVALID"],
  wrong_issuer: ["wrong_issuer"],
  no_metadata: ["no_metadata", "metadata_refused", "NO_TOKEN_ENDPOINT"],
  client_refused: ["client_refused"],
  settings: [
    "usage",
    "invalid_options",
    "provider_mismatch",
    "already_initialized",
    "not_a_member",
    "holds_turn",
    "last_voter",
    "INVALID_URL",
    "INSECURE_URL",
  ],
  not_prepared: ["prepare_failed", "discovery_failed"],
  not_sent: [
    "found_unsent",
    "too_late",
    "courier_busy",
    "not_claimed",
    "claimed_elsewhere",
    "going_to_sleep",
    "CLAIM_REFUSED",
    "FOREIGN_SOCKET",
    "REFUSED",
  ],
  transient: ["transient", "NOT_NEEDED", "endpoint_moved"],
} as const

export type CauseGroup = keyof typeof OWN_CAUSES
export type OwnCause = (typeof OWN_CAUSES)[CauseGroup][number]

/** Accepts a cause that is only known at run time. A literal has to be one of quorate's own. */
export type CheckedCause<Code> = string extends Code ? Code : Code & (OwnCause | null)

export type CertificateProblem = "untrusted" | "other_host" | "insecure"

export type Cause =
  | { readonly type: "own"; readonly group: CauseGroup }
  /** The server rejected only the target of a refresh. See `targetRejectionCause`. */
  | { readonly type: "target-refused" }
  /** A rejection that says nothing against the refresh token. See `causeForDisplay`. */
  | { readonly type: "refusal"; readonly reason: RefusalReason }
  | { readonly type: "http-status"; readonly meaning: StatusMeaning }
  /** An error code of the server (RFC 6749 §5.2) that quorate knows. */
  | { readonly type: "server-error"; readonly kind: RefusalKind }
  | { readonly type: "certificate"; readonly problem: CertificateProblem }
  /** An error code of the operating system or of `fetch`, such as `ECONNREFUSED`. */
  | { readonly type: "system-error" }
  | { readonly type: "unknown" }

const GROUP_OF: ReadonlyMap<CauseCode, CauseGroup> = new Map(
  (Object.keys(OWN_CAUSES) as CauseGroup[]).flatMap((group) =>
    OWN_CAUSES[group].map((code) => [code, group] as const),
  ),
)
const REFUSAL = /^refused_(?:(place|early)_)?/
/** Node's error codes for certificates that it doesn't accept. */
const CERTIFICATES: readonly (readonly [codes: RegExp, problem: CertificateProblem])[] = [
  [/^(?:UNABLE_TO|SELF_SIGNED|DEPTH_ZERO|CERT_UNTRUSTED)/, "untrusted"],
  [/^(?:ERR_TLS_CERT_ALTNAME|HOSTNAME)/, "other_host"],
  [/^(?:CERT|ERR_(?:TLS|SSL)|EPROTO)/, "insecure"],
]
const SYSTEM_ERROR = /^E[A-Z]+(?:_[A-Z]+)*$/
/** The codes of Node's and Bun's `fetch` for a connection that is silent or breaks. */
const FETCH_ERROR =
  /^(?:UND_ERR_(?:SOCKET|INFO|RES_|[A-Z]+_TIMEOUT)|ERR_HTTP2_(?:STREAM|SESSION|GOAWAY)|Connection(?:Closed|Refused)|FailedToOpenSocket)/

/** Marks a failure in a status as local to another device, as in `http_407_elsewhere`. */
export const ELSEWHERE = "_elsewhere"

/** Returns the cause as the device that has met the failure names it. */
export function originalCause(code: CauseCode): CauseCode {
  return code.endsWith(ELSEWHERE) && !GROUP_OF.has(code) ? code.slice(0, -ELSEWHERE.length) : code
}

export function parseCause(given: CauseCode): Cause {
  const code = originalCause(given)
  const group = GROUP_OF.get(code)
  if (group !== undefined) return { type: "own", group }
  if (serverCodeFromTargetCause(code) !== null) return { type: "target-refused" }
  const refusal = REFUSAL.exec(code)
  if (refusal !== null)
    return { type: "refusal", reason: (refusal[1] ?? "unclear") as RefusalReason }
  const meaning = meaningOfCause(code)
  if (meaning !== null) return { type: "http-status", meaning }
  const kind = kindOfCode(code)
  if (kind !== null) return { type: "server-error", kind }
  const problem = CERTIFICATES.find(([codes]) => codes.test(code))?.[1]
  if (problem !== undefined) return { type: "certificate", problem }
  return { type: SYSTEM_ERROR.test(code) || FETCH_ERROR.test(code) ? "system-error" : "unknown" }
}

/** True for an HTTP status, and for an error code of the server that quorate knows. */
export function isResponse(code: CauseCode): boolean {
  return meaningOfCause(code) !== null || kindOfCode(code) !== null
}

/** True if the server has demanded an authentication step of the user, such as a second factor. */
export function needsUser(code: CauseCode): boolean {
  return kindOfCode(code.replace(/^refused_[a-z]+_/, "")) === "user"
}

/**
 * True if the last request of an in-doubt refresh was answered with a server error. Its holder had
 * no newer pair when it reported that, and no response was still on its way.
 */
export function followsServerError({
  cause,
  spent,
}: Pick<InDoubtRefresh, "cause" | "spent">): boolean {
  const kind = kindOfCode(cause)
  const isStatus = cause === "http_503" || meaningOfCause(cause) === "server-failed"
  return !spent && (isStatus || kind === "server" || kind === "unavailable")
}

/** For the cause of a request that wasn't sent: to whom no connection could be made, if anyone. */
export function unreachableHostOf(code: CauseCode | null): "server" | "proxy" | null {
  if (code === null) return null
  const group = GROUP_OF.get(code)
  if (group === "proxy_away") return "proxy"
  return group === "unreachable" || parseCause(code).type === "system-error" ? "server" : null
}

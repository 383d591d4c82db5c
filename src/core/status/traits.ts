/** What each reason means for the wait, for callers and for the advice. */

import type { Reason } from "./texts.ts"

type Trait =
  | "may-pass" // by itself. The device is certain of any other reason, and says it at once
  | "refused" // see `PermanentFailure`
  | "fault" // see `PermanentFailure`
  | "local" // it comes from one device's network, proxy or trusted certificates
  | "awaits-holder" // another member may have the newer pair
  | "needs-login"
  | "login-may-help" // the refresh token isn't provably dead, but the text advises a login
  | "of-tool" // the login belongs to another tool
  | "may-relent" // the server may accept the same request the next time
  | "retry-may-help" // the user can remove the cause, and quorate doesn't notice that at once

const TRAITS: Readonly<Partial<Record<Reason, readonly Trait[]>>> = {
  starting: ["may-pass"],
  no_quorum: ["may-pass"],
  no_full_member: ["may-pass"],
  in_doubt: ["may-pass", "awaits-holder"],
  spent_elsewhere: ["may-pass", "awaits-holder"],
  holder_away: ["may-pass", "awaits-holder"],
  earlier_request: ["may-pass"],
  slow_answer: ["may-pass"],
  token_pending: ["may-pass"],
  store_unreachable: ["may-pass"],
  store_refused: ["may-pass"],
  host_lost: ["may-pass"],
  host_silent: ["may-pass"],
  gateway_lost: ["may-pass"],
  unreachable: ["may-pass", "retry-may-help"],
  proxy_away: ["may-pass", "retry-may-help"],
  not_there: ["may-pass"],
  refused_early: ["may-pass"],
  conflict: ["may-pass"],
  busy: ["may-pass"],
  server_failed: ["may-pass"],
  not_prepared: ["may-pass", "retry-may-help"],
  not_sent: ["may-pass"],
  transient: ["may-pass"],
  other: ["may-pass"],
  client_refused: ["refused", "may-relent"],
  grant_refused: ["refused", "may-relent"],
  request_refused: ["refused", "may-relent", "login-may-help"],
  proof_needed: ["refused", "login-may-help"],
  target_refused: ["refused", "login-may-help"],
  unclear_refusal: ["fault", "may-relent", "login-may-help"],
  second_factor: ["fault", "needs-login", "login-may-help"],
  refused_here: ["fault", "local", "may-relent", "login-may-help"],
  untrusted: ["fault", "local"],
  other_host: ["fault", "local", "retry-may-help"],
  insecure: ["fault", "retry-may-help"],
  wrong_issuer: ["fault"],
  no_metadata: ["fault"],
  redirected: ["fault"],
  proxy: ["fault", "local"],
  proxy_refused: ["fault", "local"],
  proxy_invalid: ["fault", "local"],
  misunderstood: ["fault"],
  too_large: ["fault", "login-may-help"],
  settings: ["fault"],
  never_logged_in: ["needs-login"],
  logged_out: ["needs-login"],
  login_ended: ["needs-login"],
  provider_replaced: ["needs-login"],
  stuck: ["awaits-holder"],
  may_be_revoked: ["awaits-holder", "needs-login"],
  wrong_identity: ["login-may-help"],
  no_credentials: ["of-tool"],
  tool_away: ["of-tool"],
  tool_token_elsewhere: ["of-tool"],
  tool_unreadable: ["of-tool"],
}

export function hasTrait(reason: Reason | null, trait: Trait): boolean {
  return reason !== null && TRAITS[reason]?.includes(trait) === true
}

/** True if the usual action for this reason tells the user to log in. */
export function actionIsLogin(reason: Reason | null): boolean {
  if (reason === "stuck" || reason === "login_awaited" || reason === "no_credentials") return true
  return hasTrait(reason, "needs-login") || hasTrait(reason, "login-may-help")
}

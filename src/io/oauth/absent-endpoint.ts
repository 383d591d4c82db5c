/**
 * Corrects the outcome of a refresh if the server's metadata shows that no token endpoint was
 * there: it has moved, or the server is restarting behind its reverse proxy.
 *
 * A web page alone never proves that the refresh token is unused, because a proxy can show one
 * after the server has failed in the middle of the request. It takes a status that denies any
 * processing, and the metadata as a second witness.
 */

import { causeOfStatus, meaningOfStatus } from "../../core/oauth/answers/http-status.ts"
import { UNREACHABLE_RETRY_MS } from "../../core/oauth/answers/outcome.ts"
import { decodeResponseText } from "../../core/oauth/answers/response-fields.ts"
import type { CauseCode, Exchange, Outcome, RequestFormat } from "../../core/oauth/types.ts"
import type { MetadataCache } from "./metadata-cache.ts"

/** Metadata that is missing this long after a response, in ms, says nothing about that response. */
const RECENT_MS = 60_000
/** There is no such resource, or it takes no POST (RFC 9110 §15.5.5, §15.5.6, §15.5.11). */
const NOT_FOUND: readonly number[] = [404, 405, 410]
/** 302 and 303 may also follow a request that was processed (RFC 9110 §15.4.3, §15.4.4). */
const ELSEWHERE: readonly number[] = [301, 307, 308]
/** How a connection fails if the endpoint's host was given up. */
const NO_SUCH_HOST: readonly string[] = [
  "ENOTFOUND",
  "ECONNREFUSED",
  "ERR_TLS_CERT_ALTNAME_INVALID",
]
/**
 * nginx also shows its own 404 page instead of a 502 or 504, if the file of its `error_page` is
 * missing. The server may have used the token then.
 */
const NGINX_PAGE = /<center>\s*(?:nginx|openresty|tengine)/i

/** `issuer` is the server whose metadata named the endpoint that the request went to. */
export async function reclassifyIfEndpointAbsent(
  metadata: MetadataCache,
  { format, issuer }: { readonly issuer: string; readonly format: RequestFormat | undefined },
  exchange: Exchange,
  outcome: Outcome,
): Promise<Outcome> {
  if (!mayBeAbsent(exchange, outcome)) return outcome
  const { finishedAtMs, response, startedAtMs } = exchange
  const status = response?.status ?? 0
  const isNotFound = NOT_FOUND.includes(status)
  const isRefusal = isRefusedUnused(outcome)
  const isPage =
    outcome.type === "in-doubt" &&
    !outcome.spent &&
    response?.complete === true &&
    outcome.cause === causeOfStatus(status)
  const isLongWait = isPage || (outcome.type === "retry-later" && outcome.refusal !== undefined)
  // Whatever the outcome, the next request then goes to the current address.
  const change = await metadata.changeSince(issuer, startedAtMs, isNotFound && isLongWait, format)
  if (change === "moved" && (isRefusal || (isPage && (isNotFound || ELSEWHERE.includes(status)))))
    return unused("endpoint_moved")
  // The endpoint may have moved long ago, so its rejection must not end the login.
  if (change === "unconfirmed" && outcome.type === "rejected") return unused(causeOfStatus(503))
  const isRestarting = change === "missing" && isNotFound && Date.now() - finishedAtMs < RECENT_MS
  if (!isRestarting || !isLongWait || (isPage && isNginxPage(exchange))) return outcome
  return unused(causeOfStatus(status))
}

function unused(cause: CauseCode): Outcome {
  return { type: "retry-later", delayMs: UNREACHABLE_RETRY_MS, maybeSpent: false, cause }
}

/** False if the token endpoint has evidently responded, or if the network is at fault. */
function mayBeAbsent({ response }: Exchange, outcome: Outcome): boolean {
  if (outcome.type === "granted") return false
  if (response === null) return outcome.type === "unspent" && NO_SUCH_HOST.includes(outcome.cause)
  if (outcome.type === "in-doubt" && outcome.spent) return false
  return response.status < 500 && meaningOfStatus(response.status) !== "busy"
}

function isRefusedUnused(outcome: Outcome): boolean {
  if (outcome.type === "retry-later") return !outcome.maybeSpent
  return outcome.type === "rejected" || outcome.type === "misconfigured"
}

function isNginxPage({ response }: Exchange): boolean {
  return response !== null && NGINX_PAGE.test(decodeResponseText(response.body))
}

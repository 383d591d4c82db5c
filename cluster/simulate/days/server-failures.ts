/**
 * One example of each way in which an authorization server, or the way to it, can fail, with what
 * the manual promises for it.
 */

import type { RouteFaults } from "../world/request.ts"
import type { Outage, ServerFaults } from "../world/server.ts"
import { type Deadlines, type Excuse, PROMPT_MS, TIMEOUT_MS } from "./excuses.ts"

export interface ServerFailure extends Excuse {
  readonly faults?: Partial<ServerFaults>
  readonly route?: Partial<RouteFaults>
  /** The cause for which the metadata can't be read. */
  readonly metadata?: string
  /** What the sender can know about its refresh token. */
  readonly token: "unused" | "in doubt" | "replaced"
  /** How long after the server's return the next attempt may wait, in ms. */
  readonly pauseMs: number
  /** The same if the token has met a failure before. @defaultValue `pauseMs` */
  readonly laterPauseMs?: number
  /** The cause that names this response if it answers a resend, which stays in doubt. */
  readonly resendCause?: string
}

const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000
const WAITS: Deadlines = { TIMEOUT: TIMEOUT_MS }
const FAILS: Deadlines = { NO_VALID_TOKEN: PROMPT_MS }
const HTML = [["content-type", "text/html"]] as const

type How = Pick<ServerFailure, "faults" | "metadata" | "route">

const responds = (outage: Outage): How => ({ faults: { outage } })

/** The server has certainly not used the token, and is worth another attempt soon. */
function passing(name: string, how: How, causes: RegExp, pauseMs = MINUTE_MS): ServerFailure {
  return { name, ...how, causes, getToken: WAITS, token: "unused", pauseMs }
}

/** Waiting doesn't help this caller. */
function refusal(name: string, outage: Outage, causes: RegExp, pauseMs: number): ServerFailure {
  const failure = passing(name, responds(outage), causes, pauseMs)
  return { ...failure, getToken: FAILS, holdsToken: true, laterPauseMs: HOUR_MS }
}

function clientRefusal(error: string, status: number): ServerFailure {
  const failure = refusal(error, { status, error }, new RegExp(`^${error}$`), HOUR_MS)
  return { ...failure, getToken: { CLIENT_REFUSED: PROMPT_MS }, holdsToken: false }
}

function doubtful(name: string, how: How, causes = /^in_doubt$/, getToken = WAITS): ServerFailure {
  return { name, ...how, causes, getToken, token: "in doubt", pauseMs: 0 }
}

/** No call may fail. */
function harmless(name: string, how: How): ServerFailure {
  return { name, ...how, causes: /^slow_answer$/, getToken: {}, token: "replaced", pauseMs: 0 }
}

export const REFUSED_CONNECTION: ServerFailure = {
  ...passing("a refused connection", { route: { refused: 1 } }, /^ECONNREFUSED$/, 0),
  isTransient: true,
}

export const CONFLICT: ServerFailure = passing("a 409", responds({ status: 409 }), /^http_409$/)
export const BAD_GATEWAY: ServerFailure = doubtful("a 502", responds({ status: 502 }))

export const SERVER_FAILURES: readonly ServerFailure[] = [
  REFUSED_CONNECTION,
  passing("unreachable metadata", { metadata: "ETIMEDOUT" }, /^ETIMEDOUT$/),
  {
    ...passing("missing metadata", { metadata: "no_metadata" }, /^no_metadata$/),
    getToken: FAILS,
  },
  passing("a 404", responds({ status: 404, body: "" }), /^http_404$/),
  CONFLICT,
  passing("a 429", responds({ status: 429, retryAfterSeconds: 300 }), /^http_429$/, 300_000),
  passing("a 503 with Retry-After", responds({ status: 503, retryAfterSeconds: 20 }), /^http_503$/),
  passing("a 521", responds({ status: 521 }), /^http_521$/),
  passing("slow_down", responds({ status: 400, error: "slow_down" }), /^slow_down$/),
  {
    ...passing("a 407", responds({ status: 407, body: "" }), /^http_407$/, 5 * MINUTE_MS),
    getToken: FAILS,
  },
  { ...refusal("a 403", { status: 403 }, /^refused_place_/, MINUTE_MS), resendCause: "http_403" },
  {
    ...refusal(
      "a 403 page",
      { status: 403, headers: HTML, body: "<html></html>" },
      /^refused_place_/,
      MINUTE_MS,
    ),
    resendCause: "http_403",
  },
  {
    ...refusal(
      "a CDN's challenge",
      { status: 403, headers: [...HTML, ["cf-mitigated", "challenge"]], body: "<html></html>" },
      /^refused_place_/,
      MINUTE_MS,
    ),
    resendCause: "bot_challenge",
  },
  refusal("an unknown error code", { status: 400, error: "plan" }, /^refused_unclear_/, MINUTE_MS),
  {
    ...passing("a server that refuses early refreshes", {}, /^refused_early_/, HOUR_MS),
    faults: { refusesEarly: true },
    holdsToken: true,
  },
  clientRefusal("invalid_client", 401),
  clientRefusal("unauthorized_client", 400),
  clientRefusal("invalid_scope", 400),
  clientRefusal("invalid_dpop_proof", 400),
  BAD_GATEWAY,
  doubtful("a 503", responds({ status: 503 }), /^http_503$/),
  doubtful("a 500 with invalid_grant", responds({ status: 500, error: "invalid_grant" })),
  doubtful("a redirect", responds({ status: 302 }), /^http_302$/, FAILS),
  doubtful(
    "a captive portal",
    responds({ status: 200, headers: HTML, body: "<html>Welcome</html>" }),
    /^captive_portal$/,
    // The call waits for the early resends that come before its timeout.
    { NO_VALID_TOKEN: TIMEOUT_MS, ...WAITS },
  ),
  doubtful("a lost request", { route: { requestLost: 1 } }, /^slow_answer$/),
  doubtful("a lost response", { route: { replyLost: 1 } }, /^slow_answer$/),
  doubtful("a 500 after the rotation", { faults: { failsAfterCommit: true } }),
  doubtful("an empty response", { faults: { garbage: "empty" } }),
  harmless("a response without its end", { faults: { garbage: "cut-late" } }),
  harmless("text before the response", { faults: { garbage: "prefixed" } }),
  { ...harmless("a slow response", { route: { slowMs: 18_000 } }), isTransient: true },
]

/** The failures that keep a request from the server. */
export const REVOCATION_FAILURES: readonly ServerFailure[] = SERVER_FAILURES.filter(
  ({ faults, metadata, route }) =>
    (faults?.outage ?? metadata ?? route?.refused ?? route?.requestLost) !== undefined,
)

/**
 * Turns errors into HTTP answers (RFC 9457). Decides the status of each error. No response repeats
 * a value that a client sent.
 */

import { type ErrorCode, type ErrorKind, isQuorateError } from "#base/errors"
import { rewriteHintForCli } from "./command-words.ts"

/** The codes that only the gateway has. All others come from the library. */
export type GatewayCode =
  | "UNAUTHORIZED" // The secret is missing or wrong.
  | "FOREIGN_HOST" // The request's host name isn't allowed. See `--allow-host`.
  | "FOREIGN_ORIGIN" // The web page's origin isn't allowed. See `--allow-origin`.
  | "FOREIGN_ACCOUNT" // The client's secret gives no access to this account.
  | "NOT_FOUND" // There is no such path.
  | "INVALID_REQUEST" // The query, a header or the body is invalid.
  | "BODY_TOO_LARGE" // The body exceeds the gateway's size limit.
  | "TOO_MANY_REQUESTS" // The client has too many open requests.
  | "UPSTREAM_UNREACHABLE" // The API behind `--upstream` is unreachable.
  | "UPSTREAM_TIMEOUT" // The API behind `--upstream` didn't respond in time.

export interface Problem {
  readonly status: number
  readonly code: GatewayCode | ErrorCode
  readonly message: string
  readonly hint: string | null
  /** How many seconds to wait. Null if another attempt wouldn't help. */
  readonly retryAfter: number | null
}

const STATUS: Readonly<Record<GatewayCode, number>> = {
  INVALID_REQUEST: 400,
  UNAUTHORIZED: 401,
  FOREIGN_HOST: 403,
  FOREIGN_ORIGIN: 403,
  FOREIGN_ACCOUNT: 403,
  NOT_FOUND: 404,
  BODY_TOO_LARGE: 413,
  TOO_MANY_REQUESTS: 429,
  UPSTREAM_UNREACHABLE: 502,
  UPSTREAM_TIMEOUT: 504,
}
const STATUS_OF_KIND: Readonly<Record<ErrorKind, number>> = {
  usage: 400,
  refused: 403,
  login: 409,
  internal: 500,
  retryable: 503,
  store: 503,
}
/**
 * With these errors the authorization server rejects the gateway's login. The gateway itself
 * doesn't reject its client.
 */
const BY_THE_SERVER: ReadonlySet<ErrorCode> = new Set(["CLIENT_REFUSED", "TARGET_REFUSED"])
/** The number of seconds after which a client should ask again. */
const RETRY_SECONDS = 1

export function problem(code: GatewayCode, message: string, hint: string | null = null): Problem {
  const retryAfter = code === "TOO_MANY_REQUESTS" ? RETRY_SECONDS : null
  return { status: STATUS[code], code, message, hint, retryAfter }
}

/** The path doesn't exist, or not with this method. */
export const NOT_FOUND: Problem = problem(
  "NOT_FOUND",
  "there is no such path, or not with this method",
)

/** Thrown for a request that has such a response. */
export class RequestProblem extends Error {
  override readonly name: string = "RequestProblem"
  readonly problem: Problem

  constructor(what: Problem) {
    super(what.message)
    this.problem = what
  }
}

/**
 * Returns the response for a failed request. An unexpected error is reported without its text,
 * because the text may contain a secret.
 */
export function problemOf(error: unknown): Problem {
  if (error instanceof RequestProblem) return error.problem
  if (!isQuorateError(error)) {
    const message = "the gateway failed"
    return { status: 500, code: "INTERNAL", message, hint: null, retryAfter: null }
  }
  const { code, message } = error
  // The hint names commands, because everyone who runs a gateway has the command.
  const hint = error.hint === undefined ? null : rewriteHintForCli(error.hint)
  // A 403 would mean that the gateway rejects its own client.
  const status = BY_THE_SERVER.has(code) ? 502 : STATUS_OF_KIND[error.kind]
  return { status, code, message, hint, retryAfter: status === 503 ? RETRY_SECONDS : null }
}

export interface HttpAnswer {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

export const JSON_HEADERS = {
  "content-type": "application/json",
  "cache-control": "no-store",
} as const

export function problemAnswer({ code, hint, message, retryAfter, status }: Problem): HttpAnswer {
  const headers = {
    ...JSON_HEADERS,
    ...(status === 401 && { "www-authenticate": "Bearer" }),
    ...(retryAfter !== null && { "retry-after": String(retryAfter) }),
  }
  return { status, headers, body: JSON.stringify({ error: { code, message, hint } }) }
}

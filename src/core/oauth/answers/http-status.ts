/**
 * Decides what an HTTP status of the token endpoint means if the body doesn't contain an error
 * code. This is the only place that interprets these status codes. The meaning decides what happens
 * to the refresh token (`outcome.ts`), what the user sees (`core/status/`), and whether a
 * login can be repeated.
 */

export type StatusMeaning =
  /** 2xx. */
  | "success"
  /**
   * The server is handling another request for the same token, which will complete within a second.
   */
  | "conflict"
  /**
   * Ask again later. A 429 hasn't used the refresh token. A 503 may have, unless it has
   * `Retry-After` or its page shows that no server got the request (`outcome.ts`).
   */
  | "busy"
  /**
   * The request never reached a token endpoint (RFC 9110 §15.5). A proxy has no server behind it at
   * the moment, or the address is wrong.
   */
  | "not-there"
  /** The token endpoint rejects the token, the client or the request. */
  | "refused"
  /** The server, or a firewall in front of it, rejects this device or its network. */
  | "forbidden"
  /** Any other 4xx. It can come from the token endpoint, but just as well from a firewall. */
  | "unclear-refusal"
  /** Any other 5xx. It is unknown how far the request got. */
  | "server-failed"
  /** 3xx. The token endpoint is elsewhere, if there is one. Redirects are never followed. */
  | "redirected"
  /** 1xx, which is not a response of a token endpoint. */
  | "misunderstood"

/** For a server that says "later" without a time. */
export const RETRY_DELAY_MS_DEFAULT = 30_000

/** The cause of every 504, whatever error its body names. */
export const GATEWAY_TIMEOUT_CAUSE = "http_504"

const MEANINGS: ReadonlyMap<number, StatusMeaning> = new Map([
  [409, "conflict"],
  [429, "busy"],
  [503, "busy"],
  ...[404, 405, 406, 407, 410, 411, 413, 414, 415, 421, 431].map(
    (status) => [status, "not-there"] as const,
  ),
  ...[400, 401, 422].map((status) => [status, "refused"] as const),
  ...[403, 451].map((status) => [status, "forbidden"] as const),
])

/**
 * Cloudflare sends these if it has no connection to the server behind it: see "5xx errors" at
 * developers.cloudflare.com.
 */
const UNREACHED: readonly number[] = [521, 523, 525, 526]
/**
 * What Envoy, HAProxy and nginx write if no server got the request. Other pages of theirs can also
 * mean that the connection broke later, when the server had the request. If Envoy has tried again,
 * it names only the `latest` reason, and the first attempt may have reached the server.
 */
const UNREACHED_PAGE =
  /\bno healthy upstream\b|(?<!latest )\breset reason: (?:remote )?connection failure\b|\bno server is available to handle this request\b|<h1>503 service temporarily unavailable<\/h1>/i

/** True if the response shows that the server never got the request. */
export function isUndeliveredResponse(status: number, text: string): boolean {
  return UNREACHED.includes(status) || (status >= 500 && UNREACHED_PAGE.test(text.slice(0, 1_000)))
}

/** True for the statuses with which a proxy reports that its server is away (RFC 9110 §15.6). */
export function isGatewayError(status: number | undefined): boolean {
  return status === 502 || status === 503 || status === 504
}

export function meaningOfStatus(status: number): StatusMeaning {
  const meaning = MEANINGS.get(status)
  if (meaning !== undefined) return meaning
  if (status >= 500) return "server-failed"
  if (status >= 400) return "unclear-refusal"
  if (status >= 300) return "redirected"
  return status >= 200 ? "success" : "misunderstood"
}

/** Returns the cause for a status, such as `http_502`. */
export function causeOfStatus(status: number): string {
  return Number.isInteger(status) && status >= 100 && status <= 999 ? `http_${status}` : "http_0"
}

/**
 * Returns the meaning of the status in a cause from {@link causeOfStatus}. Returns null for any
 * other cause.
 */
export function meaningOfCause(cause: string): StatusMeaning | null {
  const status = /^http_(\d{3})$/.exec(cause)?.[1]
  return status === undefined ? null : meaningOfStatus(Number(status))
}

/**
 * True if the cause is a 5xx or a 429, which say nothing about the address that was asked. A 511
 * comes from a network that wants a sign-in.
 */
export function isOutage(cause: string): boolean {
  const meaning = meaningOfCause(cause)
  return meaning === "busy" || (meaning === "server-failed" && cause !== "http_511")
}

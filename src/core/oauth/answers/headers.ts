/**
 * Finds a value in recorded headers. The headers are in the order in which they came, and their
 * names are in lower case.
 */

import { parseHttpDate } from "../dates.ts"
import type { Exchange, Pairs } from "../types.ts"

export type Headers = Pairs

/** Returns the first value with this name, trimmed. */
export function firstHeaderValue(headers: Headers, name: string): string | undefined {
  return headers.find(([candidate]) => candidate === name)?.[1].trim()
}

/**
 * True if the response came from a cache. Its `Date` then says when the server made the response,
 * not when it was sent. Caches add an `Age` header (RFC 9111 §5.1), or headers of their own.
 */
function isReused(headers: Headers): boolean {
  return headers.some(
    ([name, value]) =>
      name === "age" || (CACHE_MARKS.includes(name) && /\b(?:hit|stale)\b/i.test(value)),
  )
}

const CACHE_MARKS: readonly string[] = ["x-cache", "cf-cache-status", "cache-status"]

// Reads when a server wants to be asked again: `Retry-After` in both forms (RFC 9110 §10.2.3), and
// the headers that some services send instead.

const RETRY_DELAY_MS_MIN = 1_000

/**
 * Returns the milliseconds from `nowMs` until the server wants to be asked again, at least 1 s.
 * There is no upper limit, because with one, a server with a daily quota would be asked too soon.
 * Null if the headers don't say.
 *
 * @param nowMs - epoch ms at which the response came. If there is a `Date` header, that is used
 *   instead, because the server's times are by its own clock.
 */
export function retryDelayMs(headers: Headers, nowMs: number): number | null {
  const asked = retryAfterMs(headers, nowMs)
  if (asked !== null) return asked
  // Auth0 and GitHub send the first name, Okta the second, with epoch seconds. Others send the
  // seconds that remain, which are smaller numbers.
  const reset =
    firstHeaderValue(headers, "x-ratelimit-reset") ??
    firstHeaderValue(headers, "x-rate-limit-reset")
  if (reset === undefined || !/^\d{1,10}$/.test(reset)) return null
  const seconds = Number(reset)
  const toGoMs = seconds * 1000
  return atLeast(seconds > 1_000_000_000 ? toGoMs - serverNowMs(headers, nowMs) : toGoMs)
}

/**
 * Like {@link retryDelayMs}, but reads only `Retry-After`, which is about this request. Servers may
 * send the other headers with every response.
 */
export function retryAfterMs(headers: Headers, nowMs: number): number | null {
  const asked = firstHeaderValue(headers, "retry-after") ?? ""
  if (/^\d{1,10}$/.test(asked)) return atLeast(Number(asked) * 1000)
  const atMs = parseHttpDate(asked)
  return atMs === null ? null : atLeast(atMs - serverNowMs(headers, nowMs))
}

/** Returns the server's time from its `Date` header, or `nowMs` if there is none. */
export function serverNowMs(headers: Headers, nowMs: number): number {
  return parseHttpDate(firstHeaderValue(headers, "date") ?? "") ?? nowMs
}

function atLeast(delayMs: number): number {
  return Math.max(delayMs, RETRY_DELAY_MS_MIN)
}

// Reads from a recorded exchange how far the server's clock is from this machine's, and how
// uncertain that is. `core/time/told-time.ts` decides which of several readings to believe.

export interface ClockOffset {
  /** Add this to the time of this machine's clock to get the server's time, in ms. */
  readonly offsetMs: number
  /**
   * The true offset differs by no more than this, unless this machine's clock was set meanwhile.
   */
  readonly uncertaintyMs: number
}

/**
 * The latest time that a log entry can hold, in the year 2286. A member whose clock is later than
 * this couldn't write entries, so it could never refresh.
 */
export const TIME_MS_MAX = 9_999_999_999_999

/**
 * If an exchange took longer than this, ignore its `Date`. The machine probably slept, a packet was
 * sent again, or this machine's clock was set.
 */
const SPAN_MS_MAX = 30_000
/** `Date` has only whole seconds. The server wrote it at some moment within that second. */
const HALF_SECOND_MS = 500

/**
 * Returns null if the record proves nothing: there is no response or no readable `Date`, there are
 * two different dates, the response comes from a cache or from a machine other than the server (a
 * redirect, a captive portal), this machine's clock ran backwards, or the exchange took more than
 * 30 s.
 *
 * The server wrote its `Date` at some moment between start and end. So the offset lies in an
 * interval that is one second longer than the exchange. The result is the middle of that interval
 * and half its width.
 */
export function clockOffsetOf({
  response,
  startedAtMs,
  finishedAtMs,
}: Exchange): ClockOffset | null {
  const spanMs = finishedAtMs - startedAtMs
  if (response === null || !(spanMs >= 0 && spanMs <= SPAN_MS_MAX)) return null
  const { status, headers } = response
  const foreign = (status >= 300 && status < 400) || status === 511
  if (foreign || isReused(headers)) return null
  const dates = new Set(
    headers.filter(([name]) => name === "date").map(([, value]) => value.trim()),
  )
  const dateMs = dates.size === 1 ? parseHttpDate(firstHeaderValue(headers, "date") ?? "") : null
  if (dateMs === null) return null
  const middleMs = (startedAtMs + finishedAtMs) / 2
  return {
    offsetMs: dateMs + HALF_SECOND_MS - middleMs,
    uncertaintyMs: spanMs / 2 + HALF_SECOND_MS,
  }
}

/** The cause of a response for which {@link isBotChallenge} is true. */
export const BOT_CHALLENGE_CAUSE = "bot_challenge"

/**
 * True if a firewall has responded with a challenge for browsers, and didn't pass the request on.
 * See "Detect a Challenge Page response" at developers.cloudflare.com, and "CAPTCHA and Challenge
 * action behavior" in the AWS WAF Developer Guide. The status may be anything, even 202.
 */
export function isBotChallenge(headers: Headers): boolean {
  const aws = firstHeaderValue(headers, "x-amzn-waf-action")
  const cloudflare = firstHeaderValue(headers, "cf-mitigated")
  return cloudflare === "challenge" || aws === "challenge" || aws === "captcha"
}

/** Lets the time checks of an ID token pass although this machine's clock is wrong. */

import { type Client, clockTolerance } from "oauth4webapi"

import { serverNowMs } from "../../core/oauth/answers/headers.ts"

/** The default of oauth4webapi. */
const TOLERANCE_SECONDS = 30

/**
 * Returns the client for checking a response with these headers. An ID token may be valid by the
 * response's `Date` or by this machine's clock, because either one can be the wrong one.
 */
export function withServerTime(
  client: Client,
  headers: readonly (readonly [string, string])[],
): Client {
  const nowMs = Date.now()
  const offsetSeconds = Math.abs(serverNowMs(headers, nowMs) - nowMs) / 1_000
  return { ...client, [clockTolerance]: TOLERANCE_SECONDS + Math.ceil(offsetSeconds) }
}

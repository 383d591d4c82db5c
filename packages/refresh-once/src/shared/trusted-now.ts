/** The time by which old records are removed. A clock that is far ahead would remove new ones. */

import { jwtPart, tokenFields } from "./fields.ts"
import type { HttpResponse } from "./types.ts"

/**
 * Returns the earlier of the local time and the server's, epoch ms. Returns null without a
 * response, because a wrong clock also makes certificates fail.
 */
export function trustedNow(response: HttpResponse): number | null {
  const { headers, status } = response
  if (status === 0) return null
  const date = Date.parse(headers.find(([name]) => name === "date")?.[1] ?? "")
  if (date) return Math.min(Date.now(), date)
  // Browsers hide the `Date` of another origin.
  const { accessToken, idToken } = tokenFields(response)
  return Math.min(Date.now(), Number(jwtPart(idToken ?? accessToken, 1)["iat"]) * 1_000 || Infinity)
}

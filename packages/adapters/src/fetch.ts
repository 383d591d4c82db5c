/**
 * A `fetch` for other libraries. It adds the token only to requests for the given origins, because
 * a library may also call servers that must not get the token.
 */

import { includesOrigin, IS_ORIGIN_CHECKED } from "#http/origins"
import type { Session } from "#api/types"

/**
 * Returns a `fetch` that adds the session's token, for any library that accepts one.
 *
 * @param origins the origins that receive the token, such as `https://api.example.com`. Paths are
 * ignored. `https://*` stands for every HTTPS origin.
 */
export function fetchFor(
  session: Pick<Session, "fetch">,
  ...origins: readonly [string | URL, ...(string | URL)[]]
): typeof fetch {
  const known = new Set(origins.map((origin) => new URL(origin).origin))
  return async (input, init) => {
    const { origin } = new URL(input instanceof Request ? input.url : input)
    if (!includesOrigin(known, origin)) return fetch(input, init)
    const checked = { ...init, [IS_ORIGIN_CHECKED]: true }
    return session.fetch(input, checked)
  }
}

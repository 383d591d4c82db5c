/**
 * What the user is told about devices that run the first release.
 *
 * Last release that needs this: 0.1.0.
 */

import type { ClusterStatus } from "#api/types"

/**
 * Names the devices that run 0.1.0. They can't refresh this login, because they don't know that a
 * refresh may need more than the refresh token.
 */
export function withoutRefreshParameters({ members }: ClusterStatus): readonly string[] {
  const old = members.filter(({ release }) => release === "0.1.0").map(({ name }) => name)
  if (old.length === 0) return []
  return [
    `update quorate on ${old.join(", ")}: the old version there can use this login, but not refresh it`,
  ]
}

/**
 * Computes when the server issues the next access token. Most servers do so at any time, a few only
 * when the current one is about to expire.
 */

import { serverOfSettings } from "../../core/oauth/servers/find.ts"
import { type ClusterState, expiresAtMs, type TokenPair } from "../../core/refresh/types.ts"
import type { Secrets } from "./secrets.ts"

interface OpenedState {
  readonly state: ClusterState
  readonly secrets: Secrets
}

/**
 * Wait this much longer, in ms, so that the request doesn't arrive too early. The server's clock
 * and the time at which the token was issued are only known to within a second or so.
 */
const MARGIN_MS = 5_000
/** The same margin for servers that want the access token to have expired. */
const ENDED_MS = 1_000

/**
 * Returns the earliest time for a refresh, by the server's time. Null if the server refreshes at
 * any time.
 */
export function refreshableFromMs(stateMachine: OpenedState, pair: TokenPair): number | null {
  const box = stateMachine.secrets.accessBox(pair)
  const client = box?.client ?? stateMachine.state.provider?.settings
  const known = client && serverOfSettings(client)?.refreshWindowSeconds
  if (known != null) return expiresAtMs(pair) - known * 1_000 + MARGIN_MS
  const isLate = box?.refreshesLate === true
  return isLate ? expiresAtMs(pair) + ENDED_MS : null
}

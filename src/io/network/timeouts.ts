/**
 * Adapts timeouts to the speed of a connection.
 *
 * Nothing is known about a path before its handshake, so the limits up to that point are generous.
 * That costs nothing, because a slow dial doesn't delay the others (`dialer.ts`). The handshake
 * takes at least two round trips on either side, and every later timeout is extended by the time
 * that it took. So a LAN keeps short timeouts, and a satellite link or a busy machine gets long
 * ones.
 */

import type { Connection } from "@libp2p/interface"

/** The limit for TCP's own handshake. It allows three retransmissions, after 1, 3 and 7 s. */
export const CONNECT_MS = 10_000
/** The limit for the protocol negotiation and the Noise handshake together. */
export const HANDSHAKE_MS = 30_000
/** The limit for one step of a peer on a fast connection, such as opening a stream. */
export const PEER_STEP_TIMEOUT_MS = 5_000

const handshakes = new WeakMap<Connection, number>()

/** Call this as soon as a connection is open. */
export function measureHandshake(connection: Connection): void {
  handshakes.set(connection, boundedSlackMs(Date.now() - connection.timeline.open))
}

/** Returns what to add to a timeout on this connection: about two round trips, in ms. */
export function slackMs(connection: Connection): number {
  return handshakes.get(connection) ?? 0
}

/** A measurement can be far off, because the machine may have slept or had its clock set. */
export function boundedSlackMs(measuredMs: number): number {
  return Math.min(Math.max(0, Math.round(measuredMs)), HANDSHAKE_MS)
}

/** Returns a signal that limits one step on this connection. */
export function stepSignal(connection: Connection): AbortSignal {
  return AbortSignal.timeout(PEER_STEP_TIMEOUT_MS + slackMs(connection))
}

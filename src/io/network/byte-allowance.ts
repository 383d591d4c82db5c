/**
 * Limits how many bytes a caller may send before it has proved a key that this side knows. libp2p
 * limits the length of each message, but not their number: a caller could propose protocols for as
 * long as a handshake may take.
 */

import type { MultiaddrConnection } from "@libp2p/interface"

/** A handshake takes a few hundred bytes. */
const HANDSHAKE_BYTES_MAX = 4_096
/** Enough for the longest introduction, and for pairing by a code. */
const UNKNOWN_KEY_BYTES_MAX = 65_536

/** What the TCP transport calls with each chunk of its socket (@libp2p/utils 7.4.9). */
interface Receiver {
  onData(chunk: Uint8Array): void
}

const allowances = new WeakMap<MultiaddrConnection, number>()

/** Call this before the first byte. The chunk that exceeds the allowance isn't parsed. */
export function countBytes(connection: MultiaddrConnection): void {
  const receiver = connection as MultiaddrConnection & Receiver
  const receive = receiver.onData.bind(receiver)
  let bytes = 0
  receiver.onData = (chunk) => {
    bytes += chunk.byteLength
    if (bytes <= (allowances.get(connection) ?? HANDSHAKE_BYTES_MAX)) receive(chunk)
    else connection.abort(new Error("too many bytes without a known key"))
  }
}

/** Call this when the caller has proved a key. */
export function raiseAllowance(connection: MultiaddrConnection, isKnown: boolean): void {
  allowances.set(connection, isKnown ? Infinity : UNKNOWN_KEY_BYTES_MAX)
}

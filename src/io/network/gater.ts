/**
 * Admits only connections with approved members, in both directions. The members are known by the
 * key that they prove in the Noise handshake. There is one exception: a member that is looking for
 * its cluster reads a single message from an unknown key (`introduction.ts`). What an admitted
 * member sends is checked later.
 */

import type { ConnectionGater } from "@libp2p/interface"

import { setInBoundedMap } from "../../core/base/newest.ts"
import { countBytes, raiseAllowance } from "./byte-allowance.ts"

export interface MemberGater extends ConnectionGater {
  /**
   * Called when an address connects. Returns true if this address has caused too many handshakes.
   * Then the connection is refused before anything is read or sent.
   */
  readonly refusesEarly: (host: string) => boolean
}

/**
 * @param isApproved returns true if the peer ID belongs to an approved member.
 * @param denied called when an unknown key is rejected.
 * @param hears called when an unknown key connects. Returns true if it may introduce itself.
 * @param isKnown returns false for a key that is approved only because any key is.
 */
export function memberGater(
  isApproved: (peerId: string) => boolean,
  denied: () => void,
  hears: () => boolean = () => false,
  isKnown: (peerId: string) => boolean = isApproved,
): MemberGater {
  const callers = new HandshakeLimits()
  return {
    denyDialPeer: (peer) => !isApproved(peer.toString()),
    denyOutboundEncryptedConnection: (peer) => !isApproved(peer.toString()),
    refusesEarly: (host) => !callers.allow(host),
    denyInboundConnection: (connection) => {
      countBytes(connection)
      return false
    },
    denyInboundEncryptedConnection: (peer, connection) => {
      raiseAllowance(connection, isKnown(peer.toString()))
      const isUnknown = !isApproved(peer.toString())
      const deny = isUnknown && !hears()
      if (deny) denied()
      // A member's handshake doesn't count against its address, unless the member connects again
      // and again.
      else if (!isUnknown && callers.allow(peer.toString()))
        // The address is the second part, as in `/ip4/192.0.2.1/tcp/4001`.
        callers.giveBack(connection.remoteAddr.toString().split("/")[2] ?? "")
      return deny
    },
  }
}

// Limits how many handshakes each address may cause. A handshake takes milliseconds of processor
// time, and refusing a connection takes far less. So an address that has used up its handshakes is
// refused without one. Callers that prove a member's key don't count.

/**
 * How many handshakes an address may cause at once. The number is high because all members on one
 * machine share its address, and may start at the same time.
 */
const BURST = 128
/** How many handshakes an address regains each second. */
const PER_SECOND = 10
/**
 * How many addresses are remembered. An attacker may have so many that they would fill the memory.
 */
const ADDRESSES_MAX = 1_024

interface Allowance {
  left: number
  atMs: number
}

export class HandshakeLimits {
  /** One entry for each address. The address that connected last is at the end. */
  readonly #allowances = new Map<string, Allowance>()

  /**
   * Counts a connection from an address. Returns false if the address has used up its handshakes.
   */
  allow(address: string, cost = 1): boolean {
    const allowance = this.#of(address)
    if (allowance.left < cost) return false
    allowance.left -= cost
    return true
  }

  /** Gives the handshake back, because the caller has proved a member's key. */
  giveBack(address: string): void {
    const allowance = this.#of(address)
    allowance.left = Math.min(BURST, allowance.left + 1)
  }

  #of(address: string): Allowance {
    const atMs = performance.now()
    const lastAllowance = this.#allowances.get(address) ?? { left: BURST, atMs }
    const earned = ((atMs - lastAllowance.atMs) / 1_000) * PER_SECOND
    const now = { left: Math.min(BURST, lastAllowance.left + earned), atMs }
    setInBoundedMap(this.#allowances, address, now, ADDRESSES_MAX)
    return now
  }
}

// Limits how much each member may send. If a member sends more, this process stops reading from it
// for a while. Its data then waits on its own machine, so no message is lost. Even a busy member
// stays far below the limit.

/**
 * Each frame counts as this many bytes more than it has. Otherwise many tiny frames would be cheap,
 * although reading each of them takes as long as reading some kilobytes of a large one.
 */
const FRAME_BYTES = 1_024
/** How much a member may send at once, for instance to another one that catches up with the log. */
const BURST_BYTES = 16_777_216
const BYTES_PER_SECOND = 2_097_152

export class ReceiveLimit {
  #bytesLeft = BURST_BYTES
  #atMs = performance.now()

  /** Counts what the member has sent. Returns for how long not to read from it, in ms. */
  received(bytes: number, frames: number): number {
    const nowMs = performance.now()
    const earned = ((nowMs - this.#atMs) / 1_000) * BYTES_PER_SECOND
    this.#bytesLeft = Math.min(BURST_BYTES, this.#bytesLeft + earned) - bytes - frames * FRAME_BYTES
    this.#atMs = nowMs
    return this.#bytesLeft >= 0 ? 0 : (-this.#bytesLeft / BYTES_PER_SECOND) * 1_000
  }
}

/** What the transport knows about another member. */

import type { Dialer } from "./dialer.ts"
import { ReceiveLimit } from "./gater.ts"
import type { Link } from "./link.ts"
import type { Reconnect } from "./reconnect.ts"

/** An approved member, in any incarnation. */
export interface Peer {
  readonly key: string
  readonly peerId: string
  readonly pace: ReceiveLimit
  /**
   * The member's addresses in the log, or in the file that the user provided. Null if the member
   * was removed. It may still connect, but only to learn about its removal.
   */
  listed: readonly string[] | null
  /** The link that is in use. Null while the member isn't connected. */
  link: Link | null
  /** When the member was connected, by `performance.now()`. */
  linkedAtMs: number
  /** Connects to the member again and again. Null if the member was removed. */
  redial: Reconnect | null
  dialer: Dialer | null
  /** True from the end of an outbound handshake until its link is ready or has failed. */
  isGreeting: boolean
}

export function newPeer(key: string, peerId: string): Peer {
  return {
    key,
    peerId,
    pace: new ReceiveLimit(),
    listed: null,
    link: null,
    linkedAtMs: 0,
    redial: null,
    dialer: null,
    isGreeting: false,
  }
}

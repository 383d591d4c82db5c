/**
 * The network node for devices that are not members yet. It runs only while an invitation is open,
 * and is separate from the members' own network. This file decides who gets a stream, and how much
 * load callers may cause. With a ticket only the holder of the ticket's key gets a stream. With a
 * code that users read out, any caller gets one.
 */

import { isOwnAddress } from "../machine/interfaces.ts"
import { REQUEST_BYTES_MAX } from "../wire/pairing.ts"
import { type DialFailure, Dialer } from "./dialer.ts"
import { Conversation } from "./take-turns.ts"
import { type MemberGater, memberGater } from "./gater.ts"
import { type InboundLimits, peerIdText, startNode, stopNode } from "./node.ts"
import { stepSignal } from "./timeouts.ts"

/**
 * The protocols, the newest one first. Two programs use the first one that both know. The second
 * one can never change: it is the only one that 0.1.0 knows, and 0.1.0 refuses new fields.
 */
export const JOIN_PROTOCOLS: readonly [string, string] = ["/quorate-join/2", "/quorate-join/1"]
/**
 * These limits are low, because a new device makes only a few attempts, and no other program has a
 * reason to connect.
 */
const LIMITS: InboundLimits = { perSecond: 5, pending: 8, connections: 8 }

export interface InvitationNodeOptions {
  /** The 32-byte seed of the inviter's Ed25519 key, which callers check. */
  readonly signingSeed: Uint8Array
  readonly listen: readonly string[]
  /** The raw Ed25519 key that may connect. Null means any key. */
  readonly guest: Uint8Array | null
  /** Called when a caller has opened a stream. If it fails, only this conversation ends. */
  readonly visit: (conversation: Conversation) => Promise<void>
  /** Called when a caller was refused before it could send anything. */
  readonly refused?: () => void
}

export interface InvitationNode {
  /** The multiaddrs on which the node listens, best first. */
  readonly addresses: readonly string[]
  close(): Promise<void>
}

/** @throws QuorateError `INVALID_OPTIONS` if it can't listen on any of the addresses. */
export async function startInvitationNode(options: InvitationNodeOptions): Promise<InvitationNode> {
  const { guest, listen, refused, signingSeed, visit } = options
  const expected = guest === null ? null : peerIdText(guest)
  const gater = memberGater(
    (peerId) => expected === null || peerId === expected,
    () => refused?.(),
  )
  const node = await startNode({ signingSeed, listen, gater, limits: LIMITS })
  await node.handle(
    [...JOIN_PROTOCOLS],
    (stream, connection) => {
      const conversation = new Conversation({
        self: node.peerId,
        stream,
        connection,
        frameBytesMax: REQUEST_BYTES_MAX,
      })
      visit(conversation).catch(() => connection.abort(new Error("the conversation failed")))
    },
    { maxInboundStreams: 1 },
  )
  return {
    addresses: node.services.tcp.addresses(),
    close: async () => stopNode(node),
  }
}

export interface InviterCallOptions {
  readonly signingSeed: Uint8Array
  readonly addresses: readonly string[]
  /** The raw Ed25519 key that the inviter must have. Null means any key. */
  readonly host: Uint8Array | null
  /** The longest frame that the other side may send, in bytes. */
  readonly frameBytesMax: number
}

export type InviterCallResult =
  | { readonly type: "open"; readonly conversation: Conversation }
  /** The machine answers, but no program is listening on that port any more. */
  | { readonly type: "closed" }
  /** A program answered, but it refused this caller or has another key than expected. */
  | { readonly type: "turned-away" }
  | { readonly type: "unreachable" }

/**
 * Connects to an inviter. This takes a network node of its own, which stops when the conversation
 * ends.
 */
export async function callInviter(options: InviterCallOptions): Promise<InviterCallResult> {
  const { addresses, frameBytesMax, host, signingSeed } = options
  const node = await startNode({ signingSeed, listen: [], gater: OUTBOUND_ONLY })
  const dialer = new Dialer(node.services.tcp, host === null ? null : peerIdText(host))
  let { connection, failures } = await dialer.dial(addresses)
  // Address resolution gives up after three seconds, which a sleeping Wi-Fi adapter or a slow link
  // can exceed. The late reply still fills the cache, so a second attempt succeeds.
  if (connection === null && failures.some(({ code }) => code === "EHOSTUNREACH"))
    ({ connection, failures } = await dialer.dial(addresses))
  try {
    if (connection !== null) {
      const signal = stepSignal(connection)
      const stream = await connection.newStream([...JOIN_PROTOCOLS], { signal })
      const conversation = new Conversation({
        self: node.peerId,
        stream,
        connection,
        frameBytesMax,
      })
      void conversation.ended.then(async () => stopNode(node))
      return { type: "open", conversation }
    }
  } catch {
    // The other side has closed the connection after it saw this side's key.
  }
  await stopNode(node)
  return { type: connection === null ? whyUnreachable(failures) : "turned-away" }
}

/** The gater of a node that only connects to others. */
const OUTBOUND_ONLY: MemberGater = memberGater(
  () => true,
  () => {},
)

function whyUnreachable(all: readonly DialFailure[]): "closed" | "turned-away" | "unreachable" {
  // Loopback and container bridges have the same addresses on every machine. What happens there
  // says nothing about a device elsewhere.
  const remote = all.filter(({ address }) => !isOwnAddress(address))
  const failures = remote.length > 0 ? remote : all
  if (failures.some(({ code, hasAnswered }) => hasAnswered && code !== "ETIMEDOUT"))
    return "turned-away"
  return failures.some(({ code }) => code === "ECONNREFUSED") ? "closed" : "unreachable"
}

/**
 * Creates the libp2p node, with TCP, Noise and Yamux, and without any traffic while it is idle.
 * This file has every setting that differs from libp2p's defaults, with the reason. `transport.ts`
 * manages the connections.
 */

import { noise } from "@libp2p/noise"
import { yamux } from "@libp2p/yamux"
import { privateKeyFromRaw, publicKeyFromRaw } from "@libp2p/crypto/keys"
import type { Connection, Libp2p, PrivateKey } from "@libp2p/interface"
import { peerIdFromPublicKey } from "@libp2p/peer-id"
import { tcp } from "@libp2p/tcp"
import { createLibp2p } from "libp2p"

import { TIMER_MS_MAX } from "../../core/base/wait.ts"
import { concat } from "../crypto/aead.ts"
import { privateKey, publicBytes } from "../crypto/keys.ts"
import { noiseCrypto } from "./noise-crypto.ts"
import type { MemberGater } from "./gater.ts"
import { cannotListen, type TcpComponents, TcpService } from "./tcp-service.ts"
import { HANDSHAKE_MS, measureHandshake, slackMs, PEER_STEP_TIMEOUT_MS } from "./timeouts.ts"
import { after } from "./timer.ts"

/** Turns off libp2p's timers that would close idle connections. */
const NEVER_MS = TIMER_MS_MAX
/** The smallest window that Yamux allows. */
const WINDOW_BYTES = 262_144
/** How many connections callers with the same key may have. */
const CONNECTIONS_OF_ONE = 4
const STOP_MS = 5_000

export type Node = Libp2p<{ tcp: TcpService }>

export interface NodeOptions {
  /** The 32-byte seed of the Ed25519 key that this node proves in the Noise handshake. */
  readonly signingSeed: Uint8Array
  readonly listen: readonly string[]
  readonly gater: MemberGater
  /** @defaultValue {@link MEMBER_LIMITS} */
  readonly limits?: InboundLimits
}

/** Limits for inbound connections, most of which apply before the caller is known. */
export interface InboundLimits {
  /** How many connections one address may open within a second. */
  readonly perSecond: number
  /** How many handshakes may be in progress at the same time. */
  readonly pending: number
  readonly connections: number
}

const MEMBER_LIMITS: InboundLimits = {
  // All members on one machine share an address. With libp2p's default of 5, some would be rejected
  // if they all start at the same time.
  perSecond: 1_000,
  // High, because a caller that connects and sends nothing uses one of these places for five
  // seconds. With a low limit, one such caller could keep everybody else out.
  pending: 1_000,
  // This is more than a full cluster of 128 members needs. If the members needed more than the
  // limit, libp2p would close connections that are in use.
  connections: 512,
}

/** Returns the text of the peer ID for a raw 32-byte Ed25519 public key. */
export function peerIdText(publicKey: Uint8Array): string {
  return peerIdFromPublicKey(publicKeyFromRaw(publicKey)).toString()
}

/**
 * Stops a node, for {@link STOP_MS} at most. Never rejects, because callers couldn't do anything
 * about it. What libp2p fails to close ends with the process.
 */
export async function stopNode(node: Libp2p): Promise<void> {
  const late = new Promise<void>((resolve) => void after(STOP_MS, resolve))
  await Promise.race([Promise.resolve(node.stop()).catch(() => {}), late])
}

/**
 * Creates a node and starts listening.
 *
 * @throws QuorateError `INVALID_OPTIONS` if it can't listen on any of the addresses.
 */
export async function startNode(options: NodeOptions): Promise<Node> {
  const { connections, pending, perSecond } = options.limits ?? MEMBER_LIMITS
  const { gater, listen } = options
  const node = await createLibp2p({
    privateKey: nodeKey(options.signingSeed),
    transports: [
      tcp({ inboundSocketInactivityTimeout: NEVER_MS, outboundSocketInactivityTimeout: NEVER_MS }),
    ],
    connectionEncrypters: [noise({ crypto: noiseCrypto() })],
    streamMuxers: [
      yamux({
        // Not needed, because Raft's own messages and `Link.probe` show whether a peer is alive.
        // Without keep-alive an idle link causes no traffic.
        enableKeepAlive: false,
        // One stream is for the link itself, and one for each member that is reached through this
        // peer.
        maxInboundStreams: 130,
        maxOutboundStreams: 130,
        // `FramedStream` waits for `drain`, so `maxWriteBufferLength` should never be reached. It
        // must have room for a window and one frame.
        streamOptions: {
          inactivityTimeout: NEVER_MS,
          maxWriteBufferLength: 1_048_576,
          // How much a peer can send while this side doesn't read. Without this limit the window
          // would grow to 16 MB.
          initialStreamWindowSize: WINDOW_BYTES,
          maxStreamWindowSize: WINDOW_BYTES,
        },
      }),
    ],
    connectionGater: gater,
    // libp2p would ping every connection every ten seconds.
    connectionMonitor: { enabled: false },
    connectionManager: {
      inboundConnectionThreshold: perSecond,
      maxIncomingPendingConnections: pending,
      inboundUpgradeTimeout: HANDSHAKE_MS,
      inboundStreamProtocolNegotiationTimeout: HANDSHAKE_MS,
      maxConnections: connections,
      reconnectRetries: 0,
    },
    services: {
      tcp: (components: TcpComponents) => new TcpService(components, gater.refusesEarly),
    },
  })
  node.addEventListener("connection:open", ({ detail }) => {
    measureHandshake(detail)
    limitConnections(node, detail)
  })
  const listeners = await Promise.allSettled(listen.map(async (at) => node.services.tcp.listen(at)))
  const failures = listeners.filter((listener) => listener.status === "rejected")
  if (listen.length === 0 || failures.length < listen.length) return node
  await stopNode(node)
  throw cannotListen(listen, failures[0]?.reason)
}

/**
 * libp2p's `generateKeyPairFromSeed` derives the public key in JavaScript, and first builds a table
 * for the curve, which takes longer than Node's own start.
 */
function nodeKey(seed: Uint8Array): PrivateKey {
  return privateKeyFromRaw(concat(seed, publicBytes(privateKey("Ed25519", seed))))
}

/**
 * Closes inbound connections that take up room for nothing: all but the latest few of one key, and
 * those on which the caller doesn't open a stream soon.
 */
function limitConnections(node: Libp2p, connection: Connection): void {
  const isCall = ({ direction }: Connection): boolean => direction === "inbound"
  if (!isCall(connection)) return
  // Keep the latest connections, because the caller may have lost the others without this side
  // noticing.
  const others = node.getConnections(connection.remotePeer).filter(isCall)
  for (const surplus of others.slice(0, -CONNECTIONS_OF_ONE)) surplus.abort(new Error("too many"))
  after(PEER_STEP_TIMEOUT_MS + slackMs(connection), () => {
    if (connection.streams.every(({ protocol }) => protocol === "")) {
      connection.abort(new Error("came for nothing"))
    }
  })
}

/**
 * Creates the libp2p node, with TCP, Noise and Yamux, and without any traffic while it is idle.
 * This file has every setting that differs from libp2p's defaults, with the reason. `transport.ts`
 * manages the connections.
 */

import type { Server, Socket } from "node:net"

import { noise } from "@chainsafe/libp2p-noise"
import { yamux } from "@chainsafe/libp2p-yamux"
import { generateKeyPairFromSeed, publicKeyFromRaw } from "@libp2p/crypto/keys"
import type { Connection, Libp2p, MessageStream } from "@libp2p/interface"
import { peerIdFromPublicKey } from "@libp2p/peer-id"
import { tcp } from "@libp2p/tcp"
import { createLibp2p } from "libp2p"

import { QuorateError } from "../../core/base/errors.ts"
import { TIMER_MS_MAX } from "../../core/base/wait.ts"
import { noiseCrypto } from "../crypto/noise-crypto.ts"
import type { MemberGater } from "./gater.ts"
import { after } from "./timer.ts"

/** Turns off libp2p's timers that would close idle connections. */
const NEVER_MS = TIMER_MS_MAX
/** The smallest window that Yamux allows. */
const WINDOW_BYTES = 262_144
/** How many connections callers with the same key may have. */
const CONNECTIONS_OF_ONE = 4
/**
 * How long it may take to open a connection, with all its handshakes, in ms. This applies to both
 * sides.
 */
export const DIAL_TIMEOUT_MS = 5_000
const STOP_MS = 5_000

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
  // All members on one machine share an address. With libp2p's default of 5, some would be refused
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

/** The code of the `/p2p/<id>` part in a multiaddr. Peers add this part themselves. */
const P2P_CODE = 421

/** Returns the multiaddrs on which the node listens. */
export function addressesOf(node: Libp2p): readonly string[] {
  return node.getMultiaddrs().map((address) => address.decapsulateCode(P2P_CODE).toString())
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
export async function startNode(options: NodeOptions): Promise<Libp2p> {
  const { connections, pending, perSecond } = options.limits ?? MEMBER_LIMITS
  const { listen } = options
  const node = await createLibp2p({
    privateKey: await generateKeyPairFromSeed("Ed25519", options.signingSeed),
    addresses: { listen: [...listen] },
    transports: [
      refusingEarly(
        tcp({
          inboundSocketInactivityTimeout: NEVER_MS,
          outboundSocketInactivityTimeout: NEVER_MS,
        }),
        options.gater.refusesEarly,
      ),
    ],
    connectionEncrypters: [withJoinedWrites(noise({ crypto: noiseCrypto() }))],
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
    connectionGater: options.gater,
    // libp2p would ping every connection every ten seconds.
    connectionMonitor: { enabled: false },
    connectionManager: {
      inboundConnectionThreshold: perSecond,
      maxIncomingPendingConnections: pending,
      inboundUpgradeTimeout: DIAL_TIMEOUT_MS,
      dialTimeout: DIAL_TIMEOUT_MS,
      addressDialTimeout: DIAL_TIMEOUT_MS,
      maxConnections: connections,
      reconnectRetries: 0,
    },
    services: { promptExit: endLingeringTimer },
  }).catch((error: unknown) => {
    const message = `cannot listen on ${listen.join(", ")}`
    const hint = "Is the port in use, or is the address not one of this machine?"
    throw new QuorateError("INVALID_OPTIONS", "usage", message, { cause: error, hint })
  })
  node.addEventListener("connection:open", ({ detail }) => limitConnections(node, detail))
  return node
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
  after(DIAL_TIMEOUT_MS, () => {
    if (connection.streams.every(({ protocol }) => protocol === "")) {
      connection.abort(new Error("came for nothing"))
    }
  })
}

/**
 * Refuses connections before libp2p sees them. libp2p allocates so much for each connection that a
 * flood of refused ones would need 160 MB of memory (@libp2p/tcp 11.0.28).
 */
function refusingEarly(
  make: TransportFactory,
  turnsAway: (host: string) => boolean,
): TransportFactory {
  return (components) => {
    const transport = make(components)
    const createListener = transport.createListener.bind(transport)
    transport.createListener = (options) => {
      const listener = createListener(options)
      const { server } = listener as unknown as { readonly server: Server }
      const takers = server.listeners("connection") as unknown as readonly ((
        socket: Socket,
      ) => void)[]
      server.removeAllListeners("connection")
      server.on("connection", (socket) => {
        if (turnsAway(socket.remoteAddress?.replace(/^::ffff:/, "") ?? "")) {
          // The socket may already be closed, and then this emits an error.
          socket.on("error", () => undefined).resetAndDestroy()
        } else for (const take of takers) take(socket)
      })
      return listener
    }
    return transport
  }
}

type TransportFactory = ReturnType<typeof tcp>

/**
 * Joins small writes into one. Noise writes the length (two bytes) and the ciphertext separately
 * (libp2p-noise 17.0.0), and TCP sends each write as a packet. That would cost two system calls,
 * and wake the peer twice for every message.
 */
function withJoinedWrites(encrypter: EncrypterFactory): EncrypterFactory {
  return (components) => {
    const inner = encrypter(components)
    return {
      protocol: inner.protocol,
      secureInbound: (connection, options) =>
        inner.secureInbound(sendingInOnePiece(connection), options),
      secureOutbound: (connection, options) =>
        inner.secureOutbound(sendingInOnePiece(connection), options),
    }
  }
}

type EncrypterFactory = ReturnType<typeof noise>

function sendingInOnePiece<T extends MessageStream>(connection: T): T {
  const send = connection.send.bind(connection)
  connection.send = (data) => send(data.subarray())
  return connection
}

/**
 * Ends a timer of libp2p's address manager when the node stops. Closing the listeners starts this
 * timer, and nothing else ends it (libp2p 3.3.11). A command would have to wait a second for it
 * before it can exit.
 */
function endLingeringTimer(components: object): { start(): void; stop(): void; afterStop(): void } {
  return {
    start: () => undefined,
    stop: () => undefined,
    afterStop() {
      const { addressManager } = components as {
        addressManager?: { _updatePeerStoreAddresses?: { stop?: () => void } }
      }
      addressManager?._updatePeerStoreAddresses?.stop?.()
    },
  }
}

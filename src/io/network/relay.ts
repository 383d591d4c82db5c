/**
 * Connects two members that can't reach each other through a third one that both can reach, the
 * relay. The caller gets an address on its own machine to connect to, and the relay passes the
 * bytes on to the other end. The two ends encrypt their connection with Noise, so the relay sees no
 * more than any router does. {@link Relays} decides which members may use a relay.
 */

import { once } from "node:events"
import { type AddressInfo, createConnection, createServer } from "node:net"
import { Duplex } from "node:stream"
import { callbackify } from "node:util"
import type { Connection, Libp2p, Stream } from "@libp2p/interface"
import { warnOnce } from "../http/warn-once.ts"
import { parseTcpHostAndPort } from "./tcp-address.ts"
import { stepSignal } from "./timeouts.ts"
import { HandshakeLimits, type ReceiveLimit } from "./gater.ts"
import { after } from "./timer.ts"
import type { Link } from "./link.ts"
import { peerIdText } from "./node.ts"
import { logDiscarded } from "../machine/log.ts"

/**
 * The protocol from a caller to the relay. The caller sends a raw Ed25519 key, and then the bytes
 * for the member with that key.
 */
export const RELAY_PROTOCOL = "/quorate-relay/1"
/** The protocol from the relay to the other end. It contains only the relayed bytes. */
export const RELAYED_PROTOCOL = "/quorate-relayed/1"

const KEY_BYTES = 32
const NOT_LISTENING =
  "a relay can't pass a connection to this member, because it listens nowhere, so two such " +
  'members never connect: set `cluster.listen` to ["127.0.0.1:0"] instead of []'

/**
 * Asks a relay for a connection to a member.
 *
 * @returns an address on this machine that leads to the member. It works for one connection.
 * @throws if the other end isn't a relay, or doesn't answer in time.
 */
async function openRelayedConnection(relay: Connection, key: Uint8Array): Promise<string> {
  const signal = stepSignal(relay)
  const server = createServer().unref()
  server.on("error", () => server.close())
  server.listen({ port: 0, host: "127.0.0.1", signal })
  await once(server, "listening", { signal })
  const { port } = server.address() as AddressInfo
  const far = duplexOf(await relay.newStream(RELAY_PROTOCOL, { signal }))
  far.write(key)
  // Neither the stream nor the server is of use without the other.
  far.once("close", () => server.close())
  server.once("close", () => far.destroy())
  server.once("connection", (socket) => {
    server.close()
    connectStreams(far, socket.unref())
  })
  return `/ip4/127.0.0.1/tcp/${port}`
}

async function readTargetKey(from: Duplex, signal: AbortSignal): Promise<Uint8Array | null> {
  for (;;) {
    const head = from.read(KEY_BYTES) as Buffer | null
    if (head !== null) return head.length === KEY_BYTES ? head : null
    if (from.readableEnded) return null
    await once(from, "readable", { signal })
  }
}

function connectStreams(a: Duplex, b: Duplex): void {
  a.pipe(b).pipe(a)
  for (const [end, other] of [[a, b] as const, [b, a] as const]) {
    if (end.destroyed) other.destroy()
    end.on("error", () => other.destroy())
    end.on("close", () => other.destroy())
  }
}

/**
 * Turns a libp2p stream into a Node stream, which can be piped at the speed of the slower end.
 * Otherwise the data that the slower end hasn't taken yet would fill the memory.
 */
function duplexOf(stream: Stream, pace?: ReceiveLimit): Duplex {
  let isResting = false
  const resume = (): void => {
    if (!isResting && stream.readStatus === "paused") stream.resume()
  }
  const rest = (ms: number): void => {
    isResting = ms > 0
    if (stream.readStatus === "readable") stream.pause()
    if (isResting) after(ms, () => ((isResting = false), resume()))
  }
  const duplex = new Duplex({
    read: resume,
    write(chunk: Uint8Array, _, done) {
      try {
        stream.send(chunk)
      } catch {
        // The stream has closed.
        return void duplex.destroy()
      }
      if (stream.writableNeedsDrain) stream.addEventListener("drain", () => done(), { once: true })
      else done()
    },
    final: callbackify(async () => stream.close()),
    destroy(error, done) {
      stream.abort(error ?? new Error("the other end has gone"))
      done(error)
    },
  })
  // The stream may fail before it is connected to the other one, and an error without a listener
  // would end the application.
  duplex.on("error", () => undefined)
  stream.addEventListener("message", ({ data }) => {
    const isFull = !duplex.push(data.subarray())
    const waitMs = pace?.received(data.byteLength, 0) ?? 0
    if (isFull || waitMs > 0) rest(waitMs)
  })
  stream.addEventListener("remoteCloseWrite", () => void duplex.push(null))
  stream.addEventListener("close", () => void duplex.destroy())
  return duplex
}

/** Enough for a member that connects to every other member through the same relay. */
const STREAMS = { maxInboundStreams: 128, maxOutboundStreams: 128 }
/**
 * A relayed connection counts as this many direct ones. So a relay may bring a quarter of the
 * connections that one address may open.
 */
const RELAYED_COST = 4

/** The facts about a member that decide about relaying. */
export interface Neighbour {
  readonly key: string
  readonly pace: ReceiveLimit
  /** The member's addresses in the log. Null if the member was removed. */
  readonly listed: readonly string[] | null
  readonly link: Link | null
}

/**
 * Decides which members this one uses as relays, whose connections it relays, and from whom it
 * accepts relayed connections.
 */
export class Relays {
  readonly #neighbours: ReadonlyMap<string, Neighbour>
  /** Counts the relayed connections of each relay. */
  readonly #relayedConnections = new HandshakeLimits()

  /** @param neighbours the members by their peer IDs. */
  constructor(neighbours: ReadonlyMap<string, Neighbour>) {
    this.#neighbours = neighbours
  }

  /**
   * @param door returns an address on which this member listens, and to which relayed connections
   *   are passed as if they came over the network.
   * @param relays returns true if other members may connect through this one.
   */
  async open(node: Libp2p, door: () => string, relays: () => boolean): Promise<void> {
    const bring = (stream: Stream, { remotePeer }: Connection): void => {
      const endpoint = parseTcpHostAndPort(door())
      const relay = this.#neighbours.get(remotePeer.toString())
      const isRelay = relay?.listed && relay.link?.relays
      if (isRelay && endpoint === null) warnOnce(NOT_LISTENING, "QUORATE_RELAY_UNUSABLE")
      // All relayed connections seem to come from this machine itself. Without a limit of their own
      // they could use up the handshakes of the members that really are on this machine.
      if (isRelay && endpoint !== null && this.#relayedConnections.allow(relay.key, RELAYED_COST))
        connectStreams(duplexOf(stream), createConnection(endpoint).unref())
      else stream.abort(new Error("not from there"))
    }
    await node.handle(RELAYED_PROTOCOL, bring, STREAMS)
    const passOn = async (stream: Stream, connection: Connection): Promise<void> =>
      relays() ? this.#passOn(stream, connection) : stream.abort(new Error("not a relay"))
    await node.handle(RELAY_PROTOCOL, passOn, STREAMS)
  }

  /**
   * Returns addresses on this machine that lead to the member with this raw key, one for each
   * relay.
   */
  async to(key: Uint8Array): Promise<readonly string[]> {
    const relays = [...this.#neighbours.values()].flatMap(({ link }) =>
      link?.relays ? [link] : [],
    )
    const ways = relays.map(async ({ connection }) =>
      openRelayedConnection(connection, key).catch((error: unknown) =>
        logDiscarded("cannot dial through a relay", error),
      ),
    )
    return (await Promise.all(ways)).filter((address) => typeof address === "string")
  }

  /**
   * The relay's part: connects a caller with the member that it asks for. Only approved members may
   * call, and only approved members can be reached.
   */
  async #passOn(stream: Stream, connection: Connection): Promise<void> {
    const caller = this.#neighbours.get(connection.remotePeer.toString())
    if (caller === undefined || caller.listed === null) return stream.abort(new Error("no member"))
    // The caller's limit includes the bytes that the relay passes on.
    const { pace } = caller
    const near = duplexOf(stream, pace)
    try {
      const key = await readTargetKey(near, stepSignal(connection))
      const wanted = key && this.#neighbours.get(peerIdText(key))
      if (!wanted?.link || wanted.listed === null) throw new Error("no such member here")
      const onward = wanted.link.connection
      const far = await onward.newStream(RELAYED_PROTOCOL, { signal: stepSignal(onward) })
      connectStreams(near, duplexOf(far, pace))
    } catch (error) {
      logDiscarded("cannot relay a connection", error)
      near.destroy()
    }
  }
}

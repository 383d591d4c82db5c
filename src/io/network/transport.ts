/**
 * The transport between members. It keeps one link open between each pair of members. This file
 * decides which of two links stays if both sides connect at once, and when members are told each
 * other's addresses. `node.ts` has the sockets, `listeners.ts` and `dialer.ts` open them, `link.ts` has the
 * hellos, `reconnect.ts` the retries, `peer-addresses.ts` the addresses, and `relay.ts` the relays.
 */

import { isDeepStrictEqual } from "node:util"
import type { Connection, Stream } from "@libp2p/interface"
import { defined } from "../../core/base/defined.ts"
import { attempt } from "../../core/base/errors.ts"
import { LEVEL_MAX } from "../../core/refresh/state/levels.ts"
import { keyOf } from "../../core/refresh/state/members.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type {
  Introductions,
  PeerAddress,
  Transport,
  TransportHandlers,
  WireMessage,
} from "../../core/ports/transport.ts"
import { type Greeting, type Sighting, WIRE_VERSION } from "../wire/messages.ts"
import { Dialer } from "./dialer.ts"
import { memberGater, ReceiveLimit } from "./gater.ts"
import { UnknownCallers } from "./introduction.ts"
import { Link, PROTOCOLS } from "./link.ts"
import { Listeners } from "./listeners.ts"
import { bootMinute, machineHash } from "./machine.ts"
import { type Node, peerIdText, startNode, stopNode } from "./node.ts"
import type { P2pOptions } from "./options.ts"
import { type Reconnect, reconnect } from "./reconnect.ts"
import { stepSignal } from "./timeouts.ts"
import { after, orNullAfter } from "./timer.ts"
import { Relays } from "./relay.ts"
import { PeerAddresses } from "./peer-addresses.ts"

/** If two links open within this time (ms), both sides have connected at once. */
const BOTH_CONNECTED_MS = 2_000
/** The head start of each way to reach a member over the next one, in ms. */
const NEXT_WAY_MS = 2_000
/**
 * While messages are sent, look for new addresses this often (ms). Windows and many containers
 * don't report a change of network.
 */
const ADDRESS_CHECK_MS = 60_000
/** The longest name in a hello, in characters. */
const NAME_MAX = 64
/**
 * Wait this long before using the second link, in ms. If the peer has closed both, the second one
 * ends in the meantime.
 */
const USE_SECOND_LINK_MS = 50

/**
 * Makes a {@link Transport} over TCP, Noise and Yamux. It does nothing until `start` is called,
 * which may reject with a QuorateError.
 */
export function p2pTransport(options: P2pOptions): Transport {
  return new P2pTransport(options)
}

/** An approved member, in any incarnation. */
interface Peer {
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

class P2pTransport implements Transport {
  readonly machine: string | undefined
  readonly bootMinute: number | null = bootMinute()
  readonly #options: P2pOptions
  readonly #hello: Omit<Greeting, "addresses">
  readonly #peerAddresses: PeerAddresses
  readonly #peers = new Map<string, Peer>()
  readonly #byPeerId = new Map<string, Peer>()
  /** All links that have not ended, also those that are not ready yet. */
  readonly #links = new Set<Link>()
  readonly #relays = new Relays(this.#byPeerId)
  readonly #unknownCallers: UnknownCallers
  #introductions: Introductions | null = null
  #removed: ReadonlySet<MemberId> = new Set()
  #handlers: TransportHandlers | null = null
  #node: Node | null = null
  #listeners: Listeners | null = null
  #isWitness = false
  #announced: readonly string[] = []
  #checkAddressesAtMs = 0
  #closed = false

  constructor(options: P2pOptions) {
    this.#options = options
    this.machine = machineHash(options.clusterId)
    this.#peerAddresses = new PeerAddresses(options.whereabouts)
    this.#hello = {
      version: WIRE_VERSION,
      clusterId: options.clusterId,
      member: options.self,
      name: options.name.slice(0, NAME_MAX),
      genesis: options.genesis,
      relays: options.relays,
      release: options.release,
      level: LEVEL_MAX,
    }
    this.#unknownCallers = new UnknownCallers(this.#hello, options.publicKeyOf)
    this.approve(options.peers)
  }

  introduce(by: Introductions): void {
    this.#introductions = by
  }

  async start(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers
    const gater = memberGater(
      (peerId) => this.#byPeerId.has(peerId),
      () => this.#handlers?.refused?.("not-a-member"),
      () => this.#introductions?.hearsCallers() === true && this.#unknownCallers.takeSlot(),
    )
    const { signingSeed } = this.#options.identity
    const node = await startNode({ signingSeed, listen: [], gater })
    if (this.#closed) return stopNode(node)
    this.#node = node
    await node.handle(
      [...PROTOCOLS],
      (stream, connection) => void this.#startLink(stream, connection),
      { maxInboundStreams: 1 },
    )
    // The last address is the loopback address, if there is one.
    const door = (): string => this.addresses().at(-1) ?? ""
    await this.#relays.open(node, door, () => this.#isRelay())
    if (this.#closed) return
    this.#listeners = new Listeners(node.services.tcp, this.#options, () => this.#announce())
    await this.#listeners.start()
    for (const peer of this.#peers.values()) this.#keepConnected(peer)
  }

  approve(peers: readonly PeerAddress[], removed: readonly MemberId[] = []): void {
    this.#removed = new Set(removed)
    const approved = new Map<string, Peer["listed"]>(removed.map((id) => [keyOf(id), null]))
    for (const { id, addresses } of peers) approved.set(keyOf(id), addresses)
    approved.delete(this.#options.identity.memberKey)
    for (const link of this.#links) if (link.ready && this.#isRemoved(link)) this.#dismiss(link)
    for (const peer of this.#peers.values()) if (!approved.has(peer.key)) this.#forget(peer)
    for (const [key, listed] of approved) {
      const known = this.#peers.get(key)
      const peer = known ?? this.#addPeer(key)
      if (peer === null || (known !== undefined && isDeepStrictEqual(peer.listed, listed))) continue
      peer.listed = listed
      if (peer.redial === null || listed === null) this.#keepConnected(peer)
      else peer.redial.kick()
    }
  }

  /** Also checks the key, because a removed device must not come back under a new ID. */
  #isRemoved({ key, member }: Link): boolean {
    return this.#removed.has(member) || this.#peers.get(key)?.listed === null
  }

  setWitness(isWitness: boolean): void {
    if (isWitness === this.#isWitness) return
    this.#isWitness = isWitness
    this.#announce()
  }

  #isRelay(): boolean {
    return this.#options.relays || (this.#isWitness && this.#options.relaysAsWitness === true)
  }

  async listening(): Promise<void> {
    await this.#listeners?.requireOne()
  }

  send(to: MemberId, message: WireMessage): void {
    const current = this.#peers.get(keyOf(to))?.link
    if (current?.member === to) current.send(message)
    if (performance.now() >= this.#checkAddressesAtMs) this.#announce()
  }

  addresses(): readonly string[] {
    return this.#node?.services.tcp.addresses() ?? []
  }

  kick(): void {
    this.#listeners?.kick()
    this.#announce()
    for (const peer of this.#peers.values()) {
      peer.link?.probe()
      peer.redial?.kick()
    }
  }

  /** Tells the peers if this member's addresses or its role as a relay have changed. */
  #announce(): void {
    if (this.#node === null) return
    this.#checkAddressesAtMs = performance.now() + ADDRESS_CHECK_MS
    const addresses = this.addresses()
    for (const link of this.#links) link.update({ addresses, relays: this.#isRelay() })
    if (isDeepStrictEqual(addresses, this.#announced)) return
    this.#announced = addresses
    this.#options.addressesChanged?.()
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#handlers = null
    this.#listeners?.stop()
    for (const peer of this.#peers.values()) this.#stopDialling(peer)
    for (const link of this.#links) link.close("closed")
    const node = this.#node
    this.#node = null
    if (node !== null) await stopNode(node)
  }

  /**
   * Returns null if the log contains an invalid key. No member can prove such a key, so the member
   * can't connect.
   */
  #addPeer(key: string): Peer | null {
    const peerId = attempt(() => peerIdText(this.#options.publicKeyOf(key)))
    if (peerId === null) return null
    const peer: Peer = {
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
    this.#peers.set(key, peer)
    this.#byPeerId.set(peerId, peer)
    return peer
  }

  #forget(peer: Peer): void {
    this.#stopDialling(peer)
    this.#peerAddresses.forget(peer.key)
    this.#peers.delete(peer.key)
    this.#byPeerId.delete(peer.peerId)
    for (const link of this.#links) if (link.key === peer.key) link.close("not-a-member")
  }

  /** Keeps the member connected, unless it was removed. */
  #keepConnected(peer: Peer): void {
    this.#stopDialling(peer)
    if (peer.listed === null || this.#node === null) return
    peer.dialer = new Dialer(this.#node.services.tcp, peer.peerId)
    peer.redial = reconnect({
      attempt: async (failures) => this.#dial(peer, failures),
      random: this.#options.random,
    })
  }

  #stopDialling(peer: Peer): void {
    peer.redial?.stop()
    peer.dialer?.cancel()
    peer.redial = null
    peer.dialer = null
  }

  /**
   * Tries each way to reach the member. A slow way goes on while the next one begins, and even
   * after this has returned, so that it delays neither a relay nor the next attempt.
   *
   * @param doubted the current link if it may be dead. Then a new link may replace it.
   */
  async #dial(peer: Peer, failures: number, doubted: Link | null = null): Promise<void> {
    const isNeeded = (): boolean =>
      peer.dialer !== null &&
      !peer.isGreeting &&
      (peer.link === null || (peer.link === doubted && doubted.isAwaitingAnswer))
    const ways = [
      async () => this.#peerAddresses.find(peer.key, peer.listed ?? []),
      // Look for new addresses, because the known ones may be outdated, and another machine may
      // answer there.
      async () => this.#peerAddresses.seek(peer.key, failures),
      async () => this.#relays.to(this.#options.publicKeyOf(peer.key)),
    ]
    for (const way of ways) {
      if (!isNeeded()) return
      const called = way()
        .then(async (addresses) => this.#call(peer, addresses, isNeeded))
        .catch(() => false)
      if ((await orNullAfter(NEXT_WAY_MS, called)) === true) return
    }
  }

  /** Returns true if the member has answered, even if it then refused the hello. */
  async #call(peer: Peer, addresses: readonly string[], isNeeded: () => boolean): Promise<boolean> {
    if (peer.dialer === null || !isNeeded()) return false
    const { connection, failures } = await peer.dialer.dial(addresses)
    if (connection === null) {
      const codes = [...new Set(failures.flatMap(({ code }) => code ?? []))]
      if (codes.length > 0 && peer.link === null) this.#handlers?.unreachable?.(peer.key, codes)
      return false
    }
    if (!isNeeded()) {
      connection.abort(new Error("no longer needed"))
      return true
    }
    peer.isGreeting = true
    try {
      const stream = await connection.newStream([...PROTOCOLS], { signal: stepSignal(connection) })
      await this.#startLink(stream, connection)?.settled
      return true
    } catch {
      connection.abort(new Error("no stream"))
      return false
    } finally {
      peer.isGreeting = false
    }
  }

  /**
   * Starts a link on a new stream. Call this without an `await` after the stream was opened, or its
   * first bytes are lost.
   */
  #startLink(stream: Stream, connection: Connection): Link | null {
    const peer = this.#byPeerId.get(connection.remotePeer.toString())
    if (peer === undefined && !this.#closed && this.#introductions?.hearsCallers() === true) {
      this.#unknownCallers.readIntroduction(stream, connection, this.#introductions)
      return null
    }
    if (peer === undefined || this.#closed) {
      connection.abort(new Error("not a member"))
      return null
    }
    // A removed device may have been stolen. So don't tell it any addresses, which would show where
    // the owner's other devices are.
    const details =
      peer.listed === null
        ? { name: "", release: "", addresses: [] }
        : this.#helloDetails(connection)
    const oldest = this.#options.oldestLevel()
    const hello = { ...this.#hello, ...details, ...(oldest < LEVEL_MAX && { oldest }) }
    const link = new Link(
      { connection, stream, key: peer.key, hello, pace: peer.pace },
      {
        ready: () => {
          this.#shareAddresses(peer, link)
          this.#ready(peer, link)
          // Something may have changed since the hello was sent.
          this.#announce()
        },
        seen: (members) => {
          for (const sighting of members) this.#seen(peer, link, sighting)
        },
        relaysChanged: () => this.#tryRelay(link),
        message: (message) => {
          if (peer.link === null) this.#useLink(peer, link)
          this.#handlers?.message(link.member, message)
        },
        doubted: () => {
          if (peer.link === link) void this.#dial(peer, 0, link)
        },
        yielded: () => this.#closeYieldedLinks(peer),
        dismissed: () => void this.#sendFinalResults(link),
        finalResult: (result) => this.#handlers?.surrendered?.(link.member, result),
        ended: (endedLink, reason) => this.#ended(peer, endedLink, reason),
      },
    )
    this.#links.add(link)
    return link
  }

  /**
   * Returns further fields of the hello. Consider a member that was away when this one was
   * admitted: it doesn't know this one's key. So when this member connects to another one, its
   * hello also proves who admitted it.
   */
  #helloDetails({ direction }: Connection): Partial<Greeting> & Pick<Greeting, "addresses"> {
    const lines = direction === "outbound" ? this.#introductions?.admissions() : undefined
    const admissions = lines?.length === 0 ? undefined : lines
    const optional = { machine: this.machine, admissions, resends: this.#handlers?.resends }
    const current = { addresses: this.addresses(), relays: this.#isRelay() }
    return { ...current, bootMinute: this.bootMinute, ...defined(optional) }
  }

  /**
   * Tells members each other's addresses. So two members that have both moved find each other
   * through a third one.
   */
  #shareAddresses(peer: Peer, link: Link): void {
    if (this.#isRemoved(link)) return
    const others = this.#connectedExcept(peer).map(({ key }) => key)
    link.reportAddresses(this.#peerAddresses.reportedAddresses(others))
    this.#learnAddresses(peer, link, link.addresses)
  }

  #learnAddresses(peer: Peer, link: Link, addresses: readonly string[]): void {
    const from = link.connection.remoteAddr.toString()
    if (!this.#peerAddresses.learnFromMember(peer.key, addresses, from)) return
    for (const other of this.#connectedExcept(peer))
      other.link?.reportAddresses(this.#peerAddresses.reportedAddresses([peer.key]))
  }

  #seen(from: Peer, link: Link, sighting: Sighting): void {
    const about = this.#peers.get(sighting.key)
    if (about === from) this.#learnAddresses(from, link, sighting.addresses)
    else if (about !== undefined && this.#peerAddresses.learnFromOther(sighting))
      about.redial?.kick()
  }

  #connectedExcept(peer: Peer): readonly Peer[] {
    return [...this.#peers.values()].filter((one) => one !== peer && one.link !== null)
  }

  /**
   * Called when a link is ready. If both sides connected at once, there are two links. Then the
   * member with the smaller key keeps using the first link, and asks the other member to give up
   * the second. The other member changes to the first link before it closes the second, so that no
   * message is lost. In the meantime messages may overtake each other, because they are on
   * different links.
   *
   * If the second link comes later, the peer has lost the first one, even if this member hasn't
   * noticed that yet. So the new link replaces the old one.
   */
  #ready(peer: Peer, link: Link): void {
    if (this.#isRemoved(link)) return this.#dismiss(link)
    const current = peer.link
    if (current === null) return this.#useLink(peer, link)
    // The handshake may take seconds on a busy machine, so count from before it.
    const ageMs = Math.max(0, Date.now() - link.connection.timeline.open)
    const raced =
      link.member === current.member &&
      link.outbound !== current.outbound &&
      performance.now() - ageMs - peer.linkedAtMs <= BOTH_CONNECTED_MS
    if (!raced) {
      peer.link = null
      current.close("replaced")
      this.#handlers?.peer(current.member, false)
      this.#useLink(peer, link)
      return
    }
    if (this.#options.identity.memberKey < peer.key) link.yield()
    else this.#closeYieldedLinks(peer)
    // If both links stay open, two machines have the peer's key, and each waits on one of them.
    after(BOTH_CONNECTED_MS + link.slackMs, () => {
      if (peer.link !== link && this.#links.has(link)) link.close("replaced")
    })
  }

  /**
   * Closes the link that the peer has given up, as soon as the link that the peer prefers is ready
   * here too. That may take a moment.
   */
  #closeYieldedLinks(peer: Peer): void {
    const ours = [...this.#links].filter((link) => link.ready && link.key === peer.key)
    const keptLink = ours.find((link) => !link.yielded)
    if (keptLink === undefined) return
    if (peer.link?.yielded === true) peer.link = keptLink
    for (const link of ours) if (link.yielded) link.close("yielded")
  }

  #useLink(peer: Peer, link: Link): void {
    peer.link = link
    peer.linkedAtMs = performance.now()
    peer.redial?.up()
    peer.dialer?.cancel()
    this.#handlers?.peer(link.member, true, link.program)
    this.#tryRelay(link)
  }

  /** If the link's peer is a relay, tries the members again that can't be reached directly. */
  #tryRelay(link: Link): void {
    if (link.relays) for (const other of this.#peers.values()) if (!other.link) other.redial?.kick()
  }

  #ended(peer: Peer, link: Link, reason: string): void {
    this.#links.delete(link)
    if (REFUSALS.has(reason) || reason.startsWith("bad-frame"))
      this.#handlers?.refused?.(reason, peer.key)
    this.#lost(peer, link)
  }

  #lost(peer: Peer, link: Link): void {
    if (peer.link !== link) return
    peer.link = null
    this.#handlers?.peer(link.member, false)
    if (this.#otherLink(peer) === undefined) peer.redial?.down()
    else after(USE_SECOND_LINK_MS, () => this.#useSecondLink(peer))
  }

  /**
   * Tells a removed member about its removal. From then on the link doesn't count as a connection,
   * although its last messages are still read.
   */
  #dismiss(link: Link): void {
    link.dismiss()
    const peer = this.#peers.get(link.key)
    if (peer !== undefined) this.#lost(peer, link)
  }

  async #sendFinalResults(link: Link): Promise<void> {
    link.sendFinalResults((await this.#handlers?.dismissed?.(link.member)) ?? [])
  }

  /**
   * Uses the second link in place of the one that has ended. There is a second link if both sides
   * connected at once and neither link was given up yet.
   */
  #useSecondLink(peer: Peer): void {
    if (peer.link !== null || this.#closed) return
    const other = this.#otherLink(peer)
    if (other === undefined) peer.redial?.down()
    else this.#useLink(peer, other)
  }

  #otherLink(peer: Peer): Link | undefined {
    return [...this.#links].find((link) => link.ready && link.key === peer.key)
  }
}

/**
 * The reasons for the end of a link that are reported to the member. All others are ordinary
 * interruptions.
 */
const REFUSALS: ReadonlySet<string> = new Set([
  "wrong-version",
  "wrong-cluster",
  "wrong-genesis",
  "wrong-identity",
  "hello-timeout",
  "silent",
])

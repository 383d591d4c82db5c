/**
 * Decides which link to each member is in use, also if both sides connect at once, and reports when
 * a member connects or disconnects.
 */

import type { TransportHandlers } from "../../core/ports/transport.ts"
import type { Link } from "./link.ts"
import type { Peer } from "./peer.ts"
import { after } from "./timer.ts"

/** If two links open within this time (ms), both sides have connected at once. */
const BOTH_CONNECTED_MS = 2_000
/**
 * Wait this long before using the second link, in ms. If the peer has closed both, the second one
 * ends in the meantime.
 */
const USE_SECOND_LINK_MS = 50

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

export interface LinksOptions {
  /** This member's key. */
  readonly ownKey: string
  /** The members by their keys. */
  readonly peers: ReadonlyMap<string, Peer>
  readonly handlers: () => TransportHandlers | null
  readonly isClosed: () => boolean
}

export class Links {
  /** All links that have not ended, also those that are not ready yet. */
  readonly all: Set<Link> = new Set()
  readonly #options: LinksOptions

  constructor(options: LinksOptions) {
    this.#options = options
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
  ready(peer: Peer, link: Link): void {
    const current = peer.link
    if (current === null) return this.use(peer, link)
    // The handshake may take seconds on a busy machine, so count from before it.
    const ageMs = Math.max(0, Date.now() - link.connection.timeline.open)
    const raced =
      link.member === current.member &&
      link.outbound !== current.outbound &&
      performance.now() - ageMs - peer.linkedAtMs <= BOTH_CONNECTED_MS
    if (!raced) {
      peer.link = null
      current.close("replaced")
      this.#options.handlers()?.peer(current.member, false)
      this.use(peer, link)
      return
    }
    if (this.#options.ownKey < peer.key) link.yield()
    else this.closeYielded(peer)
    // If both links stay open, two machines have the peer's key, and each waits on one of them.
    after(BOTH_CONNECTED_MS + link.slackMs, () => {
      if (peer.link !== link && this.all.has(link)) link.close("replaced")
    })
  }

  /**
   * Closes the link that the peer has given up, as soon as the link that the peer prefers is ready
   * here too. That may take a moment.
   */
  closeYielded(peer: Peer): void {
    const ours = [...this.all].filter((link) => link.ready && link.key === peer.key)
    const keptLink = ours.find((link) => !link.yielded)
    if (keptLink === undefined) return
    if (peer.link?.yielded === true) peer.link = keptLink
    for (const link of ours) if (link.yielded) link.close("yielded")
  }

  use(peer: Peer, link: Link): void {
    peer.link = link
    peer.linkedAtMs = performance.now()
    peer.redial?.up()
    peer.dialer?.cancel()
    this.#options.handlers()?.peer(link.member, true, link.program)
    this.tryRelay(link)
  }

  /** If the link's peer is a relay, tries the members again that can't be reached directly. */
  tryRelay(link: Link): void {
    if (link.relays)
      for (const other of this.#options.peers.values()) if (!other.link) other.redial?.kick()
  }

  ended(peer: Peer, link: Link, reason: string): void {
    this.all.delete(link)
    if (REFUSALS.has(reason) || reason.startsWith("bad-frame"))
      this.#options.handlers()?.refused?.(reason, peer.key)
    this.#lost(peer, link)
  }

  #lost(peer: Peer, link: Link): void {
    if (peer.link !== link) return
    peer.link = null
    this.#options.handlers()?.peer(link.member, false)
    if (this.#otherLink(peer) === undefined) peer.redial?.down()
    else after(USE_SECOND_LINK_MS, () => this.#useSecondLink(peer))
  }

  /**
   * Tells a removed member about its removal. From then on the link doesn't count as a connection,
   * although its last messages are still read.
   */
  dismiss(link: Link): void {
    link.dismiss()
    const peer = this.#options.peers.get(link.key)
    if (peer !== undefined) this.#lost(peer, link)
  }

  /**
   * Uses the second link in place of the one that has ended. There is a second link if both sides
   * connected at once and neither link was given up yet.
   */
  #useSecondLink(peer: Peer): void {
    if (peer.link !== null || this.#options.isClosed()) return
    const other = this.#otherLink(peer)
    if (other === undefined) peer.redial?.down()
    else this.use(peer, other)
  }

  #otherLink(peer: Peer): Link | undefined {
    return [...this.all].find((link) => link.ready && link.key === peer.key)
  }
}

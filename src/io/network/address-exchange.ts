/**
 * Tells members each other's addresses. So two members that have both moved find each other through
 * a third one.
 */

import type { LastSeenAddresses } from "../wire/messages.ts"
import type { Link } from "./link.ts"
import type { Peer } from "./peer.ts"
import { LOOPBACK, type PeerAddresses } from "./peer-addresses.ts"

export class AddressExchange {
  readonly #peers: ReadonlyMap<string, Peer>
  readonly #peerAddresses: PeerAddresses
  readonly #machine: string | undefined

  /**
   * @param peers the members by their keys.
   * @param machine this member's `machineHash`.
   */
  constructor(
    peers: ReadonlyMap<string, Peer>,
    peerAddresses: PeerAddresses,
    machine: string | undefined,
  ) {
    this.#machine = machine
    this.#peers = peers
    this.#peerAddresses = peerAddresses
  }

  /** Call this when a link to a member is ready, unless that member was removed. */
  linked(peer: Peer, link: Link): void {
    const others = this.#connectedExcept(peer).map(({ key }) => key)
    this.#report(link, others)
    this.#learnAddresses(peer, link, link.addresses)
  }

  #learnAddresses(peer: Peer, link: Link, addresses: readonly string[]): void {
    const from = link.connection.remoteAddr.toString()
    if (!this.#peerAddresses.learnFromMember(peer.key, addresses, from)) return
    for (const other of this.#connectedExcept(peer))
      if (other.link !== null) this.#report(other.link, [peer.key])
  }

  #report(link: Link, keys: readonly string[]): void {
    // A connection through a relay or a tunnel also comes from a loopback address. If its machine
    // has no distinct name, the member may be told a loopback address and dial it without success.
    const isLocal =
      LOOPBACK.test(link.connection.remoteAddr.toString()) && link.program.machine === this.#machine
    link.reportAddresses(this.#peerAddresses.reportedAddresses(keys, isLocal))
  }

  /** Call this when a member reports its own addresses, or those of another member. */
  seen(from: Peer, link: Link, sighting: LastSeenAddresses): void {
    const about = this.#peers.get(sighting.key)
    if (about === from) this.#learnAddresses(from, link, sighting.addresses)
    else if (about !== undefined && this.#peerAddresses.learnFromOther(sighting))
      about.redial?.kick()
  }

  #connectedExcept(peer: Peer): readonly Peer[] {
    return [...this.#peers.values()].filter((one) => one !== peer && one.link !== null)
  }
}

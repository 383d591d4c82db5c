/**
 * Decides which members may connect to this one, and knows their addresses. A member may connect
 * even before its admission is committed, because two voters that restart must find each other
 * before they can commit anything.
 */

import type { Config, Entry, Index } from "../../core/raft/types.ts"
import type { SignedEntry } from "../../core/refresh/state/apply-signed.ts"
import { isStorageWitness, publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { findMemberWithSameKey, firstIdOf, wasRemoved } from "../../core/refresh/state/members.ts"
import type { ClusterState, MemberId, MemberInfo } from "../../core/refresh/types.ts"
import type { PeerAddress, Transport } from "../../core/ports/transport.ts"
import type { Contact } from "../../io/wire/admission.ts"
import type { KnownKeys } from "../state/roster-check.ts"

/** How many named members to keep: as many as may vote, and a few that are gone. */
const NAMED_MAX = 16

export class AddressBook {
  readonly #self: MemberId
  readonly #transport: Transport
  /**
   * Addresses that this machine was given, by key. A member that is admitted again under a new id
   * may still be at its old address.
   */
  readonly #contacts = new Map<string, Contact>()
  /**
   * Members whose admission is in the log but not applied yet, each with the author of the entry.
   */
  readonly #uncommitted = new Map<
    Index,
    { readonly member: MemberInfo; readonly by: MemberId | null }
  >()
  /**
   * The newest committed Raft configuration. Its members may always connect, because otherwise they
   * could never be removed from it.
   */
  #config: Config
  /**
   * Members that others named as the leader or as newly admitted, newest last. They count until
   * this member has caught up with the log.
   */
  #named: readonly PeerAddress[] = []
  /**
   * Old ids of members that are being admitted again. They have to stay connected to learn their
   * new id.
   */
  readonly #rejoining = new Set<MemberId>()
  readonly #rejected = new Set<MemberId>()
  #reviewed: readonly MemberInfo[] | null = null

  constructor(self: MemberId, transport: Transport, contacts: readonly Contact[], config: Config) {
    this.#self = self
    this.#config = config
    this.#transport = transport
    for (const contact of contacts) this.#contacts.set(publicKeyFromMemberId(contact.id), contact)
  }

  /** Lets the member connect under its old id until it comes back under the new one. */
  allowRejoin(id: MemberId): void {
    this.#rejoining.add(id)
    this.#rejected.delete(id)
  }

  /**
   * The member still uses an old id although its key has a newer one. It is turned away and told
   * so.
   *
   * @returns false if it has said that it lost its log, and waits for its new id.
   */
  reject(id: MemberId): boolean {
    if (this.#rejoining.has(id)) return false
    this.#rejected.add(id)
    this.#reviewed = null
    return true
  }

  /**
   * Returns the newer id of the member with this key, if it has one. The member itself may not know
   * it yet.
   */
  newerId(id: MemberId, state: ClusterState): MemberId | undefined {
    return wasRemoved(state, id) ? findMemberWithSameKey(state, id)?.id : undefined
  }

  /**
   * Names the leader to a member that asked for one. After a long absence that member may not know
   * the leader, and would reject its connection.
   */
  nameLeader(to: MemberId, leader: MemberId | null, state: ClusterState): void {
    const leaderAddress = this.peersOf(state).find(
      ({ id }) => id === leader && id !== to && id !== this.#self,
    )
    if (leaderAddress !== undefined) this.#transport.send(to, { type: "leads", ...leaderAddress })
  }

  /**
   * Another member named this peer. Only members that may lead are believed, since a dishonest one
   * could do the same harm as the leader anyway.
   */
  memberNamed({ id, addresses }: PeerAddress): void {
    const others = this.#named.filter((peer) => peer.id !== id)
    this.#named = [...others, { id, addresses }].slice(-NAMED_MAX)
    this.#reviewed = null
  }

  /** What the member that admitted this one said about another member. */
  contactOf(id: MemberId): Contact | null {
    return this.#contacts.get(publicKeyFromMemberId(id)) ?? null
  }

  /** The keys of all members that were named to this one when it was admitted. */
  contactKeys(): KnownKeys {
    const contacts = [...this.#contacts.values()]
    const keys = (members: readonly Contact[]): ReadonlySet<string> =>
      new Set(members.map(({ id }) => publicKeyFromMemberId(id)))
    const others = contacts.filter((contact) => !contact.isFull)
    return { full: keys(contacts.filter((one) => one.isFull)), others: keys(others), removed: [] }
  }

  isNamed(id: MemberId): boolean {
    return this.#named.some((peer) => peer.id === id)
  }

  /** This member has caught up, so the log names all members. */
  caughtUp(): void {
    if (this.#named.length === 0) return
    this.#named = []
    this.#reviewed = null
  }

  connected(id: MemberId): void {
    for (const oldId of this.#rejoining) {
      if (oldId === id || publicKeyFromMemberId(oldId) !== publicKeyFromMemberId(id)) continue
      this.#rejoining.delete(oldId)
      this.#reviewed = null
    }
  }

  /** This configuration is committed. */
  configCommitted(config: Config): void {
    this.#config = config
    this.#reviewed = null
  }

  /**
   * An entry was written. It replaces all entries from its index on. `read` is null for an entry
   * that cannot be read.
   */
  entryWritten({ index }: Entry, read: SignedEntry | null): void {
    const sizeBefore = this.#uncommitted.size
    for (const at of this.#uncommitted.keys()) if (at >= index) this.#uncommitted.delete(at)
    if (read?.entry.type === "admit") {
      const by = read.isSigned ? read.mark.by : null
      this.#uncommitted.set(index, { member: read.entry.member, by })
    }
    if (sizeBefore > 0 || this.#uncommitted.size > 0) this.#reviewed = null
  }

  /**
   * Tells the transport which members may connect. `state` includes all entries up to `applied`.
   */
  updateTransport(state: ClusterState, applied: Index): void {
    if (this.#reviewed === state.members) return
    this.#reviewed = state.members
    for (const at of this.#uncommitted.keys()) if (at <= applied) this.#uncommitted.delete(at)
    const peers = this.peersOf(state).filter(
      ({ id }) =>
        publicKeyFromMemberId(id) !== publicKeyFromMemberId(this.#self) && !isStorageWitness(id),
    )
    // An admission that isn't committed counts, because the quorum may depend on the relay.
    const self = findMemberWithSameKey({ members: this.allMembers(state) }, this.#self)
    this.#transport.setWitness?.(self?.capability === "witness")
    const peerIds = new Set(peers.map(({ id }) => id))
    this.#transport.approve(
      peers,
      [...new Set([...state.removed, ...this.#rejected])].filter((id) => !peerIds.has(id)),
    )
  }

  /** Returns true if this member was removed and the committed configuration no longer needs it. */
  isSelfRemoved(state: ClusterState): boolean {
    return wasRemoved(state, this.#self) && !this.#isStillHeard(this.#self)
  }

  #isStillHeard(id: MemberId): boolean {
    const { voters, learners } = this.#config
    return voters.includes(id) || learners.includes(id) || this.#rejoining.has(id)
  }

  /** Returns all members that the log names, whether or not their admission is committed. */
  allMembers({ members }: ClusterState): readonly MemberInfo[] {
    return [...members, ...[...this.#uncommitted.values()].map(({ member }) => member)]
  }

  /** Returns who has invited a device whose first admission is in the log, but not applied yet. */
  pendingInviterOf(id: MemberId): MemberId | undefined {
    const firstId = firstIdOf(publicKeyFromMemberId(id))
    return this.#uncommitted.values().find(({ member }) => member.id === firstId)?.by ?? undefined
  }

  /**
   * Returns true if the member may refresh, and so may hold the refresh token. Admissions that are
   * not committed count if a full member signed them, because a member that restarts without a
   * quorum cannot learn more. Compares keys, since a recovery of the quorum gives all members new
   * ids.
   */
  isFull(id: MemberId, { members }: ClusterState): boolean {
    const keys = new Set(members.filter(isFull).map((one) => publicKeyFromMemberId(one.id)))
    for (const { by, member } of this.#uncommitted.values()) {
      if (by !== null && keys.has(publicKeyFromMemberId(by)) && isFull(member))
        keys.add(publicKeyFromMemberId(member.id))
    }
    return keys.has(publicKeyFromMemberId(id))
  }

  /**
   * Returns all members that may connect. Removed and readmitted ones are included as long as the
   * configuration needs them.
   */
  peersOf(state: ClusterState): readonly PeerAddress[] {
    const { voters, learners } = this.#config
    const knownMembers = this.allMembers(state)
    // A new member that still reads old entries must not turn away the members that send it newer
    // ones.
    const namedIds = [...this.#contacts.values(), ...this.#named].map(({ id }) => id)
    const ids = new Set([
      ...voters,
      ...learners,
      ...namedIds,
      ...this.#rejoining,
      ...state.removed,
      ...knownMembers.map(({ id }) => id),
    ])
    return [...ids]
      .filter((id) => {
        if (!wasRemoved(state, id) || this.#isStillHeard(id)) return true
        return this.newerId(id, state) !== undefined && !this.#rejected.has(id)
      })
      .map((id) => {
        const inLog = findMemberWithSameKey({ members: knownMembers }, id)?.addresses ?? []
        const met = this.#named.filter((peer) => peer.id === id)
        const named = [this.#contacts.get(publicKeyFromMemberId(id)), ...met].flatMap(
          (one) => one?.addresses ?? [],
        )
        return { id, addresses: [...new Set([...named, ...inLog])] }
      })
  }
}

function isFull({ capability }: MemberInfo): boolean {
  return capability === "full"
}

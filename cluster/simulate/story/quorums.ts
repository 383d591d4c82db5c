/**
 * Tells from outside whether a member would have reached a quorum if it had tried. No consent
 * covers a reuse that such an attempt would have prevented. In case of doubt, the result is false.
 */

import { isDeepStrictEqual } from "node:util"

import { isQuorum } from "../../../src/core/raft/quorum.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { Watched } from "./watched.ts"
import { persistedOf, votersOf } from "./log-reader.ts"

/** The result of an attempt to reach a quorum holds for 30 s, on a clock that may be slow. */
export const CONFIRMED_MS = 30_100
/** Peers also have to reconnect and elect a leader, whereas each attempt calls the storage. */
const STEADY_MS = 45_000
/** With any other state, the storage responds but is of no use to the member. */
const USABLE = ["ok", "pending", "unreachable"]

export class Quorums {
  readonly #world: () => Watched
  readonly #startedAtMs = new Map<SimulatedMember, number>()

  constructor(world: () => Watched) {
    this.#world = world
  }

  started(member: SimulatedMember): void {
    this.#startedAtMs.set(member, this.#world().scheduler.nowMs)
  }

  /** @param forMs for how long nothing must have stood in the way. */
  isInReach(member: SimulatedMember, forMs?: number): boolean {
    const storage = this.storageInReach(member, forMs)
    const peers = this.#world().members.filter((one) => this.#areConnected(member, one, forMs))
    const others = storage === null ? peers : [storage, ...peers]
    if (!isHealthy(member)) return false
    const voters = votersOf(persistedOf(member))
    const agreeing = others.filter((one) => isDeepStrictEqual(votersOf(persistedOf(one)), voters))
    return isQuorum(voters, (id) => [member, ...agreeing].some((one) => one.id === id))
  }

  /** True if the member's process has been awake with a quorum in reach for this long. */
  hasHad(member: SimulatedMember, forMs: number): boolean {
    const { network, scheduler } = this.#world()
    const sinceMs = Math.max(
      this.#startedAtMs.get(member) ?? Infinity,
      network.awakeSinceMs(member.id),
    )
    return scheduler.nowMs - sinceMs > forMs && this.isInReach(member, forMs)
  }

  /** Returns the storage witness, if the member may read it and none of its recent calls has failed. */
  storageInReach(member: SimulatedMember, forMs: number = CONFIRMED_MS): SimulatedMember | null {
    const { replicas, scheduler, storage } = this.#world()
    const image = storage?.object?.image
    if (image === undefined || !image.readers.some(({ id }) => id === member.id)) return null
    if (storage?.hasServed(member, scheduler.nowMs - forMs) !== true) return null
    // The status is silent about a witness that was removed, and still has its vote.
    const state = member.coordinator?.status().storageWitness
    if (state === undefined ? storage.hasRejected(member) : !USABLE.includes(state)) return null
    return replicas.find(({ id }) => id === image.witness) ?? null
  }

  #areConnected(
    member: SimulatedMember,
    peer: SimulatedMember,
    forMs: number = STEADY_MS,
  ): boolean {
    const { network, scheduler } = this.#world()
    const isSteady = (from: SimulatedMember, to: SimulatedMember): boolean => {
      const untilMs = scheduler.nowMs - forMs
      if ((this.#startedAtMs.get(to) ?? Infinity) > untilMs) return false
      return (network.reachableSinceMs(from.id, to.id) ?? Infinity) <= untilMs
    }
    return peer !== member && isSteady(member, peer) && isSteady(peer, member) && isHealthy(peer)
  }
}

function isHealthy({ broken, coordinator }: SimulatedMember): boolean {
  if (broken || coordinator === null) return false
  const { cause, outdated } = coordinator.status()
  return cause !== "restored" && cause !== "removed" && outdated === undefined
}

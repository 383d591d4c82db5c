/** Invariant 13: when a cluster hardens itself. */

import type { AppEntry } from "../../../src/core/raft/types.ts"
import { isStorageWitness } from "../../../src/core/refresh/state/member-id.ts"
import type { LogEntry } from "../../../src/core/refresh/types.ts"
import { decodeSigned } from "../../../src/io/wire/signed.ts"
import { TODAY } from "../world/member-release.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import type { Checking } from "./checking.ts"
import { nameOf } from "./invariants.ts"

/** A cluster without faults has hardened itself after this time, in ms. */
const HARDENED_MS = 5_000

export class HardeningChecker {
  readonly #checking: Checking

  constructor(checking: Checking) {
    this.#checking = checking
  }

  wrote(member: SimulatedMember, entry: AppEntry, read: LogEntry): void {
    const { complain, log, world } = this.#checking
    const { programs } = world()
    // Released programs admit at level 1.
    if (read.type !== "admit" || programs.some((one) => one !== TODAY)) return
    if (isStorageWitness(read.member.id) || log.namesOthers(member)) return
    const { by, level } = decodeSigned(entry.data).mark
    if (by === member.id && level === undefined)
      complain(`${nameOf(member)} was alone, and admits a device without hardening`, 13)
  }
}

/**
 * Returns a complaint if the cluster doesn't harden itself, although all of its devices run and are
 * connected.
 */
export async function awaitHardening(
  world: World,
  devices: readonly SimulatedMember[],
): Promise<string | null> {
  const isLate = ({ coordinator, program }: SimulatedMember): boolean => {
    const status = coordinator?.status()
    if (status === undefined || status.hardened === true || program !== TODAY) return false
    const members = status.members.filter(({ id }) => !isStorageWitness(id))
    const isFull = members.some(({ capability, self }) => self && capability === "full")
    return isFull && members.length > 1 && members.every(({ connected }) => connected)
  }
  if (devices.some(isLate)) await world.runUntil(world.scheduler.nowMs + HARDENED_MS)
  const late = devices.find(isLate)
  return late === undefined ? null : `${nameOf(late)} has met every member, but doesn't harden`
}

/** Returns the highest level of the log on any disk. */
export function levelOf({ members }: World): number {
  return Math.max(...members.map(({ disk }) => disk.content.level))
}

/**
 * The membership of a simulated cluster. Devices are invited, leave, are removed and come back as
 * new ones, while everything else fails. Decides what users may ask for, so that there is always a
 * member that can refresh.
 */

import { seedOf, type Random, seededRandom } from "../../../src/core/base/random.ts"
import type { Capability } from "../../../src/core/refresh/types.ts"
import { pick } from "../world/pick.ts"
import { nameOf } from "./invariants.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"

export interface SimulatedMembersOptions {
  readonly world: World
  readonly random: Random
  readonly note: (line: string) => void
  /** Carries out a command of the user, and notes why it failed. */
  readonly ask: (what: string, act: () => Promise<void>) => void
}

/** What new devices may do. Most are ordinary devices. A few may only use tokens or only vote. */
const CAPABILITIES: readonly Capability[] = ["full", "full", "full", "owner-only", "witness"]
/** The most profiles in one story, including those that have left. */
const PROFILES_MAX = 9
/** At least this many members that may refresh always stay. */
const FULL_MIN = 2
/** The share of stories in which every member may leave, even the first one. */
const REPLACED_SHARE = 0.5
/**
 * A device that wasn't admitted after this time tries again, perhaps with an invitation from
 * another member.
 */
const PATIENCE_MS = 60_000

interface Invited {
  readonly capability: Capability
  askedAtMs: number
  /**
   * The number of the newest invitation. Answers to earlier ones are ignored, because each ticket
   * works only once.
   */
  invitation: number
}

export class SimulatedMembers {
  readonly #options: SimulatedMembersOptions
  readonly #invited = new Map<SimulatedMember, Invited>()
  /**
   * Members that left or were removed, or were asked to go. It doesn't matter whether that
   * succeeded.
   */
  readonly #gone = new Set<SimulatedMember>()
  /**
   * True if all members that an absent one knows may leave before it comes back. Released programs
   * wouldn't find the others then.
   */
  readonly #mayAllGo: boolean

  constructor(options: SimulatedMembersOptions) {
    this.#options = options
    const { members } = options.world
    const random = seededRandom(seedOf(members[0]?.id ?? ""))
    this.#mayAllGo = random() < REPLACED_SHARE
  }

  /** True if the device is a member and wasn't asked to go. */
  counts(member: SimulatedMember): boolean {
    return member.enrolled && !this.#gone.has(member)
  }

  /** True if the member gets tokens. All members except witnesses do. */
  uses(member: SimulatedMember): boolean {
    return this.#capabilityOf(member) !== "witness"
  }

  /** True if the member may refresh. */
  isFull(member: SimulatedMember): boolean {
    return this.#capabilityOf(member) === "full"
  }

  /** Returns false if `by` can't invite, or if there are enough members. */
  invite(by: SimulatedMember): boolean {
    const { world, note, ask } = this.#options
    const { coordinator } = by
    const newcomer = this.#newcomer()
    if (coordinator === null || newcomer === null || !this.counts(by)) return false
    const invited = this.#invitedOf(newcomer)
    const invitation = (invited.invitation += 1)
    invited.askedAtMs = world.scheduler.nowMs
    note(`${nameOf(by)} invites ${nameOf(newcomer)}, ${invited.capability}`)
    ask("invitation", async () => {
      const { capability } = invited
      // `joining.newcomer` has no hybrid key. Such a member publishes it later.
      const hybridKey = invitation % 2 === newcomer.at % 2 ? await newcomer.hybridKey() : undefined
      const admission = await coordinator.admit({
        ...newcomer.newcomer,
        hybridKey,
        capability,
      })
      if (invited.invitation !== invitation || newcomer.enrolled) return
      newcomer.enter(admission)
      newcomer.start()
      note(`${nameOf(newcomer)} has joined`)
    })
    return true
  }

  leave(member: SimulatedMember): boolean {
    const { coordinator } = member
    if (coordinator === null || !this.#canSpare(member)) return false
    this.#options.note(`${nameOf(member)} leaves`)
    this.#gone.add(member)
    this.#options.ask("leaving", () => coordinator.leave())
    return true
  }

  /** `member` removes `other` without knowing what `other` is doing at the moment. */
  remove(member: SimulatedMember, other: SimulatedMember, holderIsGone: boolean): boolean {
    const { coordinator } = member
    if (coordinator === null || member === other || !this.#canSpare(other)) return false
    this.#options.note(
      `a person removes ${nameOf(other)} at ${nameOf(member)}, gone: ${holderIsGone}`,
    )
    this.#gone.add(other)
    this.#options.ask("removal", () => coordinator.remove(other.id, holderIsGone))
    return true
  }

  #canSpare(member: SimulatedMember): boolean {
    const others = this.#options.world.members.filter(
      (one) => one !== member && this.counts(one) && this.isFull(one),
    )
    const mayGo = this.#mayAllGo || member.at > 0
    return mayGo && this.counts(member) && others.length >= FULL_MIN
  }

  #capabilityOf(member: SimulatedMember): Capability {
    return this.#invited.get(member)?.capability ?? "full"
  }

  /**
   * Returns the next device to invite. A device that still waits comes first. Null if no device
   * should come now.
   */
  #newcomer(): SimulatedMember | null {
    const { scheduler, members } = this.#options.world
    const waiting = members.find((member) => !member.enrolled)
    if (waiting === undefined)
      return members.length < PROFILES_MAX ? this.#options.world.arrive() : null
    const askedAtMs = this.#invited.get(waiting)?.askedAtMs ?? 0
    return scheduler.nowMs - askedAtMs < PATIENCE_MS ? null : waiting
  }

  #invitedOf(member: SimulatedMember): Invited {
    const known = this.#invited.get(member)
    if (known !== undefined) return known
    const capability = pick(this.#options.random, CAPABILITIES)
    const invited = { capability, askedAtMs: 0, invitation: 0 }
    this.#invited.set(member, invited)
    return invited
  }
}

/**
 * Restores a member's disk from an earlier image, as from a backup. Raft can't survive a member
 * that forgets its promises. So a disk is only restored when none of the member's promises matters
 * any more: the other members are in its term, follow one leader, and have everything that the
 * member acknowledged.
 */

import { between, type Random } from "../../../src/core/base/random.ts"
import { lastIndexOf } from "../../../src/core/raft/durability.ts"
import { termOf } from "../world/persisted.ts"
import type { MemberId } from "../../../src/core/refresh/types.ts"
import type { DiskImage } from "../world/disk.ts"
import { persistedOf, quorumPasses, votersOf } from "./log-reader.ts"
import { pick } from "../world/pick.ts"
import { LATE_MS } from "../world/request.ts"
import { nameOf } from "./invariants.ts"
import type { StoryContext } from "./people.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"

const done = new WeakSet<World>()
/**
 * The time between taking the image and restoring it. Then the story waits for a moment at which
 * restoring it is allowed.
 */
const AGE_MS: readonly [number, number] = [1_000, 90_000]
const LOOK_MS = 500
const LOOKS_MAX = 60
const BACK_MS = 1_000
/** An image is taken in this share of the pauses between two acts. */
const IMAGE_SHARE = 0.05
/**
 * How often all members are asked for a new token after an image was restored, once a second. That
 * goes on for longer than a member waits before it sends a token again.
 */
const USES = 200

/**
 * Restores at most one member in a story.
 *
 * @param when `settled`: only while the member has no open turn. `in-turn`: whenever Raft allows
 *   it.
 */
export function rollBack(story: StoryContext, when: "settled" | "in-turn"): boolean {
  const member = story.member()
  if (done.has(story.world) || member.carrying || story.world.members.length < 3) return false
  // A backup doesn't contain what the member is doing right now, so take the image when it does
  // nothing.
  if (member.coordinator === null || member.coordinator.status().holder === member.id) return false
  // If the member was the only voter, it could lead at once after this. Then the user has to act:
  // see `LoneBackup`.
  if (votersOf(persistedOf(member)).length === 1) return false
  done.add(story.world)
  const image = member.disk.image()
  story.note(`an image of ${nameOf(member)} is taken`)
  const attempt = (looks: number): void => {
    const settled = when === "in-turn" || isSettled(story.world, member)
    if (!settled || !isFair(story, member) || isNoted(image, member)) {
      if (looks < LOOKS_MAX) story.later(LOOK_MS, () => attempt(looks + 1))
      return
    }
    story.note(`the disk of ${nameOf(member)} goes back to its image`)
    member.restore(image)
    story.forget(member)
    story.later(BACK_MS, () => member.start())
  }
  story.later(between(story.random, ...AGE_MS), () => attempt(0))
  return true
}

/**
 * True if the image has an intent to ask for a turn, and the turn was opened after the image was
 * taken. The restored disk then says that nothing was sent in that turn, although a request may
 * have been sent. Only a member that knows that it was restored can handle this (in the model:
 * "image between intent and claim").
 */
function isNoted({ intents }: DiskImage, member: SimulatedMember): boolean {
  const noted = new Set([...intents.values()].flat())
  return persistedOf(member).entries.some((entry) => entry.type === "app" && noted.has(entry.id))
}

/** True if no turn is open, so that the member forgets no request of an open turn. */
function isSettled(world: World, member: SimulatedMember): boolean {
  const holders = world.members.map(({ coordinator }) => coordinator?.status().holder)
  return !member.carrying && !holders.includes(member.id)
}

function isFair({ people, world }: StoryContext, member: SimulatedMember): boolean {
  const { circle } = people
  const own = persistedOf(member)
  const last = lastIndexOf(own)
  const { term } = own.hard
  // Members that weren't admitted yet or were removed don't count.
  const others = world.members.filter(
    (one) => one !== member && one.enrolled && one.coordinator?.status().cause !== "removed",
  )
  const leaders = new Set(others.map(({ coordinator }) => coordinator?.status().leader))
  if (leaders.size !== 1 || leaders.has(null) || leaders.has(undefined)) return false
  // If this member is the only voter or the only full member, no other member can readmit it. Then
  // the user has to act.
  if (!others.some((one) => circle.counts(one) && circle.isFull(one))) return false
  const [someone] = others
  if (someone === undefined || !quorumPasses(world.members, someone, (one) => one !== member))
    return false
  // If the leader is restored, the other members elect the next one among themselves.
  return others.every((one) => {
    const disk = persistedOf(one)
    const has = disk.snapshot.index >= last || termOf(disk, last) === termOf(own, last)
    // A member that hasn't voted in a term yet could elect a second leader, together with the
    // restored one, which forgot its vote.
    const hasVoted =
      disk.hard.term > term || (disk.hard.term === term && disk.hard.votedFor !== null)
    return has && hasVoted
  })
}

/**
 * Takes an image of a member that is the only voter, and restores it after the story. The member
 * may have used refresh tokens since then, and that must not end the login. The random numbers come
 * from a stream of their own, so the story stays the same.
 */
export class LoneBackup {
  readonly #world: World
  readonly #random: Random
  #taken: {
    readonly of: SimulatedMember
    readonly id: MemberId
    readonly image: DiskImage
    /** The other members that know what the restored one has forgotten. */
    readonly others: readonly MemberId[]
  } | null = null

  constructor(world: World, random: Random) {
    this.#world = world
    this.#random = random
  }

  /** Called between two acts. */
  mayTake(): void {
    if (this.#random() > IMAGE_SHARE) return
    const of = pick(this.#random, this.#world.members)
    const { coordinator, id } = of
    if (coordinator === null || of.carrying) return
    const voters = votersOf(persistedOf(of))
    if (voters.length !== 1 || voters[0] !== id) return
    const others = coordinator
      .status()
      .members.filter((one) => one.id !== id && one.capability === "full")
      .map((one) => one.id)
    this.#taken = { of, id, image: of.disk.image(), others }
  }

  /** @returns what was wrong. Null if nothing was, or if there is no such image. */
  async putBack(note: (line: string) => void): Promise<string | null> {
    const { network, members, programs, scheduler, server } = this.#world
    const { id, image, of, others } = this.#taken ?? {}
    // Released programs may send the old token again, so nothing is checked with them.
    if (of === undefined || image === undefined || of.id !== id || programs.length > 1) return null
    // The restored member only trusts devices that it knew, and a removed device knows nothing new.
    const isTold = members.some(
      ({ coordinator, id: other }) =>
        others?.includes(other) === true &&
        coordinator !== null &&
        coordinator.status().cause !== "removed",
    )
    const isNoticed = this.#random() < 0.5
    // Its files lie in another place then. That is all that shows it if its notes came back, too.
    const isMoved = !isNoticed && (!isTold || this.#random() < 0.5)
    const how = isNoticed ? "" : isMoved ? " with its notes" : " unnoticed"
    // A delayed request of the story may still end an earlier login, which isn't the backup's fault.
    await this.#world.runUntil(scheduler.nowMs + LATE_MS)
    note(`the disk of ${nameOf(of)}, which decided alone, goes back${how}`)
    const { revoked } = server.counts
    of.restore(image, isNoticed, isMoved)
    network.heal()
    await this.#world.runUntil(scheduler.nowMs + BACK_MS)
    of.start()
    for (let uses = 0; uses < USES; uses += 1) {
      for (const { coordinator } of members) {
        const token = coordinator?.token()
        if (token != null)
          coordinator?.demand({ epoch: token.epoch, generation: token.generation, force: true })
      }
      await this.#world.runUntil(scheduler.nowMs + BACK_MS)
    }
    return server.counts.revoked === revoked ? null : `${nameOf(of)} was put back and ended a login`
  }
}

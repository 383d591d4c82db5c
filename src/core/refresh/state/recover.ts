/**
 * Makes the state for `quorate recover`, with which a cluster continues from one member's disk
 * after it has lost its quorum permanently. The other members may have made decisions without that
 * member, so this file assumes that they did.
 *
 * All members get new IDs. So a member of the old cluster that comes back can't vote in the new
 * one, and a member of the new cluster can't vote in the old one. The two logs can never mix by
 * accident. A member of the old cluster has to be admitted again.
 */

import { randomIntBelow, type Random } from "../../base/random.ts"
import type { ClusterState, EntryOf, MemberId } from "../types.ts"
import { publicKeyFromMemberId, RANDOM_SPAN } from "./member-id.ts"
import { inDoubtWithUnknownHistory } from "./members.ts"
import { allowsTakeover } from "../../oauth/policy.ts"

/**
 * Returns the number of the next recovery, which has at most 15 digits. If two recovered clusters
 * meet, the one with the higher number stays.
 */
export function nextRecovery(before: number, random: Random): number {
  return (Math.floor(before / RANDOM_SPAN) + 1) * RANDOM_SPAN + randomIntBelow(random, RANDOM_SPAN)
}

/** Returns true if the user chose a new login at a recovery and hasn't logged in yet. */
export function awaitsLogin({ lock }: Pick<ClusterState, "lock">): boolean {
  return lock?.awaitsLogin === true
}

/** Returns a member's ID in the recovered cluster. */
export function idAfterRecovery(id: MemberId, incarnation: number): MemberId {
  return `${publicKeyFromMemberId(id)}.${incarnation}`
}

export interface RecoveringMember {
  /** The member's ID before the recovery. */
  readonly self: MemberId
  readonly incarnation: number
  /**
   * The token keys, encrypted for this member with its new ID. The other members get the keys when
   * they come back.
   */
  readonly wraps: EntryOf<"admit">["wraps"]
  /**
   * True if the member's disk was restored from a backup. Then it is unknown what this member did
   * after the backup, and also what the other members did.
   */
  readonly isRestored: boolean
  /**
   * True if the user will log in next. Until then no member may send the present refresh token,
   * because a lost member still has it.
   */
  readonly awaitsLogin?: boolean | undefined
  /** True if this member takes a second use for harmful, although the log's policy doesn't. */
  readonly isStricterThanLog?: boolean | undefined
  readonly atMs: number
}

/** Returns the state of the recovered cluster. It keeps the login and its tokens. */
export function recovered(state: ClusterState, survivor: RecoveringMember): ClusterState {
  const { atMs, incarnation, isRestored, self, wraps } = survivor
  const { epoch, members, pair, provider, refused, spenders, lock } = state
  const named = (id: MemberId): MemberId => idAfterRecovery(id, incarnation)
  // The other members may have used the refresh token. Unless a second use is harmless, they are
  // suspects, so a rejection doesn't prove that the login is no longer valid.
  const isHarmless = allowsTakeover(provider)
  const others = members.filter(({ capability, id }) => capability === "full" && id !== self)
  const suspects = isHarmless ? [] : others.map(({ id }) => id)
  const isKnown = lock?.holder === self && !isRestored
  // A restored member may have used the refresh token itself.
  const mayBeUsed = isRestored || others.length > 0
  const isRisky = !isHarmless || survivor.isStricterThanLog === true
  const isHeld = survivor.awaitsLogin === true && isRisky
  const unknown = inDoubtWithUnknownHistory("left_behind", atMs)
  const doubt = { ...unknown, ...lock?.doubt, sends: unknown.sends }
  return {
    ...state,
    incarnation,
    resumedFrom: { epoch, generation: pair?.generation ?? 0 },
    members: members.map((member) => ({ ...member, id: named(member.id) })),
    keys: wraps
      .toSorted((a, b) => a.key - b.key)
      .map(({ access, key, refresh }) => ({
        number: key,
        wraps: [{ member: named(self), access, refresh }],
      })),
    lock:
      isHeld && pair !== null && mayBeUsed
        ? {
            number: incarnation,
            epoch,
            generation: pair.generation,
            // Another member's lock would end with its removal.
            holder: named(self),
            proposal: String(incarnation),
            awaitsLogin: true,
            replaces: null,
            doubt: unknown,
            // The journal may have a response under this member's own lock.
            ...(lock?.holder === self && { number: lock.number, proposal: lock.proposal, doubt }),
          }
        : lock && { ...lock, holder: named(lock.holder), doubt: isKnown ? lock.doubt : doubt },
    spenders: [...new Set([...spenders, ...suspects])].map(named),
    refused: refused && { ...refused, suspects: refused.suspects.map(named) },
  }
}

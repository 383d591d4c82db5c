/** Decides which devices of a mixed cluster the user has to update, as Compatibility says. */

import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import { lacksWeightedVotes } from "../../../src/core/refresh/votes.ts"
import { hasWeightedVotes } from "../../../src/member/storage-witness/object.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import type { StoryContext } from "./people.ts"

/**
 * True if the member's program can't read the log of the others, or a login that a newer release
 * made at an idempotent server.
 */
export function needsUpdate(
  { coordinator, program }: SimulatedMember,
  { people, world }: StoryContext,
  policy: ReplayPolicy,
): boolean {
  if (program === null) return false
  if (Math.max(program.level, 1) < levelOf(world)) return true
  const locksOut = (one: SimulatedMember): boolean =>
    people.circle.counts(one) && hasWeightedLog(one)
  if (lacksWeightedVotes(program.version) && world.members.some(locksOut)) return true
  const lacksSecret = program.version === "0.2.0" && policy.type === "idempotent"
  // It can't prepare a request, and stops if it finds a response in the journal.
  const { cause } = coordinator?.status() ?? {}
  return lacksSecret && (cause === "prepare_failed" || cause === "store_failed")
}

function hasWeightedLog({ disk }: SimulatedMember): boolean {
  const { persisted } = disk.content
  return persisted !== null && hasWeightedVotes(persisted)
}

export function levelOf({ members }: World): number {
  return Math.max(...members.map(({ disk }) => disk.content.level))
}

/**
 * Old members tell machines apart by their names alone, and report no boot time. If this member did
 * more while one of them may lead, the two would undo each other's choice of voters.
 *
 * Last release that needs this: 0.4.0.
 */

import type { MemberPresence } from "../../core/refresh/planner/voters.ts"
import type { MemberId } from "../../core/refresh/types.ts"

/**
 * Drops all boot times if a peer has reported none.
 *
 * @param hasGreeted true for a peer whose hello is known.
 */
export function comparableByAll(
  presences: readonly MemberPresence[],
  hasGreeted: (id: MemberId) => boolean,
): readonly MemberPresence[] {
  const isOld = ({ bootMinute, id }: MemberPresence): boolean =>
    bootMinute === undefined && hasGreeted(id)
  if (!presences.some(isOld)) return presences
  return presences.map((presence) => ({ ...presence, bootMinute: undefined }))
}

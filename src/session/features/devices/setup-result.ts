/** What `completed()` says about a device that has joined. */

import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import { hasVotingStorage, statusOfNewcomer, whenAlone } from "../../../core/status/alone.ts"
import { adviceOf } from "../../../core/status/describe.ts"
import { describeRemoval } from "../../../core/status/describe-actions.ts"
import { fill } from "../../../core/status/fill.ts"
import { type OwnTexts, stageTexts } from "../../../core/status/texts.ts"
import type { ServedInvitation } from "../../contracts/device-types.ts"
import type {
  ClusterStatus,
  InvitationEnd,
  Joiner,
  MemberStatus,
  Session,
} from "../../contracts/types.ts"
import { waitUntil } from "../status/wait-for-status.ts"

interface SetupFacts {
  /** False if the device may have been ended before it saved its admission. */
  readonly hasStarted: boolean
  /** True if its ticket named the storage, and it has connected directly instead. */
  readonly hasSkippedStorage: boolean
  readonly refreshesWithoutQuorum: boolean
}

/**
 * A device that has come through the storage writes to it, unless it gets its log over a connection.
 *
 * @returns false if it does neither, or the signal aborts.
 */
export async function waitUntilStarted(
  inviter: Pick<Session, "status">,
  { hasWritten }: Pick<ServedInvitation, "hasWritten">,
  joiner: Joiner,
  signal: AbortSignal,
): Promise<boolean> {
  const hasConnected = (status: ClusterStatus): boolean => {
    const member = memberOf(status, joiner)
    return member !== undefined && member.neverMet !== true
  }
  if (signal.aborted) return false
  if (hasConnected(inviter.status())) return true
  if (joiner.throughStorage !== true) return false
  const decided = new AbortController()
  const over = AbortSignal.any([signal, decided.signal])
  const connecting = waitUntil(inviter, over, Infinity, hasConnected).catch(() => false)
  return Promise.race([hasWritten(over), connecting]).finally(() => decided.abort())
}

/** @param status the inviter's. */
export function setupResult(
  status: ClusterStatus,
  joiner: Joiner,
  { hasSkippedStorage, hasStarted, refreshesWithoutQuorum }: SetupFacts,
  texts?: OwnTexts,
): InvitationEnd {
  const member = memberOf(status, joiner)
  if (member === undefined) return { type: "joined", joiner, worksAlone: false }
  if (!hasStarted) {
    const text = fill(stageTexts("en", texts).unfinishedJoin, { device: member.name })
    return { type: "joined", joiner, worksAlone: false, advice: { code: "finish-setup", text } }
  }
  const there = statusOfNewcomer(status, member.id)
  const { getsTokens, precautions } = whenAlone(there, {
    lacksFallback: !refreshesWithoutQuorum,
    refreshesWithoutQuorum,
  })
  const [first] = precautions
  // It probably lacks the URL or the access, which only its own status shows.
  const isInDoubt = hasSkippedStorage && hasVotingStorage(there) && !refreshesWithoutQuorum
  const result = { type: "joined", joiner, worksAlone: getsTokens && !isInDoubt } as const
  if (first === undefined) {
    const text = fill(stageTexts("en", texts).skippedStorage, { device: member.name })
    return isInDoubt ? { ...result, advice: { code: "fix-storage", text } } : result
  }
  // A vote and a standby login are for the new device, so the inviter can only remove.
  const { actions: _, ...advice } = adviceOf(there, first, stageTexts("en", texts))
  if (first.type !== "remove-replaced") return { ...result, advice }
  const removal = describeRemoval(first.ids, status, stageTexts("en", texts))
  return { ...result, advice: { ...advice, actions: [{ ...removal, unprompted: true }] } }
}

function memberOf({ members }: ClusterStatus, { did }: Joiner): MemberStatus | undefined {
  return members.find(({ id }) => `did:key:${publicKeyFromMemberId(id)}` === did)
}

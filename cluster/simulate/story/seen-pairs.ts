/** What the checkers remember of a token pair. */

import type { MemberId, TokenVersion } from "../../../src/core/refresh/types.ts"
import type { Sending, SimulatedMember } from "../world/watch.ts"

/** A pair in a member's journal. */
export interface Recorded extends TokenVersion {
  readonly refreshToken: string
  /** The request that brought it. */
  readonly request: Sending
  readonly atMs: number
  /** True if its login has ended long after its member could have committed it. */
  isOverdue: boolean
}

/** The pair that a member's callers have got last. */
export interface Served extends TokenVersion {
  /** The ID that the member had. */
  readonly id: MemberId
  /** Names the pair. A refresh token doesn't, because a server may keep it for several pairs. */
  readonly accessToken: string
  readonly sinceMs: number
  readonly isCommitted: boolean
  /** True if the member had a leader, so that the pair came from the log and not from a peer. */
  readonly hadLeader: boolean
  readonly program: SimulatedMember["program"]
  /**
   * True if the member fetched it with a pair that it had to keep, so that its journal leads there.
   */
  readonly isFetched: boolean
}

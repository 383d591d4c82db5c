/** Gives the refresh planner the token lifetimes that only the decrypted state knows. */

import { expiresAtMs } from "../../core/refresh/status/status.ts"
import type { TokenPair } from "../../core/refresh/types.ts"
import { RefreshPlanner } from "../../core/refresh/planner/planner.ts"
import type { PlannerOptions } from "../../core/refresh/planner/types.ts"
import { refreshableFromMs } from "../state/refresh-window.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { MemberOptions } from "../types.ts"

/**
 * Returns when the most recent access token expires, by the server's time. If it is for another
 * target, the login's first token may have expired earlier.
 */
export function newestTokenEndsMs(
  stateMachine: Pick<StateMachine, "accessBox">,
  pair: TokenPair,
): number {
  const { others = [] } = stateMachine.accessBox(pair) ?? {}
  const newest = others.find(({ since }) => since === pair.generation)
  return newest === undefined ? expiresAtMs(pair) : newest.issuedAtMs + newest.lifetimeMs
}

/**
 * Makes the refresh planner of a member. It knows the earliest time at which the server refreshes.
 */
export function createRefreshPlanner(
  parts: PlannerOptions & Pick<MemberOptions, "clock" | "random">,
  stateMachine: StateMachine,
): RefreshPlanner {
  const { clock, random } = parts
  const options = {
    ...parts,
    refreshableFromMs: (pair: TokenPair) => refreshableFromMs(stateMachine, pair),
  }
  return new RefreshPlanner(options, stateMachine.state, random, clock.nowMs())
}

/** A refresh planner for tests, with its own cluster state and a clock that the test sets. */

import { seededRandom } from "../../../../src/core/base/random.ts"
import { RefreshPlanner } from "../../../../src/core/refresh/planner/planner.ts"
import {
  type RefreshPolicy,
  refreshPolicyOf,
} from "../../../../src/core/refresh/planner/refresh-policy.ts"
import { queueRankOf } from "../../../../src/core/refresh/planner/schedule.ts"
import type {
  PlannerEffect,
  PlannerInput,
  PlannerOptions,
} from "../../../../src/core/refresh/planner/types.ts"
import { apply } from "../../../../src/core/refresh/state/apply.ts"
import type {
  ClusterState,
  LogEntry,
  MemberId,
  PeerMessage,
  ResultEntry,
} from "../../../../src/core/refresh/types.ts"
import { keySet, LOGIN, member, MEMBERS, pair, provider, result, state } from "../fixtures.ts"

/**
 * The wall clock's time when the monotonic clock shows 0. The token pairs of the fixtures were
 * issued then.
 */
export const WALL = 1_000_000

export const KEYS: LogEntry = { type: "keys", keys: keySet(1) }
export const LOGGED_IN: ClusterState = state(KEYS, LOGIN)
export const OWNER_ONLY: ClusterState = {
  ...LOGGED_IN,
  members: [...MEMBERS, member("d", "owner-only")],
}

export class Bench {
  readonly planner: RefreshPlanner
  now = 0
  #state: ClusterState
  #index = 10

  constructor(
    self: MemberId,
    initial: ClusterState,
    leader: MemberId | null = "a",
    options: Partial<PlannerOptions & RefreshPolicy> = {},
  ) {
    this.#state = initial
    this.planner = new RefreshPlanner(
      {
        self,
        refreshPolicy: refreshPolicyOf({ idleLimitMs: 0, ...options }),
        earlyResend: () => "always",
        elsewhereUntil: () => -Infinity,
        planned: (logState) => logState,
        queueRank: (heard, members) => queueRankOf(self, heard, members),
        ...options,
      },
      initial,
      seededRandom(7),
      0,
    )
    if (leader !== null) this.step({ type: "leader", leader })
  }

  step(input: PlannerInput): readonly PlannerEffect[] {
    return this.planner.step(input, { now: this.now, wall: WALL + this.now })
  }

  /** Applies the entry as if the log had committed it. */
  commit(entry: LogEntry, ours = false): readonly PlannerEffect[] {
    this.#index += 1
    const folded = apply(this.#state, entry, { index: this.#index, signed: true })
    this.#state = folded.state
    return this.step({ type: "applied", entry, ours, ...folded })
  }

  get open(): number {
    return this.#state.lock?.number ?? 0
  }

  demand(force = false): readonly PlannerEffect[] {
    const generation = this.#state.pair?.generation ?? 0
    return this.step({ type: "demand", epoch: 1, generation, force })
  }
}

export const typesOf = (effects: readonly PlannerEffect[]): readonly string[] =>
  effects.map(({ type }) => type)

export const MULTI: ClusterState = state(KEYS, provider({ type: "multi-use" }), LOGIN)
export const STRICT: ClusterState = state(KEYS, provider({ type: "strict" }), LOGIN)
export const ASK_MESSAGE: PeerMessage = { type: "ask", epoch: 1, generation: 1 }
/** The effects with which a member without a leader asks its peers for a newer pair. */
export const ASKS_PEERS: readonly PlannerEffect[] = ["a", "c"].map((to) => ({
  type: "send",
  to,
  message: ASK_MESSAGE,
}))
/** The result with which member `b` reports a new pair. */
export const resultOfB = (generation: number): ResultEntry =>
  result(generation, { by: "b" }) as ResultEntry
export const spendEffect = (generation: number, consent = false): PlannerEffect => ({
  type: "spend-offline",
  pair: generation === 1 ? pair(1) : resultOfB(generation).pair,
  consent,
})
/** Tells the planner how a refresh ended that `b` made without a quorum. */
export const offlineEnded = (
  generation: number,
  result: ResultEntry | null = null,
): PlannerInput => ({
  type: "offline-ended",
  lineage: `1.${generation}`,
  end: result === null ? { type: "in-doubt", cause: "TIMEOUT" } : null,
  result,
})
/** Member `b`, which has had no leader for so long that it counts as alone. */
export const memberAlone = (
  of: ClusterState = MULTI,
  options: Partial<PlannerOptions & RefreshPolicy> = {},
): Bench => {
  const bench = new Bench("b", of, null, options)
  bench.now = 4_000
  return bench
}
export const withoutType = (
  effects: readonly PlannerEffect[],
  type: string,
): readonly PlannerEffect[] => effects.filter((effect) => effect.type !== type)

/** Collects what one step of the planner asks for: effects, timers and a leader. */

import type { Random } from "../../base/random.ts"
import type { ClusterState, ClockReadings, LogEntry, MemberId, PeerMessage } from "../types.ts"
import type { PlannerEffect } from "./types.ts"
import { PendingProposals } from "./pending-proposals.ts"

/** The planner's view of the cluster at one moment. */
export interface PlannerView {
  readonly state: ClusterState
  readonly leader: MemberId | null
  /** True if this member has applied everything that was committed before it last woke up. */
  readonly isCaughtUp: boolean
  readonly at: ClockReadings
}

export class StepOutput {
  /** Lasts from step to step, so that an entry isn't proposed again while it is on its way. */
  readonly proposals: PendingProposals
  effects: PlannerEffect[] = []
  /** On the monotonic clock. Infinity if no timer is needed. */
  wakeAtMs: number = Infinity
  /** The same for work that no caller waits for. */
  laterMs: number = Infinity
  needsLeader = false

  constructor(random: Random) {
    this.proposals = new PendingProposals(random)
  }

  add(effect: PlannerEffect): void {
    this.effects.push(effect)
  }

  send(to: MemberId, message: PeerMessage): void {
    this.add({ type: "send", to, message })
  }

  needLeader(): void {
    this.needsLeader = true
  }

  wakeAt(atMs: number): void {
    this.wakeAtMs = Math.min(this.wakeAtMs, atMs)
  }

  /** Adds an effect that proposes an entry, unless a proposal with its key is in progress. */
  propose(effect: Extract<PlannerEffect, { key: string }>, { at, leader }: PlannerView): void {
    // Without a leader a proposal would be rejected. The planner looks again when there is one.
    if (leader === null) return this.needLeader()
    const dueMs = this.proposals.begin(effect.key, at.now)
    if (dueMs > 0) this.wakeAt(dueMs)
    if (dueMs === 0) this.add(effect)
  }

  proposeEntry(key: string, entry: LogEntry, view: PlannerView): void {
    this.propose({ type: "propose", key, entry }, view)
  }
}

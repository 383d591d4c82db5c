/**
 * Counts the inputs of this process's Raft core, to check that an idle member gets none. Also reads
 * its position, which a session doesn't report. Load this before a session is opened.
 */

import type { Input } from "../src/core/raft/types.ts"
import { RaftRunner } from "../src/member/raft/runner.ts"
import type { RaftActivity, RaftPosition } from "./harness/protocol.ts"

let messages = 0
let timers = 0
/** A standby login has a Raft core too, but that one never receives a message. */
let clusterStatus = (): RaftPosition | undefined => undefined
let isArmed = (): boolean => false

type RunnerInput = (this: RaftRunner, input: Input) => void
const originalInput = Reflect.get(RaftRunner.prototype, "input") as RunnerInput
RaftRunner.prototype.input = function (this: RaftRunner, given) {
  isArmed = () => this.wakeAt !== null
  if (given.type === "message") {
    messages += 1
    clusterStatus = () => this.status
  }
  if (given.type === "wake") timers += 1
  originalInput.call(this, given)
}

/** Returns undefined until this member has heard from another. */
export function raftPosition(): RaftPosition | undefined {
  const status = clusterStatus()
  return status && { term: status.term, lastTerm: status.lastTerm, lastIndex: status.lastIndex }
}

export function raftActivity(): RaftActivity {
  return { messages, timers, armed: isArmed() }
}

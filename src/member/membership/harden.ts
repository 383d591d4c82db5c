/**
 * Raises the level of the log so that members vouch for each other (`quorate harden`): from then on
 * a malicious witness can add neither a device nor keys of its own
 * (`src/member/state/roster-check.ts`). The user decides this, because programs that can't read the
 * level are locked out on every device.
 */

import { QuorateError, quote } from "../../core/base/errors.ts"
import { levelOf, OLDEST_RELEASE_BY_LEVEL } from "../../core/refresh/state/levels.ts"
import { findMemberById } from "../../core/refresh/state/members.ts"
import { throwIfForbiddenHere } from "../../core/status/permissions.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { LogLevels } from "../raft/levels.ts"
import type { Peers } from "../raft/peers.ts"
import type { Proposals } from "../raft/proposals.ts"
import type { ReplicatedLog } from "../raft/replicated-log.ts"
import type { RaftRunner } from "../raft/runner.ts"
import type { StateMachine } from "../state/state-machine.ts"

export interface HardenOptions {
  readonly levels: LogLevels
  readonly peers: Peers
  readonly proposals: Proposals
  readonly runner: RaftRunner
  readonly stateMachine: StateMachine
  readonly replicatedLog: ReplicatedLog
  readonly self: MemberId
}

/** The level at which members vouch for each other. */
const LEVEL = 2
/**
 * Wait this long for the leader, in ms. It rejects until it has heard from every device, and an
 * election takes 2 s.
 */
const COMMIT_TIMEOUT_MS = 5_000

/**
 * Does nothing if the cluster is hardened already.
 *
 * @param isPreview only finds out whether it is possible.
 * @throws QuorateError `UPDATE_NEEDED` (retryable), naming the devices; `DECLINED` (refused) where
 *   this member does not hold the login; `NO_QUORUM`.
 */
export async function harden(options: HardenOptions, isPreview: boolean): Promise<void> {
  const { levels, proposals, runner, self, stateMachine } = options
  await proposals.until(() => findMemberById(stateMachine.state, self) !== undefined)
  if (levelOf(stateMachine.state) >= LEVEL) return
  throwIfForbiddenHere("harden", stateMachine.devices())
  const behind = levels.behind(LEVEL)
  if (behind.length > 0) throw updateNeeded(behind, options)
  if (isPreview) return
  try {
    const verdict = await proposals.submit({ type: "level", level: LEVEL }, COMMIT_TIMEOUT_MS)
    if (verdict.type === "applied") return
  } catch (error) {
    // The leader rejects as long as it has not heard from every member itself.
    if (!runner.status.quorum || levelOf(stateMachine.state) >= LEVEL) throw error
    throw notHeard(options)
  }
  throw new QuorateError("DECLINED", "refused", "the cluster changed in the meantime", {
    hint: "see `status()`, then try again",
  })
}

/** Names each device that is too old, and why it counts as one. */
function updateNeeded(behind: readonly MemberId[], options: HardenOptions): QuorateError {
  const { peers, runner, stateMachine } = options
  const members = peers.list(stateMachine.state, runner.status.config)
  const names = behind.map((id) => {
    const { name = id, release } = members.find((device) => device.id === id) ?? {}
    return `${quote(name)} (${release ?? "not met yet"})`
  })
  const message = `every device needs quorate ${OLDEST_RELEASE_BY_LEVEL[LEVEL - 1]}; too old: ${names.join(", ")}`
  return new QuorateError("UPDATE_NEEDED", "retryable", message, {
    hint:
      "update quorate there and open each once while this one " +
      "runs, or remove devices that no longer exist",
  })
}

function notHeard({ replicatedLog, stateMachine }: HardenOptions): QuorateError {
  const name =
    findMemberById(stateMachine.state, replicatedLog.leader ?? "")?.name ?? "the leading device"
  const message = `${quote(name)} has not heard from every device yet`
  return new QuorateError("UPDATE_NEEDED", "retryable", message, {
    hint: "open each device once while that one runs, then try again",
  })
}

/**
 * Removes a member (`quorate remove`), or makes this one a witness. One entry removes the member
 * and replaces the token keys, so that nothing depends on what the removed device does. `mayDecide`
 * in core/refresh/state/apply-signed.ts decides who may remove a member, and `isRemovalRisky` in
 * core/refresh/state/members.ts when the user has to agree.
 */

import { QuorateError, quote } from "../../core/base/errors.ts"
import { areNeededForQuorum } from "../../core/refresh/planner/voters.ts"
import { isStorageWitness } from "../../core/refresh/state/member-id.ts"
import {
  findMemberWithSameKey,
  findMemberById,
  incarnationOf,
  isRemovalRisky,
} from "../../core/refresh/state/members.ts"
import { throwIfForbiddenHere } from "../../core/status/permissions.ts"
import type { ClusterState, LogEntry, MemberId } from "../../core/refresh/types.ts"
import type { Crypto } from "../../core/ports/crypto.ts"
import type { Proposals } from "../raft/proposals.ts"
import type { RaftRunner } from "../raft/runner.ts"
import type { Voting } from "../raft/voters.ts"
import type { StateMachine } from "../state/state-machine.ts"
import { nextKeys } from "../state/token-keys.ts"
import { refreshUnfinishedError, lastVoterError } from "./leave.ts"

export interface RemovalOptions {
  readonly crypto: Crypto
  readonly proposals: Proposals
  readonly runner: RaftRunner
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly voting: Voting
}

/**
 * How often to try an entry. Other members may come and go between reading the state and proposing
 * the entry.
 */
const TRIES = 5

/**
 * Removes the device with this member's key. After a recovery a device gets a new ID when it comes
 * back, which may be while the user is removing it.
 *
 * @throws QuorateError `NOT_A_MEMBER` (usage); `HOLDS_TURN` (refused) unless the user says that
 *   the holder is gone; `DECLINED` (refused) if this member does not hold the login itself;
 *   `NO_QUORUM`.
 */
export async function remove(
  { crypto, proposals, runner, self, stateMachine, voting }: RemovalOptions,
  id: MemberId,
  holderIsGone: boolean,
): Promise<void> {
  const { requests } = voting
  for (let tries = 0; tries < TRIES; tries += 1) {
    const toRemove = findMemberWithSameKey(stateMachine.state, id)
    if (toRemove === undefined) {
      throw new QuorateError("NOT_A_MEMBER", "usage", `${quote(id)} is not a member`)
    }
    throwIfForbiddenHere("remove it", stateMachine.devices())
    if (isRemovalRisky(stateMachine.planned(), toRemove.id) && !holderIsGone)
      throw mayRefresh(toRemove.name)
    const hasWeightedVote = requests.mayDrop(toRemove.id)
    if (tries === 0 && hasWeightedVote) await requests.drop(toRemove.id)
    const entry = removal(stateMachine.state, crypto, toRemove.id, holderIsGone)
    const verdict = await proposals.submit(entry)
    // The user may turn a removed device off as soon as this returns. A storage stays on.
    const isNeeded =
      !isStorageWitness(toRemove.id) &&
      areNeededForQuorum(
        runner.status.config,
        [toRemove.id],
        (one) => one === self || voting.staysAwake(one),
      )
    if (hasWeightedVote || (isNeeded && verdict.type === "applied"))
      await requests.settled(toRemove.id)
    if (verdict.type === "applied") return
    // The member took the refresh lock while the removal was on its way.
    if (verdict.refusal === "holds-lock") throw mayRefresh(toRemove.name)
    if (verdict.refusal === "last-member") throw lastVoterError(true)
  }
  throw changed("was removed")
}

function removal(
  state: ClusterState,
  crypto: Crypto,
  member: MemberId,
  holderIsGone: boolean,
): LogEntry {
  const entry = { type: "remove", member, holderIsGone } as const
  if (state.keys.length === 0) return entry
  const members = state.members.filter(({ id }) => id !== member)
  return { ...entry, keys: nextKeys({ ...state, members }, crypto) }
}

/**
 * Makes this member a witness, which votes but opens no token.
 *
 * @returns false if it was one already.
 * @throws as `remove` does.
 */
export async function renounce({
  proposals,
  self,
  stateMachine,
}: RemovalOptions): Promise<boolean> {
  await proposals.until(() => findMemberById(stateMachine.state, self) !== undefined)
  for (let tries = 0; tries < TRIES; tries += 1) {
    if (findMemberById(stateMachine.state, self)?.capability === "witness") return false
    if (isAloneSinceRecovery(stateMachine.state, self)) throw lastFullMember()
    const verdict = await proposals.submit({ type: "renounce", member: self })
    if (verdict.type === "applied") return true
    if (verdict.refusal === "last-member") throw lastFullMember()
    if (verdict.refusal === "holds-lock") throw refreshUnfinishedError(false)
  }
  throw changed("became a witness")
}

/** The members that a recovery has left out are still listed, but only a full member readmits them. */
function isAloneSinceRecovery({ incarnation, members }: ClusterState, self: MemberId): boolean {
  if (incarnationOf(self) !== incarnation) return false
  return members.every(
    ({ capability, id }) => capability !== "full" || incarnationOf(id) === incarnation,
  )
}

function changed(what: string): QuorateError {
  const message = `the cluster changed while the member ${what}`
  return new QuorateError("NO_QUORUM", "retryable", message, { hint: "try again" })
}

function lastFullMember(): QuorateError {
  const message =
    "this device cannot become a witness, because no other device could refresh the login"
  return new QuorateError("DECLINED", "refused", message, {
    hint: "do it on a device that has joined (`invite()`, `joinCluster()`)",
  })
}

function mayRefresh(name: string): QuorateError {
  const message = `${quote(name)} may be refreshing right now: removing it can make the server revoke the login`
  return new QuorateError("HOLDS_TURN", "refused", message, {
    hint: "bring it back online, or declare it permanently lost (`holderIsGone`) or stolen (`compromised`)",
  })
}

/**
 * Recovers a cluster that has lost its quorum permanently (`quorate recover`). The member with the
 * most complete log has to do it. That member writes a new log with itself as the only voter before
 * it sends anything. core/refresh/state/recover.ts decides what the new state keeps.
 */

import { deviceRemovedError, retryableError } from "../../core/base/errors.ts"
import type { Random } from "../../core/base/random.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import type { SurveyResponse } from "../../core/ports/transport.ts"
import { lastIndexOf } from "../../core/raft/durability.ts"
import { isQuorum } from "../../core/raft/quorum.ts"
import type { PersistedState } from "../../core/raft/types.ts"
import { newestPosition, recoveryLine } from "../../core/refresh/state/audit-log.ts"
import { withSignedLine } from "../../core/refresh/state/roster.ts"
import { findMemberWithSameKey, findMemberById } from "../../core/refresh/state/members.ts"
import { nextRecovery, recovered, idAfterRecovery } from "../../core/refresh/state/recover.ts"
import { CONFIRMATION_LIFE_MS } from "../../core/refresh/timings.ts"
import type { ClusterState, MemberId } from "../../core/refresh/types.ts"
import type {
  CommandArgument,
  RecoverPreview,
  RespondingMember,
} from "../../core/ports/commands.ts"
import { encodeState } from "../../io/wire/entries.ts"
import type { Confirmation } from "../raft/confirmation.ts"
import type { RaftRunner } from "../raft/runner.ts"
import type { LogViews } from "../raft/views.ts"
import { auditLineBytesToSign } from "../state/signed-entries.ts"
import { wrapKeysForNewMember } from "../state/token-keys.ts"
import type { MemberStore } from "../store.ts"
import type { ServerClock } from "../time/server-clock.ts"
import type { StorageWitnessLink } from "../types.ts"
import type { Admissions } from "./admit.ts"
import { isFurther, type RecoverySource, recoverySource } from "./recovery-source.ts"
import type { Rejoin } from "./rejoin.ts"
import type { Trust } from "./trust.ts"

export interface QuorumRecoveryOptions {
  readonly clock: Clock
  readonly crypto: Crypto
  readonly identity: Identity
  readonly random: Random
  readonly runner: RaftRunner
  readonly self: MemberId
  readonly server: ServerClock
  readonly storage: MemberStore
  readonly storageWitness: StorageWitnessLink | undefined
  readonly admissions: Admissions
  readonly isRemoved: () => boolean
  readonly rejoin: Rejoin
  readonly trust: Trust
  readonly views: LogViews
}

/** How long a storage that hangs may delay a recovery, in ms. */
const SEARCH_MS = CONFIRMATION_LIFE_MS - 2_000

/** @throws QuorateError `NOT_A_MEMBER` once removed; `TIMEOUT` after a sleep; kind `store`. */
export async function recoverQuorum(
  options: QuorumRecoveryOptions,
  { newLogin = false, preview }: CommandArgument<"recover">,
): Promise<RecoverPreview> {
  const { clock, isRemoved, rejoin, storageWitness, views } = options
  if (isRemoved()) throw deviceRemovedError()
  const untilMs = clock.nowMs() + SEARCH_MS
  // This comes first, because the survey asks a storage witness only if its object is loaded.
  const confirmation = await views.confirm()
  const [answers, stored = null] = await Promise.all([
    rejoin.survey.ask(),
    storageWitness?.storedLog(Math.max(untilMs - clock.nowMs(), 0)),
  ])
  if (isRemoved()) throw deviceRemovedError()
  // A member that has stopped reaches no peer, even if they all run.
  if (options.storage.failure !== null) throw options.storage.failure
  const source = recoverySource(options, stored)
  const findings = { ...previewOf(options, confirmation, answers), holder: source.holder }
  if (!preview && findings.type === "possible") rewriteLog(options, confirmation, source, newLogin)
  return findings
}

function previewOf(
  { rejoin, runner, self, trust, views }: QuorumRecoveryOptions,
  confirmation: Confirmation,
  answers: ReadonlyMap<MemberId, SurveyResponse>,
): Omit<RecoverPreview, "holder"> {
  const { survey, waitsToRejoin } = rejoin
  // Without a quorum, the admissions after the last snapshot aren't applied.
  const { members } = views.written().state
  const { voters } = runner.status.config
  const own: RespondingMember = { id: self, ...survey.position }
  const others = [...answers].map(([id, response]) => {
    const { epoch, generation, index, term } = response
    return { id, term, index, epoch, generation }
  })
  const survivors = [own, ...others]
  const isFull = (id: MemberId): boolean => {
    const known = findMemberWithSameKey({ members }, id)
    if (known !== undefined) return known.capability === "full"
    return trust.unknownPeers.isForgottenMember(id) && answers.get(id)?.isFull === true
  }
  const able = survivors.filter(({ id }) => isFull(id) && !(id === self && waitsToRejoin))
  const best = able.toSorted(furthestFirst)[0] ?? own
  const haveAnswered = isQuorum(voters, (id) => answers.has(id) || (id === self && !waitsToRejoin))
  // A longer log may have other voters, so only a commit shows that these can still decide.
  const mayHaveChanged = !waitsToRejoin && isFurther(best, own)
  const hasQuorum = confirmation.hasQuorum || (haveAnswered && !mayHaveChanged)
  // A device that joined while this one was away has the login, and would lose it.
  const caller = trust.unknownPeers.callers.find(
    (id) => !waitsToRejoin || answers.get(id)?.isFull !== false,
  )
  const isElsewhere = isFurther(best, own) || (waitsToRejoin && best !== own)
  // Only a full member can readmit this one, so a quorum of the others would not help.
  const isStranded = waitsToRejoin && !members.some(({ id }) => id !== self && isFull(id))
  const type =
    hasQuorum && !isStranded
      ? "needless"
      : isElsewhere || caller !== undefined
        ? "elsewhere"
        : isFull(self)
          ? "possible"
          : "incapable"
  const furthest = type === "elsewhere" && caller !== undefined ? caller : best.id
  return { type, survivors, best: furthest }
}

/** Replaces this member's log. No input may reach the old log after this. */
function rewriteLog(
  options: QuorumRecoveryOptions,
  confirmation: Confirmation,
  { disk, isOutdated, whole }: RecoverySource,
  newLogin: boolean,
): void {
  const { admissions, random, rejoin, self, server } = options
  if (confirmation.isExpired)
    throw retryableError("TIMEOUT", "the search for the other members took too long", "try again")
  const me = findMemberById(whole.state, self)
  if (me === undefined) throw deviceRemovedError()
  const { incarnation: oldIncarnation, oldDisk, waitsToRejoin } = rejoin
  const incarnation = nextRecovery(oldIncarnation, random)
  const id = idAfterRecovery(self, incarnation)
  const state = recovered(whole.state, {
    self,
    incarnation,
    wraps:
      whole.state.keys.length === 0
        ? []
        : wrapKeysForNewMember(whole.state, whole.secrets.keyring, { ...me, id }),
    isRestored: oldDisk.hasLostLog || waitsToRejoin || isOutdated,
    awaitsLogin: newLogin || isOutdated,
    isStricterThanLog: whole.isStricterThanLog,
    atMs: server.nowMs(),
  })
  const newState = withAuditLine(options, whole.state, state, id)
  const newDisk = diskOf(disk, newState, id)
  const admission = admissions.admission(id, incarnation)
  rejoin.stopVoting()
  rejoin.replaceLog(newDisk, admission)
}

/**
 * Adds a line to the audit log, so that members that come back can read who recovered the cluster
 * and when.
 */
function withAuditLine(
  { crypto, identity, server }: QuorumRecoveryOptions,
  before: ClusterState,
  state: ClusterState,
  by: MemberId,
): ClusterState {
  const { clusterId, incarnation, auditLog, level } = state
  const origin = { by, atMs: server.nowMs(), after: newestPosition(auditLog) }
  const mark = level === undefined ? origin : { ...origin, level }
  const text = recoveryLine(state, mark, crypto.digest(`recovery ${incarnation}`))
  const signature = identity.sign(auditLineBytesToSign(clusterId, text))
  return withSignedLine(before, state, { text, signature }, crypto.digest)
}

/**
 * The new log starts after every index that an old member can have. Refresh locks are named by
 * their index, so an index must never be used twice.
 */
function diskOf(before: PersistedState, state: ClusterState, id: MemberId): PersistedState {
  const term = before.hard.term + 1
  const index = Math.max(state.incarnation ?? 0, lastIndexOf(before) + 1)
  const learners = state.members.map((one) => one.id).filter((one) => one !== id)
  const config = { voters: [id], learners: learners.toSorted() }
  const snapshot = { index, term, config, data: encodeState(state) }
  return { hard: { term, votedFor: null }, snapshot, entries: [] }
}

function furthestFirst(a: RespondingMember, b: RespondingMember): number {
  return isFurther(a, b) ? -1 : isFurther(b, a) ? 1 : 0
}

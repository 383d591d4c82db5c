/**
 * Signs this device out. Once that has succeeded, its keys open no working refresh token, neither
 * in its profile nor in the storage witness's object. Only a revocation that the user has asked for
 * is sent, because at many servers it would revoke the grants of other computers too.
 *
 * A device leaves the cluster. The last full one can't, so it logs out, and then erases what is
 * left of the login. If that doesn't work, the device keeps its tokens until its user has confirmed
 * that it gives them up without telling anybody. To the others, it is then a device that is off.
 */

import { changedError, isQuorateError, QuorateError } from "../core/base/errors.ts"
import { pause } from "../core/base/wait.ts"
import type { CommandArgument } from "../core/ports/commands.ts"
import { BARRIER } from "../core/refresh/barrier.ts"
import { isStorageWitness } from "../core/refresh/state/member-id.ts"
import { isStillThatLogin, loginNameOf } from "../core/status/login-name.ts"
import { type SignOutRisk, signOutRisksOf } from "../core/status/sign-out-risks.ts"
import { notOffered, riskChanged } from "../core/status/still-offered.ts"
import { eraseAfterLeaving, isWorkerRunning, mayHaveOnlyPair, mustRevoke } from "./erase.ts"
import type { Member } from "./member.ts"
import { COMMIT_RESULT_MS, type OwnPairs, refreshUnfinishedError } from "./membership/leave.ts"
import { noQuorumError } from "./raft/proposals.ts"

export interface SignOutOptions {
  readonly member: Member
  readonly ownPairs: OwnPairs
  /** See `CommandHooks`. */
  readonly hasDependents: (() => boolean) | undefined
  readonly logOut: () => Promise<void>
}

type Request = CommandArgument<"sign-out">

/** How long a slow storage may take for a read and the writes that compact its log, in ms. */
const CLEAN_STORAGE_MS = 60_000
/** Neither the end of a refresh worker nor a failure of the storage is an input of the log. */
const LOOK_MS = 100

export async function signOut(options: SignOutOptions, request: Request): Promise<void> {
  const { context, login, membership, replicatedLog } = options.member
  throwIfOtherLogin(options.member, request)
  try {
    await signOutProperly(options, request)
  } catch (error) {
    if (!isObstacle(error) || context.run.isClosed) throw error
    if (request.refusesLast === true && error.problem === "only_device") throw error
    // Nothing is awaited between the decision and the erasure, so no refresh can begin there.
    const risks = await risksOf(options)
    const signOutRisks = risks.join(" ")
    if (request.force !== true) throw changedError(error, { signOutRisks })
    // The attempt may have brought a newer login. A logout raises the epoch too.
    if (replicatedLog.parts.views.applied.pair !== null) throwIfOtherLogin(options.member, request)
    if (!risks.every((risk) => accepts(request, risk)))
      throw changedError(riskChanged("sign-out"), { signOutRisks })
    await abandon(options.member)
  }
  if (membership.isRemoved || accepts(request, "revocation")) login.pendingRevocations.giveUp()
  login.loginRunner.changes.notify()
}

function throwIfOtherLogin(member: Member, { login }: Request): void {
  if (login !== undefined && !isStillThatLogin(login, loginNameOf(member.status())))
    throw notOffered("sign-out")
}

function accepts({ force, risks }: Request, risk: SignOutRisk): boolean {
  return force === true && (risks?.includes(risk) ?? true)
}

/** A store that has failed couldn't be erased either. */
function isObstacle(error: unknown): error is QuorateError {
  return isQuorateError(error) && error.kind !== "store"
}

async function signOutProperly(options: SignOutOptions, request: Request): Promise<void> {
  const { member } = options
  const mayGiveUp = accepts(request, "revocation")
  try {
    // A device that has left sends no revocation.
    if (!member.membership.gracefulLeave.isLastFull) await finishRevocations(member, mayGiveUp)
    return await leave(options)
  } catch (error) {
    const isLast = isQuorateError(error) && error.problem === "only_device"
    if (!isLast || request.refusesLast === true) throw error
  }
  member.context.spareStandbyGrant?.()
  await options.logOut()
  await finishRevocations(member, mayGiveUp)
  await eraseEndedLogin(options, mayGiveUp)
}

async function finishRevocations({ login, membership }: Member, mayGiveUp: boolean): Promise<void> {
  const { pendingRevocations } = login
  if (pendingRevocations.sinceMs !== null && membership.isActive) await pendingRevocations.tryNow()
  if (pendingRevocations.sinceMs !== null && !mayGiveUp) throw revocationPending()
}

async function leave({ member, ownPairs }: SignOutOptions): Promise<void> {
  const { gracefulLeave, isAbandoned, isRemoved } = member.membership
  if (isRemoved && !isAbandoned && (await mayHaveOnlyPair(member))) throw oldLoginPending()
  const hasRemovedItself = await gracefulLeave.leave(ownPairs, true)
  if (!(await eraseAfterLeaving(member, hasRemovedItself))) throw oldLoginPending()
}

/**
 * The storage keeps the last pair until its log is compacted, and a git host perhaps for longer. New
 * keys end that at once, also offline. But they end the cluster too, which others may depend on.
 */
async function eraseEndedLogin(options: SignOutOptions, mayGiveUp: boolean): Promise<void> {
  const { member } = options
  const { epoch, members, removed } = member.replicatedLog.parts.views.written().state
  if (epoch === 0) return
  if (hasDependents(options)) {
    await cleanProfile(member, mayGiveUp)
    if (members.some(({ id }) => isStorageWitness(id))) await cleanStorage(member)
    return
  }
  const hadStorage = [...members.map(({ id }) => id), ...removed].some(isStorageWitness)
  if (hadStorage || member.login.localLogout.isPending) return abandon(member)
  await cleanProfile(member, mayGiveUp)
}

function hasDependents({ hasDependents, member }: SignOutOptions): boolean {
  const { members } = member.replicatedLog.parts.views.written().state
  return members.filter(({ id }) => !isStorageWitness(id)).length > 1 || hasDependents?.() === true
}

/** Drops the tokens from the log, and from the journal, where a late response may still arrive. */
async function cleanProfile(member: Member, mayGiveUp: boolean): Promise<void> {
  const { context, login, replicatedLog } = member
  const { clock } = context
  const { snapshots } = replicatedLog.parts
  if (login.localLogout.isPending) throw noQuorumError()
  const untilMs = clock.nowMs() + COMMIT_RESULT_MS
  while (isWorkerRunning(member)) {
    if (clock.nowMs() >= untilMs) throw refreshUnfinishedError(false)
    await pause(clock, LOOK_MS)
  }
  snapshots.scheduleCleanUp(true)
  snapshots.cleanUp()
  context.storage.flush()
  if (await login.loginRunner.journalCleanup.revokeWith(async () => true)) return
  if (!mayGiveUp) throw revocationPending()
  for (const { key } of context.worker.kept()) context.worker.forgetAnswer(key)
}

/**
 * Has the witness replace its log by this device's snapshot, which it does at its next write. The
 * object is never deleted or overwritten, because a restored copy may only seem to be the last device.
 */
async function cleanStorage({ context, replicatedLog }: Member): Promise<void> {
  const { clock, run, storageWitness } = context
  const { proposals, runner } = replicatedLog.parts
  if (storageWitness === undefined) throw storageNotCleaned("not_configured")
  const [{ snapshotIndex }, untilMs] = [runner.status, clock.nowMs() + CLEAN_STORAGE_MS]
  storageWitness.endBackoff()
  proposals.submit(BARRIER, CLEAN_STORAGE_MS).catch(() => {})
  while (clock.nowMs() < untilMs && !run.isClosed) {
    storageWitness.wanted()
    await pause(clock, LOOK_MS)
    const stored = await storageWitness.storedLog(untilMs - clock.nowMs())
    if (stored !== null && stored.snapshot.index >= snapshotIndex) return
    const problem = storageWitness.writeFailure?.problem ?? storageWitness.state
    if (problem !== "ok" && problem !== "pending") throw storageNotCleaned(problem ?? undefined)
  }
  throw storageNotCleaned(undefined)
}

async function abandon(member: Member): Promise<void> {
  member.membership.abandon()
  await eraseAfterLeaving(member)
}

async function risksOf(options: SignOutOptions): Promise<readonly SignOutRisk[]> {
  const { member, ownPairs } = options
  const { gracefulLeave, isRemoved } = member.membership
  const revocation = mustRevoke(member)
  if (isRemoved)
    return signOutRisksOf(member.status(), { revocation, tokens: await mayHaveOnlyPair(member) })
  if (gracefulLeave.isLastFull)
    return signOutRisksOf(member.status(), { revocation, dependents: hasDependents(options) })
  await ownPairs.find()
  // After a start without a quorum, the status shows nothing of what follows the last snapshot.
  const holdsLock =
    member.replicatedLog.parts.views.writtenState?.lock?.holder === member.context.self
  const tokens = !ownPairs.areCommitted() || isWorkerRunning(member) || holdsLock
  return signOutRisksOf(member.status(), { revocation, tokens })
}

function revocationPending(): QuorateError {
  const message = "the authorization server hasn't confirmed a revocation, which needs its token"
  return new QuorateError("DECLINED", "refused", message, {
    hint: "try again later, or revoke the grant at the provider and sign out anyway",
    problem: "revocation_pending",
  })
}

function oldLoginPending(): QuorateError {
  const message = "this device was removed, but has tokens that the other devices may lack"
  return new QuorateError("HOLDS_TURN", "refused", message, {
    hint: "if the other devices get new tokens, sign out anyway",
    problem: "old_login_pending",
  })
}

function storageNotCleaned(problem: string | undefined): QuorateError {
  const message = "the login has ended, but the storage witness still has its refresh token"
  return new QuorateError("NO_QUORUM", "retryable", message, {
    hint: "try again when the storage works, or sign out anyway",
    problem,
  })
}

/**
 * Decides what each committed entry of the log does to the state that all members share, and when
 * it has no effect.
 *
 * Every member applies the same entries in the same order, and must get the same state. So nothing
 * here may depend on a clock, a peer or randomness. An entry may be committed late or twice, when
 * its reason no longer exists. So each entry has conditions, and has no effect if they aren't met.
 * This protects the state from old holders, old logins and duplicates.
 */

import {
  type ApplyResult,
  type ClusterState,
  type InDoubtRefresh,
  type Epoch,
  isOlder,
  type EntryOf,
  type LogEntry,
  type MemberId,
  type MemberInfo,
  type ResultSignature,
  type IgnoredEntryReason,
  type Report,
  type TokenPair,
  type RefreshLock,
} from "../types.ts"
import { detailsOf } from "../failure.ts"
import { rankOfSends } from "../send-count.ts"
import { emptyAuditLog } from "./audit-log.ts"
import { applyHybridKey, applyKeys } from "./token-keys.ts"
import { applyLevel } from "./levels.ts"
import {
  applyAdmit,
  applyRemove,
  applyRenounce,
  isFullMember,
  findMemberWithSameKey,
  findMemberById,
  inDoubtWithUnknownHistory,
  wasRemoved,
  withRefreshTokenSender,
} from "./members.ts"
import { allowsTakeover } from "../../oauth/policy.ts"

export interface AppliedStateAndVerdict {
  readonly state: ClusterState
  readonly verdict: ApplyResult
}

/** The name under which an entry was proposed, and the level of the log that it announces. */
export interface NamedProposal {
  readonly name: string
  readonly level: number | null
}

/** Facts about an entry that it doesn't contain itself. */
export interface ApplyContext {
  /** The entry's index in the log. For a refresh lock, this is also its number. */
  readonly index: number
  readonly proposal?: NamedProposal | undefined
  /**
   * For a `result`, true if the member that received the pair has signed it. This only depends on
   * the entry, so it is the same on every member.
   */
  readonly signed: boolean
}

const APPLIED: ApplyResult = { type: "applied" }

const NO_FAILURES = { failures: 0, lastFailure: null, failureDetails: undefined }

/** What is known about requests with a new token pair: none was sent yet. */
const NOTHING_SENT = {
  lock: null,
  dead: null,
  retry: null,
  misconfigured: null,
  refused: null,
  spenders: [],
  askedAtMs: null,
  resentAtMs: null,
  ...NO_FAILURES,
} satisfies Partial<ClusterState>

/** The state before the first entry. */
export function initialClusterState(
  clusterId: string,
  members: readonly MemberInfo[],
): ClusterState {
  return {
    clusterId,
    members,
    removed: [],
    provider: null,
    keys: [],
    hasStaleKeys: false,
    epoch: 0,
    pair: null,
    proof: null,
    ...NOTHING_SENT,
    auditLog: emptyAuditLog(clusterId),
  }
}

export function apply(
  state: ClusterState,
  entry: LogEntry,
  context: ApplyContext,
): AppliedStateAndVerdict {
  const next = nextState(state, entry, context)
  return typeof next === "string"
    ? { state, verdict: { type: "ignored", refusal: next } }
    : { state: next, verdict: APPLIED }
}

function nextState(
  state: ClusterState,
  entry: LogEntry,
  context: ApplyContext,
): ClusterState | IgnoredEntryReason {
  switch (entry.type) {
    case "provider":
      return applyProvider(state, entry)
    case "keys":
      return applyKeys(state, entry.keys)
    case "login":
      return applyLogin(state, entry.pair)
    case "logout":
      return applyLogout(state, entry.epoch)
    case "lock":
      return applyLock(state, entry, context)
    case "result":
      return applyResult(state, entry, context.signed)
    case "report":
      return applyReport(state, entry)
    case "admit":
      return applyAdmit(state, entry)
    case "remove":
      return applyRemove(state, entry)
    case "renounce":
      return applyRenounce(state, entry)
    case "hybrid-key":
      return applyHybridKey(state, entry)
    case "declare-unused":
      return applyUnusedDeclaration(state, entry)
    case "inherit":
      return applyInherit(state, entry, context)
    case "level":
      return applyLevel(state, entry, context.proposal?.level ?? null)
  }
}

/** Sets the current pair, and drops everything that was about the previous one. */
function withCurrentPair(
  state: ClusterState,
  pair: TokenPair | null,
  proof: ResultSignature | null,
  epoch: Epoch,
): ClusterState {
  return { ...state, epoch, pair, proof, ...NOTHING_SENT }
}

function applyProvider(
  state: ClusterState,
  entry: EntryOf<"provider">,
): ClusterState | IgnoredEntryReason {
  const currentSettings = state.provider?.settings
  const { settings } = entry
  // Another server or another client means another account. That needs a new cluster.
  const isForeign =
    currentSettings !== undefined &&
    (currentSettings.issuer !== settings.issuer ||
      currentSettings.tokenEndpoint !== settings.tokenEndpoint ||
      currentSettings.clientId !== settings.clientId)
  if (isForeign) return "not-allowed"
  return { ...state, provider: { settings, secretBox: entry.secretBox }, misconfigured: null }
}

function applyLogin(state: ClusterState, pair: TokenPair): ClusterState | IgnoredEntryReason {
  // If two devices log in at once, the second login still has the old epoch and is rejected. Its
  // tokens stay unused.
  if (pair.epoch !== state.epoch + 1) return "wrong-epoch"
  if (pair.generation !== 1) return "wrong-generation"
  if (pair.parent !== null) return "wrong-parent"
  if (findMemberById(state, pair.by) === undefined) return "not-a-member"
  return withCurrentPair(state, pair, null, pair.epoch)
}

function applyLogout(state: ClusterState, epoch: Epoch): ClusterState | IgnoredEntryReason {
  if (state.pair === null) return "no-pair"
  if (epoch !== state.epoch) return "wrong-epoch"
  return withCurrentPair(state, null, null, epoch + 1)
}

function applyLock(
  state: ClusterState,
  entry: EntryOf<"lock">,
  { index, proposal }: ApplyContext,
): ClusterState | IgnoredEntryReason {
  if (state.pair === null) return "no-pair"
  if (entry.epoch !== state.epoch) return "wrong-epoch"
  if (entry.generation !== state.pair.generation) return "wrong-generation"
  if (!isFullMember(state, entry.holder)) return "not-a-full-member"
  if (state.dead !== null) return "dead"
  // Another member may have used the rejected refresh token. If the server rejected it again, that
  // would only look like a proof that the login is no longer valid.
  if (state.refused !== null) return "not-allowed"
  // Reject a refresh lock that was requested before the server asked for a delay, because its
  // holder would send at once. To find this out, the entry contains the delay that its holder knew
  // about. Comparing times would not work, because clocks differ.
  const { retry } = state
  if (retry !== null && retry.notBeforeMs !== entry.waitedMs && !entry.consent) return "too-early"
  const open = state.lock
  if (open !== null) {
    if (entry.replaces !== open.number) return "lock-held"
    if (!entry.consent && !allowsTakeover(state.provider)) return "not-allowed"
  } else if (entry.replaces !== null) {
    return "not-this-lock"
  }
  const lock: RefreshLock = {
    number: index,
    epoch: entry.epoch,
    generation: entry.generation,
    holder: entry.holder,
    proposal: proposal?.name ?? "",
    replaces: entry.replaces,
    doubt: null,
  }
  const spenders =
    open === null ? state.spenders : withRefreshTokenSender(state.spenders, open.holder)
  const { atMs: askedAtMs } = entry
  const next = { ...state, lock, spenders, askedAtMs, retry: null }
  if (state.misconfigured === null) return next
  // The user insists on another attempt, so forget that the server has rejected the client.
  return { ...next, misconfigured: null, ...NO_FAILURES }
}

function applyResult(
  state: ClusterState,
  entry: EntryOf<"result">,
  signed: boolean,
): ClusterState | IgnoredEntryReason {
  const { pair } = entry
  const currentPair = state.pair
  if (currentPair === null) return "no-pair"
  if (pair.epoch !== state.epoch) return "wrong-epoch"
  if (pair.generation !== currentPair.generation + 1) return "wrong-generation"
  // Compare the parent, not the refresh lock. A pair that a member has received must never be
  // thrown away, however late it comes.
  if (pair.parent !== currentPair.lineage) return "wrong-parent"
  // Removed members may hand over a pair that they have received. Devices that were never members
  // can't have one.
  if (findMemberById(state, pair.by) === undefined && !wasRemoved(state, pair.by))
    return "not-a-member"
  // A member that may not refresh can't have received a pair, neither with this ID nor with an
  // earlier one.
  const holder = findMemberWithSameKey(state, pair.by)
  if (holder !== undefined && holder.capability !== "full") return "not-a-full-member"
  if (!signed) return "bad-signature"
  // If the login names its account, every pair must name the same one. If the server didn't send a
  // subject, the holder repeats that of the current pair.
  if (currentPair.subject !== null && currentPair.subject !== pair.subject) return "wrong-identity"
  const proof = { lock: entry.lock, signature: entry.signature }
  // The holder may not know that there was another refresh lock for this refresh token, but the log
  // does. Then another request may still be on its way. When it was sent isn't known, so take the
  // later of the two times that the log has.
  const resent = pair.resent || state.spenders.length > 0
  const resentAtMs = resent ? Math.max(pair.issuedAtMs, state.askedAtMs ?? 0) : null
  return { ...withCurrentPair(state, pair, proof, state.epoch), resentAtMs }
}

function applyReport(
  state: ClusterState,
  entry: EntryOf<"report">,
): ClusterState | IgnoredEntryReason {
  const { lock } = state
  if (lock === null || lock.number !== entry.lock) return "not-this-lock"
  if (lock.holder !== entry.holder) return "not-the-holder"
  return applyReportToLock(state, lock, entry.report)
}

function applyReportToLock(
  state: ClusterState,
  lock: RefreshLock,
  report: Report,
): ClusterState | IgnoredEntryReason {
  const { cause } = report
  const failureDetails = detailsOf(report)
  const failed = { ...state, failures: state.failures + 1, lastFailure: cause, failureDetails }
  const closed: ClusterState = { ...failed, lock: null }
  // Only a response can change an in-doubt state. If a second request wasn't sent, that says
  // nothing about the first one.
  const isAnswer = report.type === "in-doubt" || report.type === "rejected"
  if (lock.doubt !== null && !isAnswer) return "not-allowed"
  switch (report.type) {
    case "unspent":
      return closed
    case "retry-later":
      return {
        ...closed,
        retry: {
          notBeforeMs: report.notBeforeMs,
          delayMs: report.delayMs,
          cause,
          ...failureDetails,
        },
      }
    case "misconfigured":
      return { ...closed, misconfigured: { cause, atMs: report.atMs } }
    case "in-doubt":
      // The refresh lock stays held, because only its holder's journal can resolve the in-doubt
      // refresh.
      return {
        ...failed,
        lock: { ...lock, doubt: doubtOf(lock, report) },
      }
    case "rejected": {
      return withRefusal(closed, otherPossibleSpenders(state, lock), cause, report.atMs)
    }
  }
}

/**
 * Returns the other members that may have used the current refresh token, in addition to the holder
 * that was rejected.
 *
 * With the policy `reject`, the server rejects a second use, but the pair from the first use keeps
 * working. Any member that may refresh could have that pair, because it could have refreshed
 * without the log. With the other policies, a second use would have revoked the login. So only
 * earlier holders count, whose pair may still be on its way to the log.
 */
function otherPossibleSpenders(state: ClusterState, lock: RefreshLock): readonly MemberId[] {
  const others = (ids: readonly MemberId[]): readonly MemberId[] =>
    ids.filter((id) => id !== lock.holder)
  if (state.provider?.settings.replayPolicy.type !== "reject") return others(state.spenders)
  const full = state.members.filter(({ capability }) => capability === "full").map(({ id }) => id)
  return others([...new Set([...full, ...state.spenders])])
}

/**
 * A rejection proves that the login is no longer valid, if no other member may have used the
 * refresh token.
 */
function withRefusal(
  state: ClusterState,
  suspects: readonly MemberId[],
  cause: string,
  atMs: number,
): ClusterState {
  if (suspects.length > 0) return { ...state, refused: { cause, atMs, suspects } }
  const { epoch, pair } = state
  const dead = { epoch, generation: pair?.generation ?? 0, cause, atMs }
  return { ...state, refused: null, dead }
}

function applyUnusedDeclaration(
  state: ClusterState,
  entry: EntryOf<"declare-unused">,
): ClusterState | IgnoredEntryReason {
  const { refused, pair } = state
  if (refused === null || pair === null) return "not-allowed"
  if (entry.epoch !== state.epoch) return "wrong-epoch"
  if (entry.generation !== pair.generation) return "wrong-generation"
  if (!refused.suspects.includes(entry.member)) return "not-a-member"
  const left = refused.suspects.filter((id) => id !== entry.member)
  return withRefusal(state, left, refused.cause, refused.atMs)
}

/**
 * A member that was left behind when the cluster was recovered brings its pair from the old
 * cluster. If that pair is newer, it becomes the current one, but only if there was no refresh here
 * since the recovery. Its parent can't be checked, because the pairs in between are gone.
 */
function applyInherit(
  state: ClusterState,
  { atMs, holder, result }: EntryOf<"inherit">,
  { index, signed }: ApplyContext,
): ClusterState | IgnoredEntryReason {
  const { pair, signature } = result
  const { epoch, pair: currentPair, resumedFrom } = state
  const own = { epoch, generation: currentPair?.generation ?? 0 }
  if (resumedFrom?.epoch !== epoch || resumedFrom.generation !== own.generation)
    return "not-allowed"
  if (findMemberById(state, pair.by) === undefined) return "not-a-member"
  if (!signed) return "bad-signature"
  const isNewer = isOlder(own, pair)
  // It is the same pair, but this log didn't know that a member may have used its refresh token.
  const isSpent = pair.lineage === currentPair?.lineage && holder !== null && state.lock === null
  if (!isNewer && !isSpent) return "wrong-generation"
  const next = isNewer ? withCurrentPair(state, pair, { lock: null, signature }, pair.epoch) : state
  const { generation } = pair
  const lock = { number: index, epoch: pair.epoch, generation, proposal: "", replaces: null }
  return {
    ...next,
    resumedFrom: { epoch: pair.epoch, generation },
    lock:
      holder === null
        ? null
        : { ...lock, holder, doubt: inDoubtWithUnknownHistory("left_behind", atMs) },
  }
}

/**
 * Returns the in-doubt state after a report. A second report about the same refresh lock updates
 * the number of requests, but keeps the times of the first one.
 */
export function doubtOf(
  lock: RefreshLock,
  reported: Extract<Report, { type: "in-doubt" }>,
): InDoubtRefresh {
  const { cause, spent, atMs, sentAtMs, sends } = reported
  const before = lock.doubt
  const failure = { cause, ...detailsOf(reported) }
  if (before === null) return { ...failure, spent, sinceMs: atMs, sentAtMs, sends }
  return {
    ...failure,
    sinceMs: before.sinceMs,
    sentAtMs: before.sentAtMs,
    spent: before.spent || spent,
    sends: rankOfSends(sends) > rankOfSends(before.sends) ? sends : before.sends,
  }
}

/**
 * Applies the entries that admit a member, remove it, or make it a witness.
 * `core/refresh/planner/voters.ts` decides which members vote.
 */

import type { CauseCode } from "../../oauth/types.ts"
import type {
  ClusterState,
  InDoubtRefresh,
  EntryOf,
  MemberId,
  MemberInfo,
  IgnoredEntryReason,
  RefreshLock,
} from "../types.ts"
import { allowsTakeover } from "../../oauth/policy.ts"
import { withNextKeys, withoutWraps, withWraps } from "./token-keys.ts"
import { publicKeyFromMemberId } from "./member-id.ts"

/**
 * How many members and removed members a state can have. Members reject a snapshot with more, so
 * there must never be a state with more.
 */
export const MEMBERS_MAX = 128
export const REMOVED_MAX = 1_024

export function findMemberById(state: ClusterState, id: MemberId): MemberInfo | undefined {
  return state.members.find((member) => member.id === id)
}

/**
 * Returns the member with the key in this ID. It has another ID if it was admitted again, or if the
 * cluster was recovered.
 */
export function findMemberWithSameKey(
  { members }: Pick<ClusterState, "members">,
  id: MemberId,
): MemberInfo | undefined {
  return members.find((member) => publicKeyFromMemberId(member.id) === publicKeyFromMemberId(id))
}

/** True if the member may refresh. */
export function isFullMember(state: ClusterState, id: MemberId): boolean {
  return findMemberById(state, id)?.capability === "full"
}

/**
 * Returns the first ID of a device. Founders have this ID, and so has every device that was
 * admitted only once.
 */
export function firstIdOf(key: string): MemberId {
  return `${key}.1`
}

export function incarnationOf(id: MemberId): number {
  return Number(id.slice(publicKeyFromMemberId(id).length + 1))
}

/**
 * Returns an ID that this key has never had, for a member that lost its log. Otherwise its new
 * messages could be confused with its earlier ones.
 */
export function nextIncarnation({ members, removed }: ClusterState, key: string): MemberId {
  const used = [...members.map(({ id }) => id), ...removed].filter(
    (id) => publicKeyFromMemberId(id) === key,
  )
  return `${key}.${Math.max(0, ...used.map(incarnationOf)) + 1}`
}

/**
 * True if this ID was removed. For each key only the highest removed ID is stored, which is enough
 * because IDs are never used again.
 */
export function wasRemoved({ removed }: Pick<ClusterState, "removed">, id: MemberId): boolean {
  return removed.some(
    (one) =>
      publicKeyFromMemberId(one) === publicKeyFromMemberId(id) &&
      incarnationOf(one) >= incarnationOf(id),
  )
}

function withRemoved(removed: readonly MemberId[], id: MemberId): readonly MemberId[] {
  return [...removed.filter((one) => publicKeyFromMemberId(one) !== publicKeyFromMemberId(id)), id]
}

export function withRefreshTokenSender(
  spenders: readonly MemberId[],
  id: MemberId,
): readonly MemberId[] {
  return spenders.includes(id) ? spenders : [...spenders, id]
}

/**
 * Members that may have used the current refresh token. If such a device can't be reached,
 * switching it on may bring the new token.
 */
export function possibleTokenSenders(state: ClusterState): readonly MemberId[] {
  if (state.refused !== null) return state.refused.suspects
  return state.lock === null ? [] : [state.lock.holder]
}

/** True if the server has rejected the token, and its policy alone makes other members suspects. */
export function isRefusedUnderReject({ provider, refused }: ClusterState): boolean {
  return refused !== null && provider?.settings.replayPolicy.type === "reject"
}

export function applyAdmit(
  state: ClusterState,
  entry: EntryOf<"admit">,
): ClusterState | IgnoredEntryReason {
  const { member, replaces } = entry
  const former = findMemberWithSameKey(state, member.id)
  const id = former?.id ?? null
  const removed = id === null ? state.removed : withRemoved(state.removed, id)
  if (wasRemoved({ removed }, member.id)) return "used-id"
  // A member that comes back with a new ID must still be a member. Otherwise a removed member could
  // admit itself again.
  if (replaces !== id) return "not-a-member"
  // A member must not come back with more rights than it had, because no user has agreed to that.
  if (former !== undefined && former.capability !== member.capability) return "not-allowed"
  const newest = state.keys.at(-1)?.number
  if (newest !== undefined && !entry.wraps.some(({ key }) => key === newest)) return "stale-keys"
  if (id === null && state.members.length >= MEMBERS_MAX) return "too-many"
  if (removed.length > REMOVED_MAX) return "too-many"
  const admitted: ClusterState = {
    ...state,
    members: [...state.members.filter((one) => one !== former), member],
    removed,
    keys: withWraps(withoutWraps(state.keys, id), entry),
  }
  return id === null ? admitted : withNewId(admitted, id, entry)
}

/**
 * Replaces a member's old ID by its new one wherever the state mentions it. If the member held the
 * refresh lock, its refresh is in doubt now, because the member has lost its disk and may have sent
 * a request.
 */
function withNewId(
  state: ClusterState,
  former: MemberId,
  { member: { id }, atMs }: EntryOf<"admit">,
): ClusterState {
  const renamed = (ids: readonly MemberId[]): readonly MemberId[] =>
    ids.map((one) => (one === former ? id : one))
  const { refused, lock } = state
  const doubt = inDoubtWithUnknownHistory("rolled_back", atMs)
  const held: RefreshLock | null =
    lock?.holder === former
      ? { ...lock, holder: id, doubt: { ...doubt, ...lock.doubt, sends: doubt.sends } }
      : lock
  return {
    ...state,
    lock: held,
    spenders: renamed(state.spenders),
    refused: refused === null ? null : { ...refused, suspects: renamed(refused.suspects) },
  }
}

/**
 * Creates the in-doubt state for a refresh lock whose history is unknown. Its refresh token is
 * never sent again unless the user agrees.
 */
export function inDoubtWithUnknownHistory(cause: CauseCode, atMs: number): InDoubtRefresh {
  return {
    cause,
    spent: false,
    sinceMs: atMs,
    sentAtMs: null,
    sends: "unknown",
  }
}

/**
 * True if removing this member is risky, because it holds the refresh lock. After the removal it
 * may send the same refresh token as another member.
 */
export function isRemovalRisky({ lock, provider }: ClusterState, id: MemberId): boolean {
  return lock?.holder === id && !allowsTakeover(provider)
}

/** True if no other member may refresh, admit members or make keys. */
function isLastFull({ members }: ClusterState, id: MemberId): boolean {
  return !members.some((one) => one.id !== id && one.capability === "full")
}

export function applyRemove(
  state: ClusterState,
  { keys: next, member: id, holderIsGone }: EntryOf<"remove">,
): ClusterState | IgnoredEntryReason {
  const leaver = findMemberById(state, id)
  if (leaver === undefined) return "not-a-member"
  // Without a member that may refresh, the cluster could never admit a member again.
  if (isLastFull(state, id)) return "last-member"
  // This also applies if the member took its refresh lock only after the user looked. The user has
  // to agree to the risk as it is now.
  if (isRemovalRisky(state, id) && !holderIsGone) return "holds-lock"
  const removed = withRemoved(state.removed, id)
  if (removed.length > REMOVED_MAX) return "too-many"
  const remaining: ClusterState = {
    ...state,
    members: state.members.filter((one) => one !== leaver),
    removed,
    keys: withoutWraps(state.keys, id),
    hasStaleKeys: state.hasStaleKeys || leaver.capability !== "witness",
  }
  const left = next === undefined ? remaining : withNextKeys(remaining, next)
  if (typeof left === "string" || state.lock?.holder !== id) return left
  return { ...left, lock: null, spenders: withRefreshTokenSender(state.spenders, id) }
}

/**
 * Makes a member a witness. If it holds the refresh lock, it must finish that first. There must
 * also be another member that may refresh.
 */
export function applyRenounce(
  state: ClusterState,
  { member: id }: EntryOf<"renounce">,
): ClusterState | IgnoredEntryReason {
  const known = findMemberById(state, id)
  if (known === undefined) return "not-a-member"
  if (known.capability === "witness") return "not-allowed"
  if (state.lock?.holder === id) return "holds-lock"
  if (isLastFull(state, id)) return "last-member"
  const witness = { ...known, capability: "witness" } as const
  return {
    ...state,
    members: state.members.map((one) => (one === known ? witness : one)),
    keys: withoutWraps(state.keys, id),
    hasStaleKeys: true,
  }
}

/** True if the state names the member as read-only or as a witness. */
export function lacksRefreshToken(state: ClusterState, id: MemberId): boolean {
  return (findMemberById(state, id)?.capability ?? "full") !== "full"
}

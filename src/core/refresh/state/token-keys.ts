/**
 * Manages the numbered keys that encrypt the tokens. This file decides which key sets the state
 * keeps, for which members each set is encrypted ("wrapped"), and when new keys are needed.
 * `apply-signed.ts` decides which member may make them, and `core/refresh/planner/planner.ts` when
 * it does.
 */

import type {
  ClusterState,
  EntryOf,
  KeySet,
  MemberId,
  MemberInfo,
  IgnoredEntryReason,
} from "../types.ts"
import { levelOf } from "./levels.ts"

/**
 * How many key sets a state can have. Members reject a snapshot with more, so there must never be a
 * state with more.
 */
export const KEY_SETS_MAX = 256

/** How many wrapped keys fit into a snapshot. */
const WRAPS_MAX = 512
/**
 * How many times as much room a member takes if it has a hybrid key. A hybrid wrap is as long as
 * six others, and so is a member's hybrid key.
 */
const HYBRID_WEIGHT = 12
/**
 * Always keep at least this many key sets. A token that was encrypted before a member was removed
 * may still be on its way when the next one is removed.
 */
const KEY_SETS_MIN = 2
/** Never keep more unused key sets than this, even if there is room. */
const UNUSED_SETS_MAX = 128

/**
 * Returns the key sets that are in use and the newest ones. All others are dropped, because they
 * would fill the snapshot.
 */
function neededKeySets(state: ClusterState): readonly KeySet[] {
  const { keys, members, pair, provider } = state
  const used = [pair?.accessBox.key, pair?.refreshBox.key, provider?.secretBox?.key]
  const weight = hasHybridKeys(state) ? HYBRID_WEIGHT : 1
  const room = Math.floor(WRAPS_MAX / Math.max(1, members.length * weight))
  const from = keys.length - Math.min(UNUSED_SETS_MAX, Math.max(KEY_SETS_MIN, room))
  return keys.filter(({ number }, at) => at >= from || used.includes(number))
}

function isForAll({ wraps }: KeySet, { members }: ClusterState): boolean {
  const wrapped = new Set(wraps.map(({ member }) => member))
  return wrapped.size === members.length && members.every(({ id }) => wrapped.has(id))
}

/**
 * Adds the next keys. If two members make them at once, the second entry has no effect. If a member
 * was admitted in the meantime, it doesn't have these keys, so new ones are needed again.
 */
export function applyKeys(state: ClusterState, next: KeySet): ClusterState | IgnoredEntryReason {
  if (next.number !== (state.keys.at(-1)?.number ?? 0) + 1) return "stale-keys"
  const keys = neededKeySets({ ...state, keys: [...state.keys, next] })
  return { ...state, keys, hasStaleKeys: !isForAll(next, state) }
}

/** Adds the keys that come with a removal. They must be wrapped for all remaining members. */
export function withNextKeys(state: ClusterState, next: KeySet): ClusterState | IgnoredEntryReason {
  return isForAll(next, state) ? applyKeys(state, next) : "stale-keys"
}

export function withWraps(
  keys: readonly KeySet[],
  { member: { id: member }, wraps }: EntryOf<"admit">,
): readonly KeySet[] {
  return keys.map((one) => {
    const wrap = wraps.find(({ key }) => key === one.number)
    if (wrap === undefined) return one
    const { access, refresh } = wrap
    return { ...one, wraps: [...one.wraps, { member, access, refresh }] }
  })
}

export function withoutWraps(keys: readonly KeySet[], id: MemberId | null): readonly KeySet[] {
  return keys.map((one) => ({ ...one, wraps: one.wraps.filter(({ member }) => member !== id) }))
}

// Decides when the token keys are wrapped with X25519 and ML-KEM-768 together (a hybrid, RFC 9794).
// If somebody records a key that is wrapped with X25519 alone, a future quantum computer may
// decrypt it. A single such wrap is enough to read the tokens. So the wraps of a key set are either
// hybrid for all members, or for none.
//
// This begins at level 2 of the log. There each member publishes its hybrid key once. When the last
// one has done so, new token keys are made.

/** The first byte of a hybrid wrap. */
export const HYBRID_WRAP_TAG = 2

/**
 * Larger clusters don't use hybrid keys. Each key and each wrap takes 1.2 KB, and a snapshot
 * contains several key sets, so there would be no room for the tokens. With this number of members
 * there is still enough room if the cluster grows to its limit later.
 */
export const HYBRID_MEMBERS_MAX = 16

type Cluster = Pick<ClusterState, "level" | "members">

/** True if members should publish their hybrid keys. */
export function takesHybridKeys({ level, members }: Cluster): boolean {
  return levelOf({ level }) >= 2 && members.length <= HYBRID_MEMBERS_MAX
}

/** Returns the members that still have to publish their hybrid key. */
export function withoutHybridKey({ members }: Pick<Cluster, "members">): readonly MemberInfo[] {
  return members.filter(
    ({ capability, hybridKey }) => capability !== "witness" && hybridKey === undefined,
  )
}

/** True if token keys that are made now get hybrid wraps. */
export function usesHybridWraps(cluster: Cluster): boolean {
  return takesHybridKeys(cluster) && withoutHybridKey(cluster).length === 0
}

function isHybrid({ wraps }: KeySet): boolean {
  return wraps
    .flatMap(({ access, refresh }) => [access, refresh])
    .every((wrap) => wrap === null || wrap[0] === HYBRID_WRAP_TAG)
}

/**
 * True if the newest token keys have hybrid wraps. The next tokens are encrypted with these keys.
 */
export function hasHybridKeys({ keys }: Pick<ClusterState, "keys">): boolean {
  const newest = keys.at(-1)
  return newest !== undefined && isHybrid(newest)
}

/**
 * True if the newest token keys have hybrid wraps, and those of the current tokens too. Then
 * recorded traffic is of no use to a quantum computer.
 */
export function hasHybridTokens({ keys, pair }: Pick<ClusterState, "keys" | "pair">): boolean {
  const used = [pair?.accessBox.key, pair?.refreshBox.key]
  return hasHybridKeys({ keys }) && keys.every((one) => isHybrid(one) || !used.includes(one.number))
}

/**
 * Adds a member's hybrid key. A member publishes it only once, because the key is derived from its
 * identity and never changes.
 */
export function applyHybridKey(
  state: ClusterState,
  { hybridKey, member: id }: EntryOf<"hybrid-key">,
): ClusterState | IgnoredEntryReason {
  if (!mustPublishHybridKey(state, id)) return "not-allowed"
  const members = state.members.map((one) => (one.id === id ? { ...one, hybridKey } : one))
  return { ...state, members }
}

/**
 * True if this member still has to publish its hybrid key. Witnesses don't have to, because they
 * get no token keys.
 */
export function mustPublishHybridKey(cluster: Cluster, id: MemberId): boolean {
  return takesHybridKeys(cluster) && withoutHybridKey(cluster).some((one) => one.id === id)
}

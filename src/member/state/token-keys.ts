/**
 * Makes the keys that encrypt the tokens in the log, and wraps them for each member that may open
 * them: `full` members get both keys, `owner-only` members only the one for access tokens,
 * witnesses none. `core/refresh/state/token-keys.ts` decides for which of a member's public keys
 * they are wrapped.
 */

import { QuorateError } from "../../core/base/errors.ts"
import { usesHybridWraps } from "../../core/refresh/state/token-keys.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import type {
  ClusterState,
  KeySet,
  EntryOf,
  MemberId,
  MemberInfo,
} from "../../core/refresh/types.ts"
import type { Crypto, KeyPurpose, Keyring, WrapPurpose } from "../../core/ports/crypto.ts"
import { levelOf } from "../../core/refresh/state/levels.ts"

const KEY_BYTES = 32

type Cluster = Pick<ClusterState, "level" | "members">

/** Makes the next set of keys, for all members. */
export function nextKeys(state: ClusterState, crypto: Crypto): KeySet {
  const number = (state.keys.at(-1)?.number ?? 0) + 1
  const both = crypto.randomBytes(2 * KEY_BYTES)
  const keys: Readonly<Record<WrapPurpose, Uint8Array>> = {
    access: both.subarray(0, KEY_BYTES),
    refresh: both.subarray(KEY_BYTES),
    both,
  }
  const wrapsOf = (member: MemberInfo): Wraps =>
    wrapsWith(state, member, (purpose) => {
      const context = wrapContext(state.clusterId, number, purpose, member.id)
      return crypto.sealTo(publicKeyOf(state, member), keys[purpose], context)
    })
  return {
    number,
    wraps: state.members.map((member) => ({ member: member.id, ...wrapsOf(member) })),
  }
}

/**
 * Wraps the existing keys that a new member needs: the newest ones, and the keys of what it will
 * read in the log.
 *
 * @throws QuorateError `DECLINED` (refused) when this member has not got the keys itself.
 */
export function wrapKeysForNewMember(
  state: ClusterState,
  keyring: Keyring,
  member: MemberInfo,
): EntryOf<"admit">["wraps"] {
  const { clusterId, keys, level, pair, provider } = state
  const others = state.members.filter(
    ({ id }) => publicKeyFromMemberId(id) !== publicKeyFromMemberId(member.id),
  )
  const publicKey = publicKeyOf({ level, members: [...others, member] }, member)
  const used = [keys.at(-1)?.number, pair?.accessBox.key, pair?.refreshBox.key]
  const numbers = new Set([...used, provider?.secretBox?.key].filter((one) => one !== undefined))
  return [...numbers].map((key) => ({
    key,
    ...wrapsWith(state, member, (purpose) => {
      const missing = KEYS_IN_WRAP[purpose].find((keyPurpose) => !keyring.has(key, keyPurpose))
      if (missing !== undefined) throw noKeysToShare(missing)
      const context = wrapContext(clusterId, key, purpose, member.id)
      return keyring.wrap(key, purpose, publicKey, context)
    }),
  }))
}

function publicKeyOf(cluster: Cluster, { encryptionKey, hybridKey }: MemberInfo): Uint8Array {
  return usesHybridWraps(cluster) && hybridKey !== undefined ? hybridKey : encryptionKey
}

function noKeysToShare(purpose: string): QuorateError {
  const message = `this member has no ${purpose} keys that it could share`
  return new QuorateError("DECLINED", "refused", message, {
    hint: "admit the new member from a member that can refresh tokens",
  })
}

// The wraps that a member gets of a key set: which keys are in each, and what the wrap is bound to.

export type Wraps = Pick<KeySet["wraps"][number], KeyPurpose>

/**
 * Returns what a wrapped key is bound to. It can't be passed off as another key, or as another
 * member's.
 */
export function wrapContext(
  clusterId: string,
  number: number,
  purpose: string,
  id: MemberId,
): string {
  return `quorate key ${clusterId} ${number} ${purpose} ${id}`
}

/**
 * From level 2 of the log on, one wrap has both keys of a member, because a hybrid wrap is long
 * whatever is in it.
 */
function wrapsWith(
  state: ClusterState,
  { capability }: MemberInfo,
  wrap: (purpose: WrapPurpose) => Uint8Array,
): Wraps {
  if (capability === "witness") return { access: null, refresh: null }
  if (capability === "owner-only") return { access: wrap("access"), refresh: null }
  if (levelOf(state) >= 2) return { access: null, refresh: wrap("both") }
  return { access: wrap("access"), refresh: wrap("refresh") }
}

/** The wraps that {@link wrapsWith} made, with the keys in each. */
export function listWrapsByPurpose(
  { access, refresh }: Wraps,
  state: ClusterState,
): readonly { readonly purpose: WrapPurpose; readonly sealed: Uint8Array | null }[] {
  if (levelOf(state) >= 2 && access === null) return [{ purpose: "both", sealed: refresh }]
  return [
    { purpose: "access", sealed: access },
    { purpose: "refresh", sealed: refresh },
  ]
}

/** The keys in a wrap, in their order. */
export const KEYS_IN_WRAP: Readonly<Record<WrapPurpose, readonly KeyPurpose[]>> = {
  access: ["access"],
  refresh: ["refresh"],
  both: ["access", "refresh"],
}

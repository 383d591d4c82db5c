/**
 * Lets a device accept the object of a writer whose admission it has missed. Each writer signs the
 * list of the full members that it knows, and the object keeps each writer's last list. A member
 * can read the object only after a writer has listed it, so the lists form a chain from any earlier
 * writer to the present one.
 *
 * A list proves both the admission and the rights, and gives its author no new power: a full member
 * can admit any device. The audit log can't serve here, because it names the rights only once it is
 * hardened, and forgets old admissions.
 */

import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { findMemberWithSameKey, wasRemoved } from "../../core/refresh/state/members.ts"
import type { ClusterState, MemberId } from "../../core/refresh/types.ts"
import { utf8 } from "../../io/crypto/aead.ts"
import type { MembersFile } from "../../io/wire/members.ts"
import { type Endorsement, ENDORSEMENTS_MAX } from "../../io/wire/witness-object.ts"

export interface Device {
  readonly crypto: Crypto
  readonly founders: MembersFile
  readonly identity: Identity
  readonly self: MemberId
}

/** What the reader of an object knows by itself. No endorsement overrides it. */
export interface KnownMembers {
  /** True for a full member. */
  readonly believes: (id: MemberId) => boolean
  readonly state: Pick<ClusterState, "members" | "removed">
}

/** Replaces this device's list. If there are too many, that of the earliest writer is dropped. */
export function withEndorsement(
  earlier: readonly Endorsement[],
  members: readonly MemberId[],
  device: Device,
): readonly Endorsement[] {
  const { identity, self: by } = device
  const signature = identity.sign(statement({ by, members }, device))
  const others = earlier.filter(
    (one) => publicKeyFromMemberId(one.by) !== publicKeyFromMemberId(by),
  )
  return [...others, { by, members, signature }].slice(-ENDORSEMENTS_MAX)
}

/**
 * True if a chain of signed lists leads from a known full member to `writer`. It passes through no
 * member that is known to be removed, read-only or a witness.
 */
export function isEndorsed(
  writer: MemberId,
  endorsements: readonly Endorsement[],
  { believes, state }: KnownMembers,
  device: Device,
): boolean {
  const keys = new Set<string>()
  const isUnknown = (id: MemberId): boolean =>
    !wasRemoved(state, id) && findMemberWithSameKey(state, id) === undefined
  const trusted = new Set(endorsements.filter(({ by }) => believes(by)))
  // This loop also visits lists that are added while it runs.
  for (const one of trusted) {
    const key = publicKeyFromMemberId(one.by)
    if (!device.crypto.verify(key, statement(one, device), one.signature)) continue
    for (const id of one.members.filter(isUnknown)) keys.add(publicKeyFromMemberId(id))
    for (const next of endorsements) if (keys.has(publicKeyFromMemberId(next.by))) trusted.add(next)
  }
  return keys.has(publicKeyFromMemberId(writer))
}

function statement({ by, members }: Omit<Endorsement, "signature">, device: Device): Uint8Array {
  const { clusterId } = device.founders
  return utf8(`quorate full members 1\n${clusterId}\n${JSON.stringify([by, members])}`)
}

/** What the status of a cluster says about its members: their keys, kinds and inviters. */

export { transitiveInvitees } from "../core/refresh/state/inviters.ts"
export { isStorageWitness, publicKeyFromMemberId } from "../core/refresh/state/member-id.ts"
export { HYBRID_MEMBERS_MAX } from "../core/refresh/state/token-keys.ts"
export type { Capability } from "../core/refresh/types.ts"
export { fingerprint } from "../io/crypto/member-key.ts"
export { membersWithUnknownInviter } from "../session/devices/remove-invited.ts"

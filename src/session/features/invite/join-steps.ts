/** The steps of a join with a ticket or a code that are the same for a closed and an open profile. */

import { createHash } from "node:crypto"

import { invariant } from "../../../core/base/assert.ts"
import { equalBytes } from "../../../core/base/bytes.ts"
import { tryOrNull } from "../../../core/base/errors.ts"
import { awaitLazyImport } from "../../../core/base/late.ts"
import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import { fingerprint } from "../../../io/crypto/member-key.ts"
import { looksLikeCode, parseCode } from "../../../io/crypto/short-code.ts"
import { parseTicket, type Ticket } from "../../../io/crypto/ticket.ts"
import { keepAliveDuring } from "../../../io/machine/keep-alive.ts"
import { profileDirectory } from "../../../io/machine/profile.ts"
import { sqliteView } from "../../../io/storage/sqlite.ts"
import { decodeAdmission } from "../../../io/wire/admission.ts"
import { asMultiaddr } from "../../../io/wire/options/typed-address.ts"
import type { ClusterStatus, JoinClusterOptions, Joined } from "../../contracts/types.ts"
import type { Candidate, MoreBlobs } from "./prepare-join.ts"
import { storageNamedBy } from "../../profile/setup/ticket-storage.ts"

export interface Admitted {
  readonly joined: Joined
  readonly admission: Uint8Array
  readonly more: MoreBlobs
}

/** Returns null for a code. @throws QuorateError `BAD_TICKET`. */
export function ticketIn(text: string): Ticket | null {
  return looksLikeCode(text) ? null : parseTicket(text)
}

/** False if the ticket has expired, or isn't one. A code doesn't say when it expires. */
export function mayBeUsable(text: string): boolean {
  return tryOrNull(() => (ticketIn(text)?.expiresAtMs ?? Infinity) > Date.now()) === true
}

/** True if this ticket or code has admitted the profile, even if it was removed since. */
export function hasJoinedWith({ profile, ticket }: JoinClusterOptions): boolean {
  const saved = sqliteView(profileDirectory(profile).stateDb).readBlob("ticket")
  return saved !== null && equalBytes(saved, hashOf(ticket))
}

/** Returns the result of the join that {@link hasJoinedWith} has found, as far as it is known. */
export function earlierJoin(
  { profile, ticket }: JoinClusterOptions,
  { members }: ClusterStatus,
): Joined {
  const admission = sqliteView(profileDirectory(profile).stateDb).readBlob("admission")
  invariant(admission !== null, "a ticket is saved together with its admission")
  const { member: id } = decodeAdmission(admission)
  const invitedBy = members.find(({ self }) => self)?.invitedBy
  const key = ticketIn(ticket)?.inviter ?? publicKeyFromMemberId(invitedBy ?? "")
  const name = members.find((one) => publicKeyFromMemberId(one.id) === key)?.name ?? ""
  const inviter = { name, did: key && `did:key:${key}`, fingerprint: key && fingerprint(key) }
  return { inviter, id, fingerprint: fingerprint(publicKeyFromMemberId(id)) }
}

/** The same for every way to type it. @throws QuorateError `BAD_TICKET`. */
function hashOf(text: string): Uint8Array {
  const { secret } = ticketIn(text) ?? parseCode(text)
  return createHash("sha256")
    .update(`quorate joined with ${String(secret)}`)
    .digest()
}

/**
 * If the inviter dials this device, its members will do the same later, at the same port. A device
 * that is dialled over IPv6 listens on IPv4 too, as every other device does.
 */
export function listenFor(ticket: Ticket | null): readonly string[] | undefined {
  const wildcard = ticket?.listen
  if (wildcard === undefined) return undefined
  return [...new Set([wildcard.replace("/ip6/::/", "/ip4/0.0.0.0/"), wildcard])]
}

/** Presents the ticket to its inviter. Writes nothing. The network's code must be loaded. */
export async function requestAdmission(
  { identity, newcomer }: Pick<Candidate, "identity" | "newcomer">,
  { cluster, listen, profile, progress, signal, ticket: text, waiting }: JoinClusterOptions,
): Promise<Admitted> {
  const { presentTicket } = await awaitLazyImport(import("./present-ticket.ts"))
  const [ticket, own] = [ticketIn(text), fingerprint(identity.memberKey)]
  const { capability: _, ...applicant } = newcomer
  const presented = presentTicket(ticket ?? text, {
    cluster,
    profile: profileDirectory(profile).path,
    listen: ticket?.listen === undefined ? [] : (listen ?? []).map(asMultiaddr),
    identity,
    applicant: { ...applicant, platform: process.platform },
    waiting: (inviter) => waiting?.(inviter, own),
    progress,
    ticketStorage:
      cluster?.witnessStorage == null ? (storageNamedBy(text) ?? undefined) : undefined,
    signal: signal ?? null,
  })
  const { admission, blobs, inviter } = await keepAliveDuring(presented)
  return {
    joined: { inviter, id: decodeAdmission(admission).member, fingerprint: own },
    admission,
    more: (sealed) => [["ticket", hashOf(text)], ...blobs(sealed)],
  }
}

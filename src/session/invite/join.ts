/**
 * Implements `joinCluster`: a new profile becomes a member of the cluster that the ticket comes
 * from. A profile that already has a cluster is rejected before anything is sent. Until the device
 * is admitted, only its own keys are written.
 */

import { fingerprint } from "../../io/crypto/member-key.ts"
import { looksLikeCode } from "../../io/crypto/short-code.ts"
import { parseTicket } from "../../io/crypto/ticket.ts"
import { profileDirectory } from "../../io/machine/profile.ts"
import { decodeAdmission } from "../../io/wire/admission.ts"
import { asMultiaddr } from "../../io/wire/options/typed-address.ts"
import type { Applicant } from "../../io/wire/pairing.ts"
import { checkProfileOption } from "../check-options.ts"
import { keepAliveDuring } from "../keep-alive.ts"
import { hasRecord } from "../profile/settings.ts"
import type { JoinClusterOptions, Joined } from "../types.ts"
import { prepareJoin } from "./prepare-join.ts"
import { fetchTicketForCode } from "./short-code.ts"
import { joinWithTicket } from "./ticket-client.ts"

/** See `session/open.ts`. */
export async function joinCluster(options: JoinClusterOptions): Promise<Joined> {
  const { signal, ticket: given, waiting, ...profile } = options
  const isCode = looksLikeCode(given)
  // Rejects a text that isn't a ticket before a directory is made for the profile.
  const direct = isCode ? null : parseTicket(given)
  // If the inviter dials this device, its members will do the same later, at the same port.
  const listen = profile.listen ?? listenFor(direct?.listen)
  const joining = await prepareJoin({ ...profile, listen, signal })
  try {
    const { identity } = joining
    const own = fingerprint(identity.memberKey)
    const { capability: _, ...newcomer } = joining.newcomer
    const applicant: Applicant = { ...newcomer, platform: process.platform }
    const presented = joinWithTicket({
      ticket: direct ?? (await fetchTicketForCode(given, signal)),
      listen: direct?.listen === undefined ? [] : (listen ?? []).map(asMultiaddr),
      identity,
      applicant,
      waiting: (inviter) => waiting?.(inviter, own),
      signal: signal ?? null,
    })
    const { admission, inviter } = await keepAliveDuring(presented)
    joining.complete(admission)
    return { inviter, id: decodeAdmission(admission).member, fingerprint: own }
  } finally {
    joining[Symbol.dispose]()
  }
}

export function hasCluster(options: Pick<JoinClusterOptions, "profile">): boolean {
  return hasRecord(profileDirectory(checkProfileOption(options)))
}

/** A device that is dialled over IPv6 listens on IPv4 too, as every other device does. */
function listenFor(wildcard: string | undefined): readonly string[] | undefined {
  if (wildcard === undefined) return undefined
  return [...new Set([wildcard.replace("/ip6/::/", "/ip4/0.0.0.0/"), wildcard])]
}

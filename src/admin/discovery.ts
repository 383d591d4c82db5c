/**
 * Looks for a profile's other devices on behalf of its member, which may run in another process.
 * The member gets their addresses through files that the members on one machine share.
 */

import type { Ticket } from "../io/crypto/ticket.ts"
import { openProfileDirectory } from "../io/machine/profile.ts"
import { createMdnsResponder, type MdnsResponder, queryMdns } from "../io/network/mdns.ts"
import { sqliteView } from "../io/storage/sqlite.ts"
import {
  inviterAddresses,
  type LocalDiscovery,
  localDiscovery,
} from "../session/process/member/discovery.ts"
import { blobText } from "../session/profile/setup/blob-text.ts"
import { savedProfile } from "../session/profile/setup/profile.ts"
import { openKey } from "../session/profile/setup/settings.ts"

export interface DeviceSearch extends Pick<LocalDiscovery, "ask" | "keep" | "remove"> {
  /** Responds to devices that ask for this one. */
  readonly answer: (addresses: () => readonly string[]) => MdnsResponder | undefined
  /** Saves where the ticket's inviter is now, with the ports at which it was last known. */
  readonly keepInviter: (ticket: Ticket) => void
}

/** Returns null if the profile isn't set up. */
export async function openDeviceSearch(profile: string): Promise<DeviceSearch | null> {
  const directory = openProfileDirectory(profile)
  const saved = savedProfile(directory, await openKey(directory))
  if (saved === null) return null
  const { answer, ask, keep, remove } = localDiscovery({
    clusterId: saved.record.clusterId,
    lan: { answer: createMdnsResponder, ask: queryMdns },
  })
  return {
    ask,
    keep,
    remove,
    answer: (addresses) => answer(saved.identity.memberKey, addresses),
    keepInviter(ticket) {
      const known = blobText(sqliteView(directory.stateDb), "whereabouts")
      keep(ticket.inviter, inviterAddresses(ticket, known))
    },
  }
}

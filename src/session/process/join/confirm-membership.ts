/**
 * A device that was removed while it was off still takes itself for a member, and would turn down
 * the ticket that invites it again. So it asks its cluster first.
 */

import { isQuorateError } from "../../../core/base/errors.ts"
import { QUORUM_SEARCH_MS } from "../../../core/status/fail-fast.ts"
import type { Ticket } from "../../../io/crypto/ticket.ts"
import { openProfileDirectory } from "../../../io/machine/profile.ts"
import { sqliteView } from "../../../io/storage/sqlite.ts"
import { inviterAddresses, localDiscovery } from "../member/discovery.ts"
import { openSession } from "../open/open-profile.ts"
import { blobText } from "../../profile/setup/blob-text.ts"
import { isInUse, isOnlyDevice } from "../../profile/state/joinable.ts"
import { type Profile, savedProfile } from "../../profile/setup/profile.ts"
import { openKey } from "../../profile/setup/settings.ts"
import { isAnotherConnected, isReady, waitUntil } from "../../features/status/wait-for-status.ts"
import type { ClusterStatus, JoinClusterOptions } from "../../contracts/types.ts"

/** The application's own policy isn't known here, so this one risks nothing. */
const CAUTIOUS = { fallback: "never", lastResort: "ask", idleLimitMs: 0 } as const

/**
 * Runs the member until it has heard from its cluster, or has searched in vain. If it was removed,
 * the profile says so afterwards.
 *
 * @param ticket null for a code.
 * @throws the signal's reason.
 */
export async function confirmMembership(
  options: JoinClusterOptions,
  ticket: Ticket | null,
): Promise<void> {
  const { asking, key, profile, signal = new AbortController().signal } = options
  const directory = openProfileDirectory(profile)
  if (!isInUse(directory) || isOnlyDevice(directory)) return
  try {
    const sealed = await openKey(directory, { asking, key, signal })
    const saved = savedProfile(directory, sealed)
    if (ticket !== null && saved !== null) noteInviter(saved, ticket)
    const choices = {
      isShortLived: true,
      key: sealed,
      patienceMs: QUORUM_SEARCH_MS,
      refreshes: false,
    }
    const session = await openSession({ ...CAUTIOUS, key, profile, signal }, choices)
    try {
      await waitUntil(session, signal, QUORUM_SEARCH_MS, hasHeard)
    } finally {
      await session.close()
    }
  } catch (error) {
    // The profile then counts as a member, and its next session reports the problem.
    if (!isQuorateError(error)) throw error
  }
}

function hasHeard(status: ClusterStatus): boolean {
  return status.cause === "removed" || (isReady(status) && isAnotherConnected(status))
}

/** The inviter may have a new address by now. */
function noteInviter({ directory, record }: Profile, ticket: Ticket): void {
  const near = localDiscovery({ clusterId: record.clusterId, lan: null })
  const addresses = inviterAddresses(ticket, blobText(sqliteView(directory.stateDb), "whereabouts"))
  if (addresses.length > 0)
    near.keep(ticket.inviter, [...new Set([...addresses, ...near.find(ticket.inviter)])])
}

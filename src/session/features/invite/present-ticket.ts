/** Gets an admission for a ticket or a code. It needs neither the profile's lock nor its files. */

import { isQuorateError } from "../../../core/base/errors.ts"
import type { Ticket } from "../../../io/crypto/ticket.ts"
import { openLog } from "../../../io/machine/log.ts"
import { storageCheckVariables } from "../../../io/machine/storage-check.ts"
import { witnessRequest } from "../../../io/witness-storage/bucket-environment.ts"
import { throwIfSynced } from "../../../io/witness-storage/local-path.ts"
import { callListener } from "../../contracts/call-listener.ts"
import type { Inviter, JoinClusterOptions, JoinStep } from "../../contracts/device-types.ts"
import {
  completeUrl,
  mailboxName,
  type NamedStorage,
  objectName,
  objectsOf,
  storageBlobs,
  storageFailure,
} from "../../profile/setup/storage-access.ts"
import { asStorageError } from "./mailbox.ts"
import type { MoreBlobs } from "./prepare-join.ts"
import { fetchTicketForCode } from "./short-code.ts"
import { type JoinStorage, joinWithTicket, type JoinWithTicketOptions } from "./ticket-client.ts"

export interface PresentOptions
  extends Omit<JoinWithTicketOptions, "storage" | "ticket">, Pick<JoinClusterOptions, "cluster"> {
  /** The profile's real path. git must not get its credentials from that profile. */
  readonly profile: string
}

export interface Presented {
  readonly inviter: Inviter
  readonly admission: Uint8Array
  /** To be saved with the admission: the storage, if this device has proved its access to it. */
  readonly blobs: MoreBlobs
}

/**
 * @param given a ticket, or the text of a code.
 * @throws QuorateError as {@link joinWithTicket} does; `INVALID_OPTIONS` for the storage's URL.
 */
export async function presentTicket(
  given: Ticket | string,
  { cluster, profile, progress: listener, ...options }: PresentOptions,
): Promise<Presented> {
  const ticket =
    typeof given === "string" ? await fetchTicketForCode(given, options.signal ?? undefined) : given
  // The ticket's own URL is never used, because git would contact it with the user's credentials.
  const named = ticket.storage === undefined ? null : namedStorage(cluster)
  const closing = new AbortController()
  try {
    const storage = named === null ? undefined : open(named, ticket, profile, closing.signal)
    const progress = listener && ((step: JoinStep): void => callListener(listener, step))
    const joined = await joinWithTicket({ ...options, ticket, storage, progress })
    const blobs: MoreBlobs = (sealed) =>
      named !== null && joined.hasUsedStorage ? storageBlobs(named, sealed) : []
    return { inviter: joined.inviter, admission: joined.admission, blobs }
  } finally {
    closing.abort()
  }
}

function namedStorage(cluster: PresentOptions["cluster"]): NamedStorage | null {
  const { witnessKeys, witnessSshCommand, witnessStorage } = cluster ?? {}
  if (witnessStorage == null) return null
  const request = witnessRequest(witnessStorage, witnessKeys, witnessSshCommand)
  try {
    throwIfSynced(completeUrl(request.url))
  } catch (error) {
    throw isQuorateError(error) ? error : storageFailure(asStorageError(error))
  }
  return request
}

function open(
  { keys, sshCommand, url }: NamedStorage,
  { inviter }: Ticket,
  profile: string,
  closing: AbortSignal,
): JoinStorage {
  const access = { keys: () => (keys === undefined ? [] : [keys]), sshCommand }
  const objectAt = objectsOf(url, access, openLog(undefined), closing)
  const variables = storageCheckVariables(profile)
  return {
    mailbox: objectAt(mailboxName(inviter), variables),
    witnessOf: (clusterId) => objectAt(objectName(clusterId), variables),
  }
}

/**
 * What a new member must know before it has the log: who founded the cluster, its own ID, and the
 * other members' addresses. Only this file reads and writes these bytes. All other code just passes
 * them on.
 */

import * as z from "zod"
import { QuorateError } from "../../core/base/errors.ts"
import { MEMBERS_MAX } from "../../core/refresh/state/members.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { PeerAddress } from "../../core/ports/transport.ts"
import { type MembersFile, parseMembers, printMembers } from "./members.ts"
import { pack, unpack } from "./pack.ts"
import { addresses, check, count, id } from "./schemas.ts"

/**
 * Another member. The new member trusts the contacts until it has the log, which names all members.
 */
export interface Contact extends PeerAddress {
  readonly isFull: boolean
  readonly votes: boolean
}

export interface Admission {
  /** The ID of the new member. */
  readonly member: MemberId
  /** How often the cluster was recovered from a lost quorum before this admission. */
  readonly incarnation: number
  /** The level of the log. It is absent for level 1. */
  readonly level?: number | undefined
  /** The members with which the log began. Some of them may have left since. */
  readonly founders: MembersFile
  /** The current members and their addresses. */
  readonly contacts: readonly Contact[]
}

const BYTES_MAX = 262_144

const admission = z.strictObject({
  version: z.literal(1),
  member: id,
  incarnation: count,
  level: z.int().min(2).optional(),
  founders: z.string(),
  contacts: z
    .array(z.strictObject({ id, addresses, isFull: z.boolean(), votes: z.boolean() }))
    .max(MEMBERS_MAX),
})

export function encodeAdmission({ founders, ...rest }: Admission): Uint8Array {
  return pack({ version: 1, ...rest, founders: printMembers(founders) }, BYTES_MAX)
}

/** @throws QuorateError `INVALID_OPTIONS` for anything that isn't an admission. */
export function decodeAdmission(bytes: Uint8Array): Admission {
  try {
    const { version: _, founders, ...rest } = check(admission, unpack(bytes, BYTES_MAX))
    return { ...rest, founders: parseMembers(founders) }
  } catch (error) {
    const message = "this isn't an admission to a cluster"
    throw new QuorateError("INVALID_OPTIONS", "usage", message, { cause: error })
  }
}

/**
 * Reads and writes the list of a cluster's founders, which is in members files and in admissions.
 * If a file has several mistakes, all of them are reported at once. `src/io/crypto` checks whether
 * a key is valid.
 */

import * as z from "zod"
import { parseJson } from "../../core/oauth/json.ts"
import { genesis } from "../../core/raft/durability.ts"
import type { PersistedState } from "../../core/raft/types.ts"
import { firstIdOf, MEMBERS_MAX } from "../../core/refresh/state/members.ts"
import type { MemberId, MemberInfo } from "../../core/refresh/types.ts"
import type { Newcomer } from "../../core/ports/commands.ts"
import { validateUserInput, invalidOptions } from "./problems.ts"
import { addresses, capability } from "./schemas.ts"

export interface FoundingMember extends Omit<Newcomer, "hybridKey" | "level"> {
  readonly role: "voter" | "learner"
}

/** The founders of a cluster: 1 to 128 members, of which at least one is a voter. */
export interface MembersFile {
  /** 32 hexadecimal digits. */
  readonly clusterId: string
  readonly members: readonly FoundingMember[]
}

export const INVALID_MEMBERS_FILE_TEXT = "the members file is invalid"
const FILE_CHARACTERS_MAX = 262_144

/** Checks only the form of a key. `src/io/crypto` checks the key itself. @internal */
export const memberKey: z.ZodType<string> = z
  .string()
  .regex(/^z6Mk[1-9A-HJ-NP-Za-km-z]{44}$/, "must be a member key (z6Mk...)")

const member = z.strictObject({
  key: memberKey,
  name: z.string().min(1).max(64),
  encryption_key: z
    .string()
    .regex(/^[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]$/, "must be 32 bytes in base64url"),
  addresses,
  role: z.literal(["voter", "learner"]).default("voter"),
  capability: capability.default("full"),
})

const file = z
  .strictObject({
    cluster_id: z.string().regex(/^[0-9a-f]{32}$/, "must be 32 lower-case hexadecimal digits"),
    members: z.array(member).min(1).max(MEMBERS_MAX),
  })
  .superRefine(({ members }, context) => {
    for (const field of ["key", "encryption_key", "name"] as const) {
      members.forEach((founder, at) => {
        const first = members.findIndex((other) => other[field] === founder[field])
        if (first === at) return
        const message = `is the same as members.${first}.${field}`
        context.addIssue({ code: "custom", path: ["members", at, field], message })
      })
    }
    if (!members.some((founder) => founder.role === "voter")) {
      const message = "must have at least one voter"
      context.addIssue({ code: "custom", path: ["members"], message })
    }
  })

/**
 * Reads the text of a members file.
 *
 * @throws QuorateError `INVALID_OPTIONS` that names every problem with its field.
 */
export function parseMembers(text: string): MembersFile {
  if (text.length > FILE_CHARACTERS_MAX)
    throw invalidOptions(INVALID_MEMBERS_FILE_TEXT, `longer than ${FILE_CHARACTERS_MAX}`)
  const value = parseJson(text)
  if (value === undefined) throw invalidOptions(INVALID_MEMBERS_FILE_TEXT, "not JSON")
  return checkMembers(value)
}

/** Does the same for JSON that is already parsed. */
export function checkMembers(value: unknown): MembersFile {
  const { cluster_id: clusterId, members } = validateUserInput(
    file,
    value,
    INVALID_MEMBERS_FILE_TEXT,
  )
  return {
    clusterId,
    members: members.map(({ encryption_key, ...rest }) => ({
      ...rest,
      encryptionKey: new Uint8Array(Buffer.from(encryption_key, "base64url")),
    })),
  }
}

/**
 * Returns the members with which the log begins. They have no addresses, because each founder may
 * have other addresses in its file, and the log must be the same for all.
 */
export function foundingMembers({ members }: MembersFile): readonly MemberInfo[] {
  return members.map(({ key, name, capability: may, encryptionKey }) => ({
    id: firstIdOf(key),
    name,
    capability: may,
    encryptionKey,
  }))
}

/** Returns the first Raft state of a founder, before it has run. */
export function founderRaftState({ members }: MembersFile): PersistedState {
  const ids = (role: "voter" | "learner"): readonly MemberId[] =>
    members
      .filter((founder) => founder.role === role)
      .map(({ key }) => firstIdOf(key))
      .toSorted()
  return genesis({ voters: ids("voter"), learners: ids("learner") }, new Uint8Array())
}

/** Returns the text that {@link parseMembers} reads. */
export function printMembers({ clusterId, members }: MembersFile): string {
  const written = members.map(({ encryptionKey, ...rest }) => ({
    ...rest,
    encryption_key: Buffer.from(encryptionKey).toString("base64url"),
  }))
  return JSON.stringify({ cluster_id: clusterId, members: written })
}

/**
 * Returns the text whose digest identifies a cluster's founders. It must be the same for every
 * founder. So it contains neither addresses nor names, which can differ between their files, and
 * the order of the file doesn't matter.
 */
export function genesisText(founders: MembersFile): string {
  const lines = founders.members.map((one) =>
    [one.key, Buffer.from(one.encryptionKey).toString("hex"), one.role, one.capability].join(" "),
  )
  return ["quorate-genesis-1", founders.clusterId, ...lines.toSorted(), ""].join("\n")
}

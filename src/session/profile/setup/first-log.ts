/**
 * Writes the first entries of a member's log, and finds the member's ID in them. The member is
 * either a founder (alone or listed in a members file) or was admitted later. These entries never
 * change.
 */

import { createHash } from "node:crypto"
import { existsSync } from "node:fs"

import { QuorateError, usageError, refusedError } from "../../../core/base/errors.ts"
import { decodeText } from "../../../io/files/text-encoding.ts"
import { firstIdOf } from "../../../core/refresh/state/members.ts"
import type { MemberId } from "../../../core/refresh/types.ts"
import { publicKeyOf } from "../../../io/crypto/member-key.ts"
import { readWithin } from "../../../io/files/read-within.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import { type Admission, decodeAdmission } from "../../../io/wire/admission.ts"
import { founderRaftState, genesisText, type MembersFile } from "../../../io/wire/members.ts"
import { readMembersFile } from "../../../io/wire/options/members-file.ts"
import { blobText } from "./blob-text.ts"
import type { Profile } from "./profile.ts"

export interface FirstLog extends Omit<Admission, "member"> {
  readonly self: MemberId
  /** The hash of the founders. Members with different founders would count different quorums. */
  readonly digest: string
}

/**
 * @param members the path of the members file. If null, the profile's own file is used if there is
 *   one.
 * @throws QuorateError `INVALID_OPTIONS` naming the file and the field; `NOT_A_MEMBER`.
 */
export function establishFirstLog(
  profile: Profile,
  storage: Storage,
  members: string | null,
): FirstLog {
  const genesis = readFirstLog(profile, storage, members)
  const digest = createHash("sha256").update(genesisText(genesis.founders)).digest("hex")
  bootstrap(storage, { ...genesis, digest }, profile.directory.path)
  return { ...genesis, digest }
}

/** Does the same as {@link establishFirstLog}, but writes nothing and returns no digest. */
export function readFirstLog(
  profile: Profile,
  storage: Pick<Storage, "readBlob">,
  members: string | null,
): Omit<FirstLog, "digest"> {
  const admission = storage.readBlob("admission")
  if (admission !== null) return logOfJoined(profile, admission, members)
  return logOfFounder(profile, members, storage.readBlob("genesis") === null)
}

/**
 * Also handles a founder that lost its log: it was readmitted under a new ID, but is still opened
 * with the same members file.
 */
function logOfJoined(
  { directory }: Profile,
  admission: Uint8Array,
  members: string | null,
): Omit<FirstLog, "digest"> {
  const { member: self, ...known } = decodeAdmission(admission)
  if (members !== null && readMembers(members, false).clusterId !== known.founders.clusterId) {
    const message = `${members} describes a different cluster than the one that ${directory.path} belongs to`
    throw usageError(
      "INVALID_OPTIONS",
      message,
      "open it without `members`: the profile gets its members from the cluster",
    )
  }
  return { self, ...known }
}

function logOfFounder(
  profile: Profile,
  members: string | null,
  isNew: boolean,
): Omit<FirstLog, "digest"> {
  const founders = foundersOf(profile, members, isNew)
  const contacts = founders.members.map(({ addresses, capability, key, role }) => ({
    id: firstIdOf(key),
    addresses,
    isFull: capability === "full",
    votes: role === "voter",
  }))
  return { self: firstIdOf(profile.identity.memberKey), incarnation: 0, founders, contacts }
}

/** Returns the founders from the members file, or only this profile if there is no file. */
function foundersOf(profile: Profile, members: string | null, isNew: boolean): MembersFile {
  const path = members ?? profile.directory.membersFile
  if (members === null && !existsSync(path)) return onlyThisDevice(profile)
  const founders = readMembers(path, isNew)
  const me = founders.members.find(({ key }) => key === profile.identity.memberKey)
  if (me === undefined) {
    throw refusedError(
      "NOT_A_MEMBER",
      `${path} does not list this profile`,
      `add a member with the key ${profile.identity.memberKey}`,
    )
  }
  if (!Buffer.from(me.encryptionKey).equals(profile.identity.encryptionKey)) {
    const message = `${path} lists a different encryption_key for this profile`
    throw usageError(
      "INVALID_OPTIONS",
      message,
      `it is ${Buffer.from(profile.identity.encryptionKey).toString("base64url")}`,
    )
  }
  for (const { key } of founders.members) publicKeyOf(key)
  return founders
}

/**
 * The longest members file to read, in bytes. One with 128 members and their addresses takes a
 * fifth of this.
 */
const FILE_BYTES_MAX = 1_048_576

function readMembers(path: string, isNew: boolean): MembersFile {
  let bytes: Uint8Array | null
  try {
    bytes = readWithin(path, FILE_BYTES_MAX)
  } catch (error) {
    const message = `the members file ${path} cannot be read`
    throw new QuorateError("INVALID_OPTIONS", "usage", message, { cause: error })
  }
  if (bytes !== null) return readMembersFile(decodeText(bytes), isNew)
  const message = `the members file ${path} is longer than ${FILE_BYTES_MAX} bytes`
  throw usageError("INVALID_OPTIONS", message, "specify the file that lists the founding members")
}

function onlyThisDevice({ identity, record }: Profile): MembersFile {
  const { memberKey: key, encryptionKey } = identity
  return {
    clusterId: record.clusterId,
    members: [
      { key, name: record.name, encryptionKey, addresses: [], role: "voter", capability: "full" },
    ],
  }
}

/** Writes the founders to a new store. In an existing store the founders must be the same. */
function bootstrap(storage: Storage, { founders, digest }: FirstLog, path: string): void {
  const written = blobText(storage, "genesis")
  if (written !== null && written !== digest) {
    throw usageError(
      "INVALID_OPTIONS",
      `${path} was founded with other members`,
      "restore the members file that this profile was started with; names and addresses may change",
    )
  }
  if (written === null) storage.writeBlob("genesis", Buffer.from(digest, "utf8"))
  if (storage.load() !== null) return
  storage.bootstrap(founderRaftState(founders))
}

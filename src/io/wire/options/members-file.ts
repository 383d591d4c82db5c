/**
 * Reads a members file that a user has written. It may contain a comma too many, names such as
 * `did:key:...`, and addresses such as `192.0.2.1:4001`. These are converted here. Then
 * `members.ts` checks the content in the same way as that of other lists of members.
 */

import { encodingProblem, parseLooseJson } from "../../../core/base/loose-json.ts"
import { withoutPasteMarks } from "../../../core/base/typed.ts"
import { isJsonObject } from "../../../core/oauth/json.ts"
import { checkMembers, INVALID_MEMBERS_FILE_TEXT, type MembersFile } from "../members.ts"
import { invalidOptions } from "../problems.ts"
import { addressProblem, asMultiaddr } from "./typed-address.ts"

/**
 * @param isNew true if the file is for a new cluster. Then addresses that can never be connected
 *   to, such as `0.0.0.0` or port 0, are refused. Later they do no harm.
 * @throws QuorateError `INVALID_OPTIONS` that names every problem with its line or field.
 */
export function readMembersFile(text: string, isNew: boolean): MembersFile {
  const encoding = isNew ? encodingProblem(text) : null
  if (encoding !== null) throw invalidOptions(INVALID_MEMBERS_FILE_TEXT, encoding)
  const read = parseLooseJson(text)
  if (!read.ok) throw invalidOptions(INVALID_MEMBERS_FILE_TEXT, read.problem)
  const file = checkMembers(plain(read.value))
  const problems = file.members.flatMap(({ addresses }, member) =>
    addresses.flatMap((address, at) => {
      const problem = isNew ? addressProblem(address) : null
      return problem === null ? [] : [`members.${member}.addresses.${at}: ${problem}`]
    }),
  )
  if (problems.length > 0) throw invalidOptions(INVALID_MEMBERS_FILE_TEXT, problems.join("; "))
  return file
}

function plain(file: unknown): unknown {
  if (!isJsonObject(file)) return file
  const { cluster_id: id, members } = file
  return {
    ...file,
    cluster_id: cleaned(id, lowerCase),
    members: Array.isArray(members) ? members.map(plainMember) : members,
  }
}

function plainMember(member: unknown): unknown {
  if (!isJsonObject(member)) return member
  const { addresses, capability, encryption_key: encryptionKey, key, role } = member
  return {
    ...member,
    key: cleaned(key, (text) => text.replace(/^did:key:/i, "").replace(/#.*/s, "")),
    role: cleaned(role, lowerCase),
    capability: cleaned(capability, lowerCase),
    // Other programs write base64 with + and /, and with = at the end.
    encryption_key: cleaned(encryptionKey, (text) =>
      text
        .replaceAll("+", "-")
        .replaceAll("/", "_")
        .replace(/={1,2}$/, ""),
    ),
    addresses: Array.isArray(addresses)
      ? addresses.map((one: unknown) => cleaned(one, asMultiaddr))
      : addresses,
  }
}

/** Changes only texts. Anything else is rejected later, with the name of its field. */
function cleaned(value: unknown, change: (text: string) => string): unknown {
  return typeof value === "string" ? change(withoutPasteMarks(value)) : value
}

const lowerCase = (text: string): string => text.toLowerCase()

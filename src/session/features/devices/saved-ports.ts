/** Reads the members' ports from a profile. It is loaded late, because it needs the schemas. */

import { tryOrNull } from "../../../core/base/errors.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import type { ReportedAddresses } from "../../../io/network/peer-addresses.ts"
import { sqliteView } from "../../../io/storage/sqlite.ts"
import { blobText } from "../../profile/setup/blob-text.ts"
import { readFirstLog } from "../../profile/setup/first-log.ts"
import { savedProfile } from "../../profile/setup/profile.ts"
import { firstPort, type KnownPorts, NO_PORTS, portsOf } from "./ports.ts"

/** The ports only add to a message, so a profile that can't be read has none. */
export function readPorts(directory: ProfileDirectory, key: AtRestCipher): KnownPorts {
  const read = (): KnownPorts | null => {
    const profile = savedProfile(directory, key)
    if (profile === null) return null
    const storage = sqliteView(directory.stateDb)
    const chosen = blobText(storage, "port") ?? firstPort(profile.identity.memberKey)
    const listed = readFirstLog(profile, storage, null).contacts.map(
      ({ addresses, id }) => [publicKeyFromMemberId(id), addresses] as const,
    )
    const reported: ReportedAddresses = JSON.parse(blobText(storage, "whereabouts") ?? "{}")
    // What a member has reported is newer, so it comes last.
    const others = [...listed, ...Object.entries(reported)]
    return {
      own: portsOf(profile.record.listen.map((one) => one.replace(/\/tcp\/0$/, `/tcp/${chosen}`))),
      others: new Map(others.map(([member, addresses]) => [member, portsOf(addresses)])),
    }
  }
  return tryOrNull(read) ?? NO_PORTS
}

/**
 * Creates the profiles of a cluster in a new directory. Each has a members file that names all of
 * them.
 */

import { randomBytes } from "node:crypto"
import { mkdtempSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { openProfileDirectory, type ProfileDirectory } from "../../src/io/machine/profile.ts"
import type { Identity } from "../../src/core/ports/crypto.ts"
import { setUp } from "../../src/session/process/open/open-profile.ts"
import type { ProviderOptions } from "../../src/session/contracts/types.ts"
import { parseSessionOptions } from "../../src/io/wire/options/session.ts"

export interface CreatedProfiles {
  readonly directories: ReadonlyMap<string, ProfileDirectory>
  /** The members' identities. Their keys decrypt what their refresh workers recorded. */
  readonly identities: ReadonlyMap<string, Identity>
  /** Deletes everything. */
  remove(): Promise<void>
}

/**
 * @param address returns the address at which `from` reaches `to`. If both are the same, the
 *   address at which the member listens.
 * @param voters how many members vote, starting with the first. The others are learners.
 */
export async function createProfiles(
  names: readonly string[],
  provider: ProviderOptions,
  address: (from: string, to: string) => string,
  voters: number = names.length,
): Promise<CreatedProfiles> {
  // The directory gets the mode 0700.
  const root = mkdtempSync(join(tmpdir(), "quorate-demo-"))
  // quorate keeps some notes outside the profiles. Put those of the demonstration in its directory,
  // so that they are deleted too.
  process.env["XDG_STATE_HOME"] = root
  const remove = (): Promise<void> => rm(root, { recursive: true, force: true, maxRetries: 5 })
  try {
    const founding = names.map(async (name) => {
      const directory = openProfileDirectory(join(root, name))
      const cluster = { listen: [address(name, name)] }
      // These profiles exist for a minute, so leave nothing in the keychain.
      const options = { profile: directory.path, name, provider, cluster, key: "file" } as const
      return { name, directory, profile: await setUp(directory, parseSessionOptions(options)) }
    })
    const profiles = await Promise.all(founding)
    const clusterId = randomBytes(16).toString("hex")
    for (const { name: from, directory } of profiles) {
      const members = profiles.map(({ name, profile: { identity } }) => ({
        key: identity.memberKey,
        name,
        encryption_key: Buffer.from(identity.encryptionKey).toString("base64url"),
        addresses: [address(from, name)],
        role: names.indexOf(name) < voters ? "voter" : "learner",
      }))
      writeFileSync(directory.membersFile, JSON.stringify({ cluster_id: clusterId, members }), {
        mode: 0o600,
      })
    }
    return {
      directories: new Map(profiles.map((one) => [one.name, one.directory])),
      identities: new Map(profiles.map((one) => [one.name, one.profile.identity])),
      remove,
    }
  } catch (error) {
    await remove()
    throw error
  }
}

/**
 * Decides whether an application may open a profile, by the server and the client that it names.
 */

import { isDeepStrictEqual } from "node:util"

import { tryOrNull } from "../../../core/base/errors.ts"
import { awaitLazyImport } from "../../../core/base/late.ts"
import { type KnownProvider, relationTo } from "../../../core/oauth/provider.ts"
import type { ClientIdentity } from "../../../core/oauth/types.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import type { SessionOptions } from "../../../io/wire/options/session.ts"
import { parseProviderOptions } from "../../contracts/check-options.ts"
import type { ProfileRecord } from "../setup/settings.ts"

/** Returns the provider that the options name, or null if the profile hasn't saved it. */
export function savedProvider(
  options: SessionOptions,
  record: ProfileRecord,
): ProfileRecord["provider"] {
  const wanted = tryOrNull(() => parseProviderOptions(options))
  const saved = [record.provider, ...(record.applications ?? [])]
  return saved.some((one) => isDeepStrictEqual(one, wanted)) ? wanted : null
}

/**
 * Accepts every version of the application that has used the profile or its cluster, a version that
 * replaces one of them, and one that they replace.
 *
 * @returns null if it is accepted, otherwise the profile's newest client.
 */
export async function conflictingClient(
  wanted: KnownProvider,
  { applications = [], provider }: ProfileRecord,
  directory: ProfileDirectory,
  key: AtRestCipher,
): Promise<ClientIdentity | null> {
  const fits = (client: ClientIdentity): boolean => relationTo(wanted, client) !== "unknown"
  const given = provider === null ? applications : [provider, ...applications]
  const ofProfile = given.flatMap(({ replaces = [], settings }) => [...replaces, settings])
  if (ofProfile.some(fits)) return null
  // Without a quorum the member hasn't applied its log yet, so read the disk.
  const { savedClients } = await awaitLazyImport(import("./inspect.ts"))
  const all = [...ofProfile, ...savedClients(directory, key)]
  return all.some(fits) ? null : (all.at(-1) ?? null)
}

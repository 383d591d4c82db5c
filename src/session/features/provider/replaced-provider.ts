/**
 * Notices that a profile was set up for another provider while a session had it open. Until the
 * first login, any process that gets the profile's lock may do that, and a suspended session holds
 * no lock.
 */

import { type QuorateError, withErrorMessage } from "../../../core/base/errors.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import { sqliteView } from "../../../io/storage/sqlite.ts"
import { providerMismatch } from "../../profile/setup/provider.ts"
import { conflictingClient } from "../../profile/state/known-client.ts"
import { readRecord } from "../../profile/setup/settings.ts"

const HINT = "another program has changed the provider since this session was opened. Open it again"

/** Returns `PROVIDER_MISMATCH`, or null if the profile still accepts `own`. */
export async function replacedProviderError(
  own: KnownProvider,
  directory: ProfileDirectory,
  key: AtRestCipher,
): Promise<QuorateError | null> {
  const record = readRecord(sqliteView(directory.stateDb), key)
  const other = record && (await conflictingClient(own, record, directory, key))
  if (other === null) return null
  const error = providerMismatch(directory.path, other, own.settings)
  return withErrorMessage(error, error.message, HINT)
}

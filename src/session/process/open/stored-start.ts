/** Decides whether a session can open before its member, and reads what it answers from meanwhile. */

import { tryOrNull } from "../../../core/base/errors.ts"
import { isSameClient, type KnownProvider } from "../../../core/oauth/provider.ts"
import type { RestingState } from "../../../core/ports/coordinator.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import { systemClock } from "../../../io/machine/clock.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import { readBlobs } from "../../../io/storage/sqlite.ts"
import type { SessionOptions } from "../../../io/wire/options/session.ts"
import {
  cachedToken,
  decryptCachedToken,
  type PersistedToken,
  rebaseTokenExpiry,
} from "../../profile/state/cached-token.ts"
import { savedProvider } from "../../profile/state/known-client.ts"
import { readResting, storeMark } from "../../profile/state/resting.ts"
import { type ProfileRecord, readRecord } from "../../profile/setup/settings.ts"
import { StandbyFiles } from "../../profile/standby/files.ts"
import { tokenFits } from "../../contracts/token-match.ts"

export interface StoredStart {
  /** The store's mark from before anything was read. */
  readonly mark: string
  readonly record: ProfileRecord
  readonly token: PersistedToken
  /** Only `waitForMember: false` opens without it. */
  readonly resting: RestingState | null
}

/**
 * Returns null unless `quorate token` would print the stored token. The member also has to run
 * first if the application has new settings, or if a standby login may be the one to serve. If the
 * files can't be read, the member's start says why.
 */
export function readStoredStart(
  directory: ProfileDirectory,
  key: AtRestCipher,
  options: SessionOptions,
): StoredStart | null {
  return tryOrNull(() => {
    const mark = storeMark(directory)
    const blobs = readBlobs(directory.stateDb, ["profile", "view"])
    const record = readRecord(blobs, key)
    const token = rebaseTokenExpiry(decryptCachedToken(blobs.readBlob("view"), key), systemClock)
    const cached = cachedToken({ key, mayWait: true, mustAsk: false, token })
    if (record === null || token === null || cached === null) return null
    if (!tokenFits(cached.accessToken, cached.leftMs, {})) return null
    if (new StandbyFiles(directory.path, key).readBinding() !== null) return null
    const own = options.provider === undefined ? undefined : savedProvider(options, record)
    if (own === null) return null
    const resting = readResting(directory, key, options, token)
    // Only the member knows what to do with the token of another version's client.
    const client = token.client ?? resting?.provider
    if (resting !== null && client && (own === undefined || isSameClient(client, own.settings)))
      return { mark, record, token, resting }
    const isAttributable =
      own === undefined || token.client !== undefined || isOnlyClient(own, record)
    return options.waitForMember === false && isAttributable
      ? { mark, record, token, resting: null }
      : null
  })
}

/** If false, only the log tells whose token is stored. A joined profile has no `provider`. */
function isOnlyClient(own: KnownProvider, { applications = [], provider }: ProfileRecord): boolean {
  const first = provider ? [provider.settings] : applications.flatMap((one) => one.replaces ?? [])
  const clients = [...first, ...applications.map(({ settings }) => settings)]
  return clients.every((client) => isSameClient(client, own.settings))
}

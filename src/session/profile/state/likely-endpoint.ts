/** Guesses where a profile's next refresh goes, so that the connection can begin before the member. */

import { tryOrNull } from "../../../core/base/errors.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import { readBlobs } from "../../../io/storage/sqlite.ts"
import { blobText } from "../setup/blob-text.ts"
import { readRecord } from "../setup/settings.ts"

/** The part of `metadata-cache.ts`'s text that is needed here. */
interface SavedMetadata {
  readonly server?: { readonly token_endpoint?: string }
}

/** Only the member knows for sure, and it checks the metadata before it sends anything. */
export function likelyTokenEndpoint({ stateDb }: ProfileDirectory, key: AtRestCipher): URL | null {
  return tryOrNull(() => {
    const blobs = readBlobs(stateDb, ["profile", "metadata"])
    const own = readRecord(blobs, key)?.provider?.settings.tokenEndpoint
    const { server } = JSON.parse(blobText(blobs, "metadata") ?? "{}") as SavedMetadata
    return URL.parse(own ?? server?.token_endpoint ?? "")
  })
}

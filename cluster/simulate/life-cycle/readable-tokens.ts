/**
 * Finds the refresh tokens that a profile's keys open: in its log, in its journal, and in the
 * storage's current objects. It tries every key on everything, as a later owner of the disk could.
 */

import { existsSync } from "node:fs"

import { tryOrNull } from "../../../src/core/base/errors.ts"
import type { Identity } from "../../../src/core/ports/crypto.ts"
import type { PersistedState } from "../../../src/core/raft/types.ts"
import type { TokenPair } from "../../../src/core/refresh/types.ts"
import { KEY_BYTES } from "../../../src/io/crypto/aead.ts"
import { keyring } from "../../../src/io/crypto/keyring.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { profileDirectory } from "../../../src/io/machine/profile.ts"
import { sqliteJournal } from "../../../src/io/storage/sqlite-journal.ts"
import { sqliteView } from "../../../src/io/storage/sqlite.ts"
import { decodeState } from "../../../src/io/wire/entries.ts"
import { decodeEntryWithoutSignature } from "../../../src/io/wire/signed.ts"
import { decryptResponse } from "../../../src/member/refresh-worker/send-request.ts"
import { encryptionContext } from "../../../src/member/state/encrypted-tokens.ts"
import { decryptRefreshSecret } from "../../../src/member/state/refresh-secret.ts"
import { wrapContext } from "../../../src/member/state/token-keys.ts"
import type { Device } from "../../../src/member/storage-witness/endorsements.ts"
import { openObject } from "../../../src/member/storage-witness/object.ts"
import { savedProfile } from "../../../src/session/profile/setup/profile.ts"
import { openKey } from "../../../src/session/profile/setup/settings.ts"
import { CANARY } from "../world/server.ts"

const REFRESH_TOKEN = new RegExp(`${CANARY}rt-\\d+`, "g")

export async function readableTokens(
  path: string,
  objects: readonly Uint8Array[],
): Promise<readonly string[]> {
  const directory = profileDirectory(path)
  const profile = savedProfile(directory, await openKey(directory, {}))
  if (profile === null) return []
  const { identity, record } = profile
  await identity.hybridKey()
  const reader = { identity, crypto: nodeCrypto, founders: record } as unknown as Device
  const disks = [
    sqliteView(directory.stateDb).load(),
    ...objects.map((bytes) => tryOrNull(() => openObject(bytes, reader, () => true).disk)),
  ]
  const parts = disks.flatMap((disk) => (disk === null ? [] : partsOf(disk)))
  return [
    ...tokensIn(parts, identity, record.clusterId),
    ...journalledTokens(directory.courierDb, identity),
  ]
}

/** Every object in the state and in the entries. */
function partsOf({ entries, snapshot }: PersistedState): readonly object[] {
  const within = (value: unknown): readonly object[] =>
    typeof value !== "object" || value === null || value instanceof Uint8Array
      ? []
      : [value, ...Object.values(value).flatMap(within)]
  return within([
    tryOrNull(() => decodeState(snapshot.data)),
    entries.map((entry) => entry.type === "app" && decodeEntryWithoutSignature(entry.data)),
  ])
}

/** A set of keys, or the admission that wraps the keys for a new member. */
interface Wrapped {
  readonly number?: number
  readonly member?: { readonly id: string }
  readonly wraps: readonly { number?: number; member?: string; refresh?: Uint8Array | null }[]
}

function tokensIn(parts: readonly object[], identity: Identity, clusterId: string): string[] {
  const ring = keyring()
  for (const set of parts.filter((one): one is Wrapped => "wraps" in one))
    for (const { member = set.member?.id, number = set.number, refresh } of set.wraps)
      for (const purpose of ["both", "refresh"]) {
        if (refresh == null || member === undefined || number === undefined) continue
        const context = wrapContext(clusterId, number, purpose, member)
        tryOrNull(() =>
          ring.add(number, "refresh", identity.open(refresh, context).slice(-KEY_BYTES)),
        )
      }
  return parts
    .filter((one): one is TokenPair => "refreshBox" in one)
    .flatMap((pair) => {
      const context = encryptionContext(clusterId, pair, "refresh")
      return (
        tryOrNull(() => decryptRefreshSecret(ring, pair.refreshBox, context).refreshToken) ?? []
      )
    })
}

function journalledTokens(file: string, identity: Identity): string[] {
  if (!existsSync(file)) return []
  const journal = sqliteJournal(file)
  const responses = journal
    .answered()
    .map(({ key, sealed }) => tryOrNull(() => decryptResponse(identity, key, sealed)) ?? [])
  journal.close()
  return responses.flatMap((bytes) => Buffer.from(bytes).toString().match(REFRESH_TOKEN) ?? [])
}

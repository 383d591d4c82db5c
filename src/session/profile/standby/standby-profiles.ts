/** Creates, reads and deletes the profile of a standby login. */

import { randomBytes } from "node:crypto"
import { readdirSync, statSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"

import { tryOrNull } from "../../../core/base/errors.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"
import { nodeCrypto } from "../../../io/crypto/node-crypto.ts"
import { systemClock } from "../../../io/machine/clock.ts"
import {
  openProfileDirectory,
  type ProfileDirectory,
  profileDirectory,
} from "../../../io/machine/profile.ts"
import { revoke } from "../../../io/oauth/revoke.ts"
import { sqliteStorage, sqliteView } from "../../../io/storage/sqlite.ts"
import { readFirstLog } from "../setup/first-log.ts"
import { openProfile, savedProfile } from "../setup/profile.ts"
import { endpointsOf } from "../setup/settings.ts"
import { isStandbyId, STANDBY_FOLDER, StandbyFiles, standbyProfile } from "./files.ts"
import { readSavedLoginRequest } from "./login-notes.ts"
import { readSavedLogin } from "./saved-login.ts"
import type { SavedLogin } from "./types.ts"

/** A profile without a binding may be one that another process is creating, for this long (ms). */
const CREATING_MS = 600_000

/** Returns the login of any profile, with the endpoints that were set on this device. */
export async function readLoginOf(
  directory: ProfileDirectory,
  key: AtRestCipher,
  members: string | null,
): Promise<SavedLogin | null> {
  const profile = savedProfile(directory, key)
  if (profile === null) return null
  const storage = sqliteView(directory.stateDb)
  const { founders, self } = readFirstLog(profile, storage, members)
  const { identity, record } = profile
  const login = await readSavedLogin({
    storage,
    self,
    founders,
    identity,
    crypto: nodeCrypto,
    clock: systemClock,
    applications: record.applications,
  })
  if (login === null) return null
  const endpoints = login.provider.endpoints ?? endpointsOf(record, login.provider.settings)
  const { clusterId } = founders
  const request = login.request ?? readSavedLoginRequest({ storage, key, clusterId }, login.epoch)
  return { ...login, request, provider: { ...login.provider, endpoints } }
}

/** @returns the ID of the new profile. It has no key of its own, and never listens on a port. */
export async function createStandbyProfile(
  parent: ProfileDirectory,
  key: AtRestCipher,
  provider: KnownProvider,
): Promise<string> {
  await deleteLeftovers(parent, key)
  const id = randomBytes(4).toString("hex")
  const directory = openProfileDirectory(standbyProfile(parent.path, id))
  const storage = sqliteStorage(directory.stateDb)
  try {
    openProfile(directory, storage, key, { name: "standby", listen: [], provider })
  } finally {
    storage.close()
  }
  return id
}

/** See `StandbyStore.delete`. */
export async function deleteStandbyProfile(
  parent: ProfileDirectory,
  key: AtRestCipher,
  id: string,
  revokes: boolean,
): Promise<boolean> {
  const directory = profileDirectory(standbyProfile(parent.path, id))
  const login = revokes ? await readLoginOf(directory, key, null).catch(() => null) : null
  await deleteFolder(directory.path)
  await deleteLeftovers(parent, key)
  if (login === null) return !revokes
  return revoke(login.provider, login.refreshToken, login.terms ?? undefined)
}

/** Deletes the profiles that remained because a process was killed, or kept their files open. */
export async function deleteLeftovers(
  parent: ProfileDirectory,
  key: AtRestCipher,
  ageMsMin: number = CREATING_MS,
): Promise<void> {
  const current = new StandbyFiles(parent.path, key).readBinding()?.id
  const names = tryOrNull(() => readdirSync(join(parent.path, STANDBY_FOLDER))) ?? []
  for (const id of names.filter((name) => isStandbyId(name) && name !== current)) {
    const path = standbyProfile(parent.path, id)
    const changedMs = tryOrNull(() => statSync(path).mtimeMs) ?? Infinity
    if (Date.now() - changedMs > ageMsMin) await deleteFolder(path)
  }
}

/** Windows deletes no file that another process has open. Without a binding it is never used. */
async function deleteFolder(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true, maxRetries: 3 }).catch(() => {})
}

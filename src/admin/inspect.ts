/** Examines a profile without a session: what its store says, and whether its disk works. */

import { randomBytes } from "node:crypto"
import { closeSync, fsyncSync, openSync, unlinkSync, writeSync } from "node:fs"
import { join } from "node:path"

import { openProfileDirectory, type ProfileDirectory } from "../io/machine/profile.ts"
import { openKey } from "../session/profile/setup/settings.ts"
import { inspectProfile, type ProfileFacts } from "../session/profile/state/inspect.ts"

/** @throws QuorateError `NOT_INITIALIZED`, `KEY_UNUSABLE`; kind `store`. */
export async function readFacts(profile: string): Promise<ProfileFacts> {
  const read = await unlockFacts(openProfileDirectory(profile))
  return read()
}

/**
 * The first step of {@link readFacts}, for a caller that tells a fault of the key from one of the
 * store. Opens the key, and returns the function that reads the store.
 */
export async function unlockFacts(directory: ProfileDirectory): Promise<() => ProfileFacts> {
  const key = await openKey(directory)
  return () => inspectProfile(directory, key)
}

/**
 * Writes, syncs and removes a small file.
 *
 * @throws the system's error on a full or read-only disk.
 */
export function tryWriting(directory: string): void {
  const path = join(directory, `doctor.${randomBytes(6).toString("hex")}`)
  const descriptor = openSync(path, "wx", 0o600)
  try {
    writeSync(descriptor, Buffer.alloc(4_096))
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
    unlinkSync(path)
  }
}

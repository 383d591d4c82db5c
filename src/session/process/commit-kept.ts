/**
 * Runs the committer (`committer-life.ts`) on a real profile. Refresh workers since 0.2.0 load this
 * file by its name.
 */

import { existsSync, writeFileSync } from "node:fs"

import type { KeyLocation } from "../../core/base/key-location.ts"
import { atRest } from "../../io/crypto/at-rest.ts"
import { systemClock } from "../../io/machine/clock.ts"
import { registerCommitter } from "../../io/machine/committer-files.ts"
import { isLockFree } from "../../io/machine/lock.ts"
import { profileDirectory } from "../../io/machine/profile.ts"
import { keepAliveDuring } from "../keep-alive.ts"
import { openKey } from "../profile/settings.ts"
import { parentProfile } from "../standby/files.ts"
import { runCommitter } from "./committer-life.ts"
import { acceptHandover } from "./handover.ts"
import { openAsCommitter } from "./open-profile.ts"

/** What a refresh worker passes on. One of 0.9.0 or older passes nothing. */
export interface FromWorker {
  readonly handover?: Uint8Array | undefined
  readonly hadSigterm?: () => boolean
}

/**
 * @param members the members file, if the application named one.
 * @param location where the profile's key must be kept, if it wasn't handed over.
 */
export async function commitKept(
  path: string,
  members: string | undefined,
  location?: KeyLocation,
  { hadSigterm, handover }: FromWorker = {},
): Promise<void> {
  const directory = profileDirectory(path)
  // If the profile was deleted meanwhile, opening it would create it again.
  const exists = (): boolean => existsSync(directory.courierDb) && existsSync(directory.stateDb)
  if (!exists()) return
  const given = handover && acceptHandover(handover)
  const key =
    given?.key === undefined
      ? // The profile of a standby login is encrypted with its parent's key.
        await openKey(profileDirectory(parentProfile(path) ?? path), { key: location })
      : atRest(Buffer.from(given.key, "base64"))
  // An older primary process may have left a response without the marker. One that runs now commits
  // that itself, and would never remove a marker that it doesn't know of.
  if (given === undefined && isLockFree(directory.hostLock))
    writeFileSync(directory.lockMarker, "", { mode: 0o600 })
  const cluster = { ...given?.cluster, members }
  const registration = registerCommitter(directory.path)
  const life = runCommitter({
    clock: systemClock,
    policy: given?.policy ?? null,
    open: (role) => openAsCommitter(path, cluster, key, role),
    owes: () => registration.state() !== "replaced" && exists() && existsSync(directory.lockMarker),
    isEnding: () => hadSigterm?.() === true || registration.state() === "stopped",
  })
  await keepAliveDuring(life).finally(registration.close)
}

/**
 * Keeps a profile usable for programs that run 0.1.0. Remembers whether one used it recently, and
 * sets the replay policy that they accept.
 *
 * Last release that needs this: 0.1.0.
 */

import { isDeepStrictEqual } from "node:util"
import type { Coordinator } from "../../core/ports/coordinator.ts"
import type { Storage } from "../../core/ports/storage.ts"
import {
  withOldIpcClientSeen,
  highestCommonLevel,
  decodeOldReleaseUse,
  encodeOldReleaseUse,
} from "../../io/storage/compat/old-release-use.ts"
import { firstLoginProviderSettings } from "../login/provider.ts"
import type { ProfileRecord } from "../profile/settings.ts"
import { hasOldRelease } from "./first-release.ts"

/**
 * Remembers which programs used this profile recently. The status is needed often, so the store is
 * read only once.
 */
export class OldReleases {
  readonly #storage: Storage
  #programs: ReturnType<typeof decodeOldReleaseUse>

  constructor(storage: Storage) {
    this.#storage = storage
    this.#programs = decodeOldReleaseUse(storage.readBlob("programs"))
  }

  /** Returns the highest level of the log that all recent programs can read. */
  level(): number {
    return highestCommonLevel(this.#programs, Date.now())
  }

  /** Call this when an IPC client that runs 0.1.0 connects. */
  seen(): void {
    const programs = withOldIpcClientSeen(this.#programs, Date.now())
    if (programs === null) return
    this.#programs = programs
    try {
      this.#storage.writeBlob("programs", encodeOldReleaseUse(programs))
    } catch {
      // The member has already reported that its store failed. The IPC client can connect anyway.
    }
  }
}

/**
 * Restores the profile's own replay policy while a program with 0.1.0 takes part, unless the user
 * chose a policy. Such a program rejects every policy except the one it names, or except `strict`
 * if it names none.
 */
export function restorePolicyForOldReleases(
  coordinator: Pick<Coordinator, "provider" | "run" | "subscribe">,
  own: ProfileRecord["provider"],
): void {
  if (own?.isPolicyOpen !== true) return
  const { replayPolicy: knownPolicy } = firstLoginProviderSettings(own, [])
  const { replayPolicy } = own.settings
  if (isDeepStrictEqual(knownPolicy, replayPolicy)) return
  let isChanging = false
  const stop = coordinator.subscribe((event) => {
    if (isChanging || event.type !== "status" || !hasOldRelease(event.status.members)) return
    const agreed = coordinator.provider()
    if (agreed === null || !isDeepStrictEqual(agreed.replayPolicy, knownPolicy)) return
    isChanging = true
    coordinator
      .run("configure", { settings: { ...agreed, replayPolicy }, clientSecret: null })
      // Without a quorum this fails, and the next change of the status causes another attempt.
      .then(stop, () => (isChanging = false))
  })
}

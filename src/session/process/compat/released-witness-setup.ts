/**
 * The storage witness for a program of 0.10.0 or 0.11.0 that was started before its package was
 * updated. Both ask for the file name that `scripts/late-parts.ts` gives this module. The witness
 * calls its member's own parts, and those of 0.10.0 lack some methods, so that release is asked to
 * restart.
 *
 * Last release that needs this: 0.11.0.
 */

import { retryableError } from "../../../core/base/errors.ts"
import * as today from "../witness-storage.ts"

export const useWitnessStorage: typeof today.useWitnessStorage = (options, ...rest) => {
  throwIfTooOld(options.release)
  return today.useWitnessStorage(options, ...rest)
}

export const setUpWitnessStorage: typeof today.setUpWitnessStorage = async (member, ...rest) => {
  throwIfTooOld(member.context.release)
  return today.setUpWitnessStorage(member, ...rest)
}

function throwIfTooOld(release: string | undefined): void {
  if (release !== "0.10.0") return
  throw retryableError(
    "RESTART_NEEDED",
    "quorate was updated while this program was running: restart this program to use the storage witness",
  )
}

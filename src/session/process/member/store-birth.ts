/** Tells an original store from a copy, if the store doesn't record when its file was created. */

import { tryOrNull } from "../../../core/base/errors.ts"
import { fileCreationTimeMs } from "../../../io/machine/store-location.ts"
import { newestPair, savedLog } from "../../profile/state/inspect.ts"

/** The original is older than the newest token in it, whereas a copy is younger. */
export function wasWrittenInPlace(file: string): boolean {
  const birthMs = fileCreationTimeMs(file)
  const pair = tryOrNull(() => newestPair(savedLog({ stateDb: file })))
  return birthMs !== null && pair !== null && birthMs < pair.issuedAtMs
}

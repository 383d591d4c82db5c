/**
 * Asks for the server's time once after each start of the machine, before a stored token is given
 * out. A board without a battery-backed clock starts with the time at which it was shut down, so a
 * token that expired hours ago would seem to be valid. Without a network the token is given out all
 * the same. For a pending wait, the member asks itself (`member/time/time-request.ts`).
 */

import { remainingLifetimeMs } from "../../../core/base/expiry.ts"
import { systemClock } from "../../../io/machine/clock.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { Log } from "../../../core/ports/log.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import { requestServerTime } from "../../../io/oauth/probe.ts"
import { ServerClock } from "../../../member/time/server-clock.ts"
import {
  isOfThisBoot,
  type PersistedToken,
  decryptCachedToken,
} from "../../profile/state/cached-token.ts"
import { inspectProfile } from "../../profile/state/inspect.ts"

/** The longest wait for the server's time, in ms. */
const TIMEOUT_MS = 2_000

export interface TimeAfterBootOptions {
  readonly directory: ProfileDirectory
  readonly atRest: AtRestCipher
  readonly storage: Storage
  readonly log: Log | null
}

/**
 * Call this before the member is built, because the member reads the time that this function
 * writes.
 *
 * @returns when the request ended, on the monotonic clock. Undefined if none was made.
 */
export async function learnTimeAfterBoot(
  options: TimeAfterBootOptions,
): Promise<number | undefined> {
  const { atRest, directory, log, storage } = options
  const kept = decryptCachedToken(storage.readBlob("view"), atRest)
  if (kept === null || isOfThisBoot(kept, systemClock) || !seemsValid(kept)) return undefined
  const server = new ServerClock(systemClock, storage)
  if (server.sure) return undefined
  const { format, provider } = inspectProfile(directory, atRest)
  if (provider === null) return undefined
  const startedAt = server.read()
  const exchange = await Promise.race([requestServerTime(provider, TIMEOUT_MS, format), timeOut()])
  if (exchange !== null) {
    server.learnUnlessBehind(exchange, startedAt)
    log?.info("asked for the server's time after the machine's start", { known: server.sure })
  }
  return systemClock.nowMs()
}

/**
 * True if one of the saved tokens seems to be valid. If all have expired, no extra request is
 * needed, because the next refresh tells the time as well.
 */
function seemsValid(kept: PersistedToken): boolean {
  const { idToken, others = [] } = kept
  const tokens = [kept, idToken, ...others]
  return tokens.some((token) => token != null && remainingLifetimeMs(token, systemClock) > 0)
}

function timeOut(): Promise<null> {
  return new Promise((resolve) => {
    systemClock.timer(systemClock.nowMs() + TIMEOUT_MS, () => resolve(null))
  })
}

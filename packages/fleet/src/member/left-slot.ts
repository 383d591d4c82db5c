/** Empties a slot that this process has taken over from one that has ended. */

import { pause } from "#base/wait"
import type { Clock } from "#internal/core/ports/clock"
import { loginNameFromAttemptKey } from "./claimed-worker.ts"
import { NO_ATTEMPT, type WorkerSlot } from "./worker-slots.ts"

/** How often to check a refresh worker that has outlived its process, in ms. */
export const BUSY_CHECK_MS = 250
/** Keep a slot and its refresh worker this long for the next refresh, in ms. */
export const KEEP_MS = 2_000

interface LeftSlotOptions {
  readonly clock: Clock
  readonly isClosed: () => boolean
  /** Resolves when the response for the login of that name was handed in. */
  readonly handIn: (login: string) => Promise<void>
}

/** Hands in the responses in the slot, once its refresh worker has stopped waiting for one. */
export async function emptyLeftSlot(
  { worker }: WorkerSlot,
  { clock, handIn, isClosed }: LeftSlotOptions,
): Promise<void> {
  while (worker.sends(NO_ATTEMPT) === null) {
    await pause(clock, BUSY_CHECK_MS)
    if (isClosed()) return
  }
  const logins = new Set(worker.kept().map(({ key }) => loginNameFromAttemptKey(key)))
  await Promise.all([...logins].map((login) => handIn(login)))
}

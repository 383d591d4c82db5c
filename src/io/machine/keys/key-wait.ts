/**
 * Waits for the program or the application that keeps a profile's key, and that may be asking the
 * user for a password. This file decides how long that may take, and when the application is
 * notified.
 */

import type { UserPromptOptions } from "../../../core/ports/key-holder.ts"
import { hasDisplay } from "../browser.ts"

/**
 * How long the user gets to answer a dialog, in ms. That includes finding the password, and typing
 * it twice.
 */
export const USER_ANSWER_MS = 120_000
/** If a response takes longer than this (ms), the keychain is probably waiting for the user. */
const ASKING_MS = 1_000

/** Tells a locked keychain from a missing one. Only the error texts show the difference. */
export function isKeychainLockedMessage(why: string): boolean {
  return /locked|dismissed|denied|interaction|cancell?ed|temporarily unavailable/i.test(why)
}

/**
 * How long to wait for a response, in ms. Returns `aloneMs` if this process has no display, because
 * then it can't ask the user.
 */
export function waitLimitMs(aloneMs: number): number {
  return hasDisplay() ? USER_ANSWER_MS : aloneMs
}

/**
 * Returns the response, or null if there is none within the limit.
 *
 * @throws what `answer` throws, or the signal's reason.
 */
export async function awaitKeychainResponse<T>(
  answer: Promise<T>,
  limitMs: number,
  { asking, signal }: UserPromptOptions,
): Promise<T | null> {
  const { promise: none, reject, resolve } = Promise.withResolvers<null>()
  const aborted = (): void => reject(signal?.reason)
  const timers = [setTimeout(() => asking?.(), ASKING_MS), setTimeout(resolve, limitMs, null)]
  signal?.addEventListener("abort", aborted)
  if (signal?.aborted === true) aborted()
  try {
    return await Promise.race([answer, none])
  } finally {
    timers.forEach(clearTimeout)
    signal?.removeEventListener("abort", aborted)
  }
}

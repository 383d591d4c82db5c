/**
 * Counts wrong pairing codes of a profile across all its processes. After three wrong codes, no new
 * code is given out until ten minutes after the last one. Each code allows only one guess, see
 * `src/session/features/invite/short-code.ts`.
 */

import { readFileSync, writeFileSync } from "node:fs"

import { tryOrNull } from "../../core/base/errors.ts"
import { tryOrLog } from "./log.ts"

const GUESSES_MAX = 3
const LOCK_MS = 600_000

export interface PairingGuessLimiter {
  /**
   * The time before which no new code is given out (epoch ms). Null if a code may be given out now.
   */
  lockedUntilMs(): number | null
  /**
   * Counts a wrong code, or a guess that was not finished. Never throws, because strangers can
   * cause this.
   */
  failed(): void
}

export function createPairingGuessLimiter(path: string, wallMs: () => number): PairingGuessLimiter {
  const recent = (): readonly number[] => {
    const now = wallMs()
    // A missing or damaged file counts as no guesses, because an attacker who can change the
    // profile's files needs no code.
    const times = tryOrNull<unknown>(() => JSON.parse(readFileSync(path, "utf8")))
    // A time in the future comes from a clock that was set back.
    return Array.isArray(times) ? times.filter((atMs) => Math.abs(now - atMs) < LOCK_MS) : []
  }
  return {
    lockedUntilMs: () => {
      const failures = recent()
      return failures.length < GUESSES_MAX ? null : Math.max(...failures) + LOCK_MS
    },
    failed: () => {
      const failures = [...recent(), wallMs()].slice(-GUESSES_MAX)
      // If the disk is full, the guess isn't counted. An attacker gains little: each code is
      // invalid after one guess, and the user has to make the next code.
      tryOrLog("cannot record a wrong pairing code", () =>
        writeFileSync(path, JSON.stringify(failures), { mode: 0o600 }),
      )
    },
  }
}

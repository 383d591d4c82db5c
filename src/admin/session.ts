/** Opens a session with the choices that a command has beyond those of an application. */

import type { AtRestCipher } from "../core/ports/crypto.ts"
import type { ProfileDirectory } from "../io/machine/profile.ts"
import type { onDisk } from "../session/profile/inspect.ts"
import type { Session, SessionOptions } from "../session/types.ts"

/** `openSession` in `session/process/open-profile.ts` explains each choice. */
export interface CommandChoices {
  readonly isShortLived: boolean
  readonly patienceMs: number | undefined
  readonly refreshes: boolean | null
  /** The profile's key, if the command has already read it. */
  readonly key: AtRestCipher | null
}

export async function openForCommand(
  options: SessionOptions,
  { isShortLived, key, patienceMs, refreshes }: CommandChoices,
): Promise<Session> {
  const { openSession } = await import("../session/process/open-profile.ts")
  return openSession(options, isShortLived, patienceMs, true, refreshes, key)
}

/** Returns what the profile's store says about the login. Loads the log's formats only now. */
export async function readSavedState(
  directory: ProfileDirectory,
): Promise<ReturnType<typeof onDisk>> {
  const inspect = await import("../session/profile/inspect.ts")
  return inspect.onDisk(directory)
}

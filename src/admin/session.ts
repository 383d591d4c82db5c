/** Opens a session with the choices that a command has beyond those of an application. */

import type { ProfileDirectory } from "../io/machine/profile.ts"
import type { OpeningChoices } from "../session/process/open/open-profile.ts"
import type { onDisk } from "../session/profile/state/inspect.ts"
import type { Session, SessionOptions } from "../session/contracts/types.ts"

export async function openForCommand(
  options: SessionOptions,
  choices: OpeningChoices,
): Promise<Session> {
  const { openSession } = await import("../session/process/open/open-profile.ts")
  return openSession(options, choices)
}

/** Returns what the profile's store says about the login. Loads the log's formats only now. */
export async function readSavedState(
  directory: ProfileDirectory,
): Promise<ReturnType<typeof onDisk>> {
  const inspect = await import("../session/profile/state/inspect.ts")
  return inspect.onDisk(directory)
}

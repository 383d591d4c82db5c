/** Finds the processes that use a profile, and waits for them to end. */

import { existsSync } from "node:fs"

import { endCommitter } from "../io/machine/committer-files.ts"
import { connectToPrimary } from "../io/machine/ipc/client-socket.ts"
import { socketFileIdentity } from "../io/machine/ipc/socket-file.ts"
import { machineLock, waitUntilLockIsFree } from "../io/machine/lock.ts"
import {
  openProfileDirectory,
  type ProfileDirectory,
  profileDirectory,
} from "../io/machine/profile.ts"

export { hasCommitter } from "../io/machine/committer-files.ts"

type Contact = Awaited<ReturnType<typeof connectToPrimary>>

const GREETING_MS = 3_000

/** Greets the primary process, and closes the connection again. */
export async function greetPrimary({ hostSecret, socket }: ProfileDirectory): Promise<Contact> {
  const contact = await connectToPrimary(socket, GREETING_MS, undefined, hostSecret)
  if (contact.type === "link") contact.link.close()
  return contact
}

export async function contactPrimary(profile: string): Promise<Contact["type"]> {
  const directory = openProfileDirectory(profile)
  const contact = await greetPrimary(directory)
  // A sandbox hides whether a process listens, but a primary process removes its socket at its end.
  if (contact.type === "absent" && contact.denial && socketFileIdentity(directory.socket) !== null)
    return "silent"
  return contact.type
}

/** Whether any process runs the member now: the service, an application, or a short command. */
export async function hasPrimary(profile: string): Promise<boolean> {
  return (await contactPrimary(profile)) !== "absent"
}

/** Tries to take the primary process's lock for a moment, which fails if a process holds it. */
export function isLocked({ hostLock }: ProfileDirectory): boolean {
  if (!existsSync(hostLock)) return false
  const lock = machineLock(hostLock)
  try {
    return !lock.tryAcquire()
  } finally {
    lock.close()
  }
}

/**
 * Waits until the primary process has released everything. Its lock comes last.
 *
 * @returns false if a process still holds the lock after `ms`.
 */
export async function waitForPrimaryEnd(
  { hostLock }: ProfileDirectory,
  ms: number,
  signal?: AbortSignal,
): Promise<boolean> {
  return !existsSync(hostLock) || waitUntilLockIsFree(hostLock, ms, signal)
}

/** @returns true if the profile had a committer. */
export function stopCommitter(profile: string, signal: AbortSignal): Promise<boolean> {
  return endCommitter(profileDirectory(profile), signal)
}

/**
 * Which members of a status are the user's devices. The storage witness is a member, but it isn't a
 * device: it keeps no login, and can't be opened, started, stolen or restored.
 */

import { isStorageWitness } from "../refresh/state/member-id.ts"

interface Listed {
  readonly id: string
  readonly self: boolean
}

/**
 * True if this device's files were restored or copied, and no other device has confirmed them yet.
 * Its members then say nothing about who else uses the login: the original may, for example.
 */
export function isRestored(status: {
  readonly cause: string | null
  readonly restoredFrom?: number | undefined
}): boolean {
  return status.cause === "restored" || status.restoredFrom !== undefined
}

/** Returns the user's other devices: all members except this one and the storage witness. */
export function otherDevices<M extends Listed>(status: {
  readonly members: readonly M[]
}): readonly M[] {
  return status.members.filter(({ id, self }) => !self && !isStorageWitness(id))
}

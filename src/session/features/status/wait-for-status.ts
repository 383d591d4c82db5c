/** Waits until a status says something. A member that has just started knows less than its disk. */

import { setTimeout as pause } from "node:timers/promises"

import type { Clock } from "../../../core/ports/clock.ts"
import { isStorageWitness, publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import { otherDevices } from "../../../core/status/devices.ts"
import { systemClock } from "../../../io/machine/clock.ts"
import { keepAliveDuring, raceWithAbort } from "../../../io/machine/keep-alive.ts"
import type { SavedCluster } from "../../profile/state/inspect.ts"
import type { ClusterStatus, Joiner, Session } from "../../contracts/types.ts"

const LOOK_MS = 20
/** How long the new device may take to get the whole log. This process may be its only source. */
export const CATCHING_UP_MS = 10_000
/** How much longer it may take while it is connected, if each commit needs the storage witness. */
export const STORAGE_COMMITS_MS = 30_000
/**
 * How long to keep running after the new device has connected, in ms. The device still needs the
 * key to the login, which follows the log within milliseconds.
 */
const STAYING_MS = 1_000

/**
 * @returns false if the condition did not become true in time.
 * @throws the signal's reason.
 */
export async function waitUntil(
  session: Pick<Session, "status"> & { readonly clock?: Clock },
  signal: AbortSignal,
  withinMs: number,
  holds: (status: ClusterStatus) => boolean,
): Promise<boolean> {
  const { clock = systemClock } = session
  const endsAtMs = clock.nowMs() + withinMs
  while (!holds(session.status())) {
    if (clock.nowMs() >= endsAtMs) return false
    const look = new Promise<void>((wake) => clock.timer(clock.nowMs() + LOOK_MS, wake))
    await keepAliveDuring(raceWithAbort(look, signal))
  }
  return true
}

/**
 * True once the member has caught up with its cluster after its start, or knows that it was
 * removed. That may have been hours ago, so a command that depends on the state has it confirmed.
 */
export function isReady({ cause, leader }: Pick<ClusterStatus, "cause" | "leader">): boolean {
  return cause === "removed" || (leader !== null && cause !== "starting")
}

export function isAnotherConnected(status: Pick<ClusterStatus, "members">): boolean {
  return otherDevices(status).some(({ connected }) => connected)
}

/**
 * True if the status has the login and all devices that `saved` has, or if this one was removed.
 * A device that was admitted again has a new ID, so only its key counts.
 */
export function hasLoadedSavedState(status: ClusterStatus, saved: SavedCluster): boolean {
  const keys = new Set(status.members.map(({ id }) => publicKeyFromMemberId(id)))
  const isKnown = (id: string): boolean =>
    isStorageWitness(id) || keys.has(publicKeyFromMemberId(id))
  const hasAll = status.epoch >= saved.epoch && saved.members.every(isKnown)
  return status.cause === "removed" || hasAll
}

/** Waits until the new device has this member's log, has left again, or has taken too long. */
export async function waitUntilCaughtUp(
  session: Pick<Session, "status">,
  { did, throughStorage }: Joiner,
  signal: AbortSignal,
  stayingMs: number = STAYING_MS,
): Promise<void> {
  // Such a device gets the log from the storage, and may never connect.
  if (throughStorage === true) return
  const key = did.slice("did:key:".length)
  const beganMs = performance.now()
  let cameMs: number | null = null
  const extraMs = session.status().storageWitness === undefined ? 0 : STORAGE_COMMITS_MS
  while (performance.now() - beganMs < CATCHING_UP_MS + (cameMs === null ? 0 : extraMs)) {
    const { generation, members } = session.status()
    const newcomer = members.find(({ id }) => id.startsWith(`${key}.`))
    const has = (newcomer?.generation ?? 0) >= generation
    if (newcomer?.connected === true) cameMs ??= performance.now()
    else if (cameMs !== null) return
    if (cameMs !== null && has && performance.now() - cameMs > stayingMs) return
    await pause(LOOK_MS, undefined, { signal })
  }
}

/** A device gets its vote once it has run for ten seconds. The rest is for a slow machine (ms). */
const THIRD_VOTE_MS = 20_000

/** Three devices survive the loss of any one only when all of them vote. */
export async function waitForThirdVote(
  session: Pick<Session, "status">,
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(session, signal, THIRD_VOTE_MS, ({ members }) => {
    const mayVote = members.every((one) => one.connected && one.capability === "full")
    return members.length !== 3 || !mayVote || members.every(({ role }) => role === "voter")
  })
}

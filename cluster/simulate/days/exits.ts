/** How an application ends, and what its committer then owes the user and the other devices. */

import { StorageError } from "../../../src/core/ports/witness-storage.ts"
import type { Device } from "../availability/device.ts"
import { needNewToken, needToken } from "./callers.ts"
import { progress } from "./grades.ts"
import { type OrdinaryDay, PAUSE_MS } from "./ordinary-day.ts"
import type { ServerFailure } from "./server-failures.ts"

/** How long a committer may take to end: if it only waits for a resend, and at most. */
const END_MS = { idle: 5_000, most: 20_000 }
/** A response has reached the disk by then. */
const RESPONSE_MS = 200

/** The user quits, and then stops whatever still runs, as `quorate down` does. */
export async function quitAndStop(day: OrdinaryDay, device: Device): Promise<void> {
  const { around, home } = day
  const isWell = day.excuses(device).length === 0 && day.calls.isCalm(device.name)
  await around.quit(device)
  await day.pause()
  const hasQuorum = around.quitAtMs(device) !== null && around.hasStorage
  if (isWell && hasQuorum && device.isUp)
    day.report(progress(`rule 5: ${device.name} owes nothing, but leaves a committer behind`))
  // The committer starts only when the refresh worker has its response.
  if (device.isUp && !device.member.carrying) {
    day.count("committers stopped")
    const isIdle = hasQuorum && home.nowMs > day.provider.attemptAtMs + PAUSE_MS
    device.askCommitterToEnd()
    await home.runFor(isIdle ? END_MS.idle : END_MS.most)
    if (device.isUp)
      day.report(progress(`rule 5: the committer of ${device.name} doesn't end when told to`))
  }
  around.losePowerNow(device)
}

/**
 * The application is killed ever later in a refresh, until one ends first. That blocks nobody. Each
 * call to the storage is a moment of its own.
 */
export async function killAtEachMoment(
  day: OrdinaryDay,
  device: Device,
  other: Device,
): Promise<void> {
  const { around, home } = day
  const { storage } = home.world
  if (storage === null || !around.hasStorage || !around.isMember(other)) return
  await around.switchOn(other)
  for (let calls = 0.5, isDone = false; !isDone && !day.isOver; calls += 1) {
    await around.switchOn(device)
    const rejected = await needNewToken(day, device)
    await day.pause()
    if (rejected === null || day.excuses(device).length > 0) return
    const call = beginRefresh(day, device, rejected)
    await home.runFor(calls * storage.callMs)
    isDone = call.signal.aborted
    around.kill(device)
    call.abort()
    day.count("kills")
    await day.pause()
    await needNewToken(day, other)
    await day.pause()
  }
}

/** The application is killed with a response whose write to the storage gets lost. */
export async function killBeforeCommit(
  day: OrdinaryDay,
  device: Device,
  failure: ServerFailure | null,
): Promise<void> {
  const { around, home, provider } = day
  const { storage } = home.world
  const rejected = await needToken(day, device)
  if (storage === null || rejected === null || day.excuses(device).length > 0) return
  const lastMs = provider.attemptAtMs
  provider.fail(failure)
  const call = beginRefresh(day, device, rejected)
  await home.runUntil(() => provider.attemptAtMs > lastMs, home.nowMs + PAUSE_MS)
  storage.refusal = () => new StorageError("unreachable")
  await home.runFor(RESPONSE_MS)
  storage.refusal = () => null
  provider.fail(null)
  around.kill(device)
  call.abort()
}

/** @returns the call's controller, which is aborted when the call has ended. */
function beginRefresh(day: OrdinaryDay, device: Device, rejected: string): AbortController {
  const call = new AbortController()
  const end = (): void => call.abort()
  day.home.world.server.rejectAccessTokens()
  day.calls.refreshRequested()
  device.application.session.getToken({ rejected, signal: call.signal }).then(end, end)
  return call
}

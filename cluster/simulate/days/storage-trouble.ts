/** What goes wrong with the storage, apart from a lasting outage. */

import { StorageError } from "../../../src/core/ports/witness-storage.ts"
import type { Device } from "../availability/device.ts"
import { needToken } from "./callers.ts"
import { logIn } from "./commands.ts"
import { progress } from "./grades.ts"
import { type OrdinaryDay, STORAGE_CALL_MS, type StorageSpeed } from "./ordinary-day.ts"

/** Commands may end only a few of the storage's pauses in this time. */
const DENIALS_MS = 300_000
const NETWORK_MS = 500

/** The storage denies a login its access. The user repairs that, and tries again at once. */
export async function logInAfterDenial(day: OrdinaryDay, device: Device): Promise<void> {
  const { around, home } = day
  const { storage } = home.world
  if (storage === null) return
  await around.setStorage(false)
  storage.refusal = () => new StorageError("denied")
  await logIn(day, device)
  storage.refusal = () => null
  await around.setStorage(true)
  await logIn(day, device)
  await home.runFor(DENIALS_MS)
}

/** The first call to the storage after a boot fails. So short an outage excuses no error. */
export async function bootBeforeNetwork(day: OrdinaryDay, device: Device): Promise<void> {
  const { around, home } = day
  if (!around.hasStorage) return
  await around.shutDown(device)
  await around.setStorage(false)
  await around.switchOn(device)
  let isOwed = false
  home.world.scheduler.schedule(home.nowMs + NETWORK_MS, () => {
    void around.setStorage(true)
    isOwed = day.excuses(device).length === 0
  })
  const token = await needToken(day, device)
  if (token === null && isOwed && day.excuses(device).length === 0)
    day.report(progress(`rule 4: ${device.name} gets no token, because its network came up late`))
}

export function setStorageSpeed({ home }: OrdinaryDay, speed: StorageSpeed): void {
  if (home.world.storage !== null) home.world.storage.callMs = STORAGE_CALL_MS[speed]
}

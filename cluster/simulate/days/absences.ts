/** Weeks and months in which the user asks for no token. */

import { HOUR_MS } from "../scenario/scenario.ts"
import { needToken } from "./callers.ts"
import type { OrdinaryDay } from "./ordinary-day.ts"

const DAY_MS = 24 * HOUR_MS
/** quorate has to assume that an unused refresh token lapses after this time. */
const LAPSE_MS = 7 * DAY_MS
/** The default of `idleLimitMs`. */
const IDLE_LIMIT_MS = 30 * DAY_MS

/**
 * The devices that get a token stay on. They must keep the login alive up to the idle limit, and
 * then leave the server alone. The others would retry all the time, so the user shuts them down.
 */
export async function leaveRunning(day: OrdinaryDay, days: number): Promise<void> {
  const { around, home, judge } = day
  const running = (): typeof around.devices => around.devices.filter(({ isOn }) => isOn)
  day.stopTokenFiles()
  for (const device of running()) await needToken(day, device)
  if (running().some((device) => day.excuses(device).length > 0))
    for (const device of running()) await around.shutDown(device)
  const startMs = home.nowMs
  while (home.nowMs < startMs + days * DAY_MS) {
    await home.runFor(DAY_MS)
    const working = judge.working()
    if (working === null || running().length === 0) continue
    const issuedAtMs = home.world.server.issuedAtMs(working)
    if (home.nowMs < startMs + IDLE_LIMIT_MS && home.nowMs > issuedAtMs + LAPSE_MS)
      day.report("rule 4: running devices let an unused login lapse")
    if (issuedAtMs > startMs + IDLE_LIMIT_MS + DAY_MS)
      day.report("rule 6: an unused login is refreshed after the idle limit")
  }
}

export async function leaveAsleep(day: OrdinaryDay, days: number): Promise<void> {
  for (const device of day.around.devices) if (device.isOn) await day.around.sleep(device)
  await day.home.runFor(days * DAY_MS)
}

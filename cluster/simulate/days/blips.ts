/** Short failures of the server, after which the next early resend must bring a token. */

import type { Device } from "../availability/device.ts"
import type { HeadHabit } from "../world/server.ts"
import { needNewToken } from "./callers.ts"
import { TIMEOUT_MS } from "./excuses.ts"
import { progress } from "./grades.ts"
import type { OrdinaryDay } from "./ordinary-day.ts"
import { BAD_GATEWAY } from "./server-failures.ts"

/** The commit of the failure and the confirmation of the resend, with the slow storage. */
const QUORUM_MS = 4_000
const LOOK_MS = 250

/** When the manual promises the first resend after an outage of less than two minutes. */
function promisedResendMs(outageMs: number, head: HeadHabit | undefined): number {
  if (head === "fails") return 130_000
  if (head === "works") return [2_000, 20_000].find((ms) => ms > outageMs) ?? 150_000
  return outageMs < 2_000 ? 2_000 : outageMs + 4_000
}

/** The server responds with 502 from the caller's first request on, for `outageMs`. */
export async function meetBlip(day: OrdinaryDay, device: Device, outageMs: number): Promise<void> {
  const { calls, home, provider } = day
  const { scheduler, server } = home.world
  const resendMs = promisedResendMs(outageMs, server.habits.head)
  const isOwed =
    day.excuses(device).length === 0 && calls.isCalm(device.name) && !day.versions.declareStrict
  const beforeMs = provider.attemptAtMs
  let firstMs = Infinity
  const look = (): (() => void) =>
    scheduler.schedule(home.nowMs + LOOK_MS, () => {
      if (provider.attemptAtMs > beforeMs) firstMs = Math.min(firstMs, provider.attemptAtMs)
      if (home.nowMs > firstMs + outageMs) provider.fail(null)
      else cancel = look()
    })
  let cancel = look()
  provider.fail(BAD_GATEWAY)
  const token = await needNewToken(day, device, { timeoutMs: resendMs + TIMEOUT_MS })
  cancel()
  provider.fail(null)
  if (isOwed && (token === null || provider.attemptAtMs > firstMs + resendMs + QUORUM_MS))
    day.report(progress(`rule 4: ${device.name} doesn't recover ${resendMs} ms after a 502`))
}

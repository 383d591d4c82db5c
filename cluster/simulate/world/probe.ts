/** A simulated probe: the `HEAD` request that the application sends before a resend. */

import type { ProbeResponse } from "../../../src/core/oauth/types.ts"
import type { Clock } from "../../../src/core/ports/clock.ts"
import type { RequestWorld } from "./request.ts"

const ROUND_TRIP_MS = 60

/** Returns null if there is no connection. A lost request never gets a response. */
export function simulatedProbe(
  world: Pick<RequestWorld, "random" | "route" | "server" | "stir">,
  clock: Clock,
): Promise<ProbeResponse | null> {
  return new Promise((resolve) => {
    const { connectMs, refused, requestLost } = world.route()
    const happens = (odds: number): boolean => odds > 0 && world.random() < odds
    if (happens(requestLost)) return
    clock.timer(clock.nowMs() + connectMs + ROUND_TRIP_MS, () => {
      resolve(happens(refused) ? null : world.server.head())
      world.stir()
    })
  })
}

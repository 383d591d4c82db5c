/** Two simulated devices for the tests of the standby login. */

import { expect, onTestFinished } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { type DevicesOptions, HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { refreshTokenOf } from "../../cluster/simulate/world/server.ts"
import type { SessionEvent, Token } from "../../src/session/contracts/types.ts"

/** The number of the shared grant at the server. */
export const SHARED = 1

interface TwoDevices {
  readonly home: Scenario
  readonly desk: Device
  readonly laptop: Device
  readonly server: Scenario["world"]["server"]
  readonly grantOf: (token: Token) => number | null
  /** By default the laptop stays away until every access token has expired. */
  readonly leave: (forMs?: number) => Promise<void>
  readonly comeBack: () => Promise<void>
  readonly grantInUse: () => Promise<number | null>
}

/** The desk is the only voter. Each test also checks that no token was sent twice. */
export async function twoDevices(options: Partial<DevicesOptions> = {}): Promise<TwoDevices> {
  const home = await Scenario.withDevices({ invited: ["full"], ...options })
  const [desk, laptop] = home.devices as [Device, Device]
  const { server } = home.world
  onTestFinished(() => {
    expect(server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  })
  const move = async (place: string, forMs: number): Promise<void> => {
    laptop.place = place
    home.connect()
    await home.runFor(forMs)
  }
  const grantOf = ({ accessToken }: Token): number | null =>
    server.familyOf(refreshTokenOf(accessToken))
  return {
    home,
    desk,
    laptop,
    server,
    grantOf,
    leave: (forMs = 2 * HOUR_MS) => move("away", forMs),
    comeBack: () => move("home", 60_000),
    grantInUse: async () => grantOf(await home.getToken(laptop)),
  }
}

export function eventsOf({ application }: Device): SessionEvent[] {
  const events: SessionEvent[] = []
  application.session.subscribe((event) => events.push(event))
  return events
}

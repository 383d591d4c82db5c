// Devices that join one after the other carry on without any one of them, soon after the last one
// has joined.

import { expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000

/** The third device is invited by the device `inviter`, so long after the second one joined. */
async function joined(laterMs: number, inviter: number): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, lifetimeSeconds: 36_000, real: false })
  await cluster.admit(0)
  await cluster.until("the second device has the token", () => cluster.all("1.1"))
  await cluster.runFor(laterMs)
  await cluster.admit(inviter)
  await cluster.runFor(MINUTE_MS)
  return cluster
}

test.each([0, 5_000, 14_000, MINUTE_MS, 9.9 * MINUTE_MS, 10 * MINUTE_MS])(
  "if any one of three devices dies a minute after the third one joined, %i ms after the second, the two others can refresh",
  async (laterMs) => {
    for (const inviter of [0, 1]) {
      for (const dead of [0, 1, 2]) {
        const cluster = await joined(laterMs, inviter)
        const { members } = cluster.status(0)
        expect(members.map(({ role }) => role)).toEqual(["voter", "voter", "voter"])
        cluster.member(dead).crash()

        for (const at of [0, 1, 2].filter((other) => other !== dead)) {
          const { generation = 0 } = cluster.at(at).token() ?? {}
          cluster.demand(at, true)
          await cluster.until(
            `device ${at} has a new token without device ${dead}, invited by ${inviter}`,
            () => (cluster.at(at).token()?.generation ?? 0) > generation,
          )
        }
      }
    }
  },
)

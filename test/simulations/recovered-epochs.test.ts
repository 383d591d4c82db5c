// An application whose device returns to a cluster that was recovered from an older log.

import { expect, test } from "vitest"

import { HOUR_MS, Household } from "../../cluster/simulate/availability/household.ts"
import type { Device } from "../../cluster/simulate/availability/device.ts"

const votes = (device: Device): boolean =>
  device.status().members.some(({ role, self }) => self && role === "voter")

test("gets the new login, although the old log had a higher epoch", async () => {
  const home = await Household.loggedIn({ invited: ["full"] })
  const desk = home.devices.find(votes)!
  const laptop = home.devices.find((one) => one !== desk)!
  const start = async (device: Device): Promise<void> => {
    await home.finish(device.start())
    // A device that was admitted again has a new ID.
    for (const _ of [1, 2, 3]) {
      home.connect()
      await home.runFor(60_000)
    }
  }
  laptop.losePower()
  await home.finish(desk.application.shared.run("logout", {}))
  await home.logIn(desk)
  await home.runFor(60_000)
  desk.losePower()
  await start(laptop)
  await home.finish(laptop.application.shared.run("recover", { preview: false, newLogin: true }))
  await home.runFor(20_000)
  await home.logIn(laptop)
  await home.runFor(2 * HOUR_MS)

  await start(desk)

  expect(await home.getToken(desk)).toMatchObject({ epoch: 2 })
  expect(desk.status()).toMatchObject({ stage: "ready", epoch: 2 })
})

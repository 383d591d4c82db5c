// An application whose device returns to a cluster that was recovered from an older log.

import { expect, test } from "vitest"

import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import type { Device } from "../../cluster/simulate/availability/device.ts"
import { refreshTokenOf } from "../../cluster/simulate/world/server.ts"

const votes = (device: Device): boolean =>
  device.status().members.some(({ role, self }) => self && role === "voter")

async function start(home: Scenario, device: Device): Promise<void> {
  await home.finish(device.start())
  // A device that was admitted again has a new ID.
  for (const _ of [1, 2, 3]) {
    home.connect()
    await home.runFor(60_000)
  }
}

test("gets the new login, although the old log had a higher epoch", async () => {
  const home = await Scenario.withDevices({ invited: ["full"] })
  const desk = home.devices.find(votes)!
  const laptop = home.devices.find((one) => one !== desk)!
  laptop.losePower()
  await home.finish(desk.application.shared.run("logout", {}))
  await home.login(desk)
  await home.runFor(60_000)
  desk.losePower()
  await start(home, laptop)
  await home.finish(laptop.application.shared.run("recover", { preview: false, newLogin: true }))
  await home.runFor(20_000)
  await home.login(laptop)
  await home.runFor(2 * HOUR_MS)

  await start(home, desk)

  expect(await home.getToken(desk)).toMatchObject({ epoch: 2 })
  expect(desk.status()).toMatchObject({ stage: "ready", epoch: 2 })
})

test("can take over its old lock, although a new login has repeated that refresh token", async () => {
  const home = await Scenario.withDevices({ invited: ["full", "full"] })
  const [desk, lost, laptop] = home.devices as [Device, Device, Device]
  const { accessToken } = await home.getToken(laptop)
  home.world.setRoute({ requestLost: 1 })
  await expect(home.getToken(laptop, { mode: "force" })).rejects.toMatchObject({ code: "TIMEOUT" })
  laptop.losePower()
  home.world.setRoute({ requestLost: 0 })
  home.userAuthorizes = () => ({
    accessToken,
    refreshToken: refreshTokenOf(accessToken),
    family: 0,
  })
  await home.finish(desk.application.session.login({ way: "device", progress: () => {} }))
  lost.losePower()
  await home.runFor(60_000)
  await home.finish(desk.application.shared.run("recover", { preview: false, newLogin: false }))
  await start(home, laptop)
  expect(laptop.status()).toMatchObject({ epoch: 2, holder: laptop.member.id })

  await home.finish(laptop.application.session.takeOver())
  await home.runFor(60_000)

  expect(desk.status()).toMatchObject({ epoch: 2, generation: 2, holder: null })
})

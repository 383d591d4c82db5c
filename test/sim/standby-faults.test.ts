// Random partitions, sleep, power failures and logins, on devices with standby logins.

import { expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, Household } from "../../cluster/simulate/availability/household.ts"
import { pick } from "../../cluster/simulate/world/pick.ts"
import { refreshTokenOf } from "../../cluster/simulate/world/server.ts"
import { seededRandom } from "../../src/core/base/random.ts"

const STEPS = 60
const SEEDS = [1, 2, 3, 4, 5, 6]

test.for(SEEDS)("a device with a standby login always gets a token (seed %i)", async (seed) => {
  const random = seededRandom(seed)
  const home = await Household.loggedIn({
    invited: seed % 2 === 0 ? ["full"] : ["full", "full"],
    seed,
  })
  const { devices, invariants, world } = home
  for (const device of devices) await home.logInStandby(device)

  const switchOn = async (device: Device): Promise<void> => {
    if (device.member.asleep) device.wake()
    else if (!device.isOn) await home.finish(device.start())
    home.connect()
  }
  const getToken = async (device: Device, isRejected: boolean): Promise<void> => {
    const rejected = isRejected ? device.application.coordinator.token()?.accessToken : undefined
    const { accessToken } = await home.getToken(device, { rejected })
    expect(world.server.familyOf(refreshTokenOf(accessToken))).not.toBeNull()
  }
  const acts: readonly ((device: Device) => unknown)[] = [
    (device) => getToken(device, false),
    (device) => getToken(device, true),
    (device) => (device.place = pick(random, ["home", "home", "away"])),
    (device) => device.sleep(),
    (device) => device.losePower(),
    (device) => home.finish(device.shutDown()),
    (device) => random() < 0.3 && home.logInStandby(device),
  ]
  for (let step = 0; step < STEPS; step++) {
    const device = pick(random, devices)
    await switchOn(device)
    await home.runFor(pick(random, [0, 500, 10_000]))
    // A response that is lost may cost a login, with or without a standby login.
    const profiles = [device.member, ...device.store.profiles.values()]
    while (profiles.some(({ carrying }) => carrying)) await home.runFor(100)
    await pick(random, acts)(device)
    home.connect()
    await home.runFor(pick(random, [20_000, 60_000, HOUR_MS / 2]))
  }

  for (const device of devices) device.place = "home"
  for (const device of devices) await switchOn(device)
  await home.runFor(120_000)
  for (const device of devices) await getToken(device, false)
  await home.runFor(60_000)

  expect(devices.map((device) => device.status().standby)).toEqual(devices.map(() => "ready"))
  expect(invariants.violations).toEqual([])
  expect(world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
})

// A device that is logged out and cut off logs in for itself, in virtual time.

import { describe, expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { describeStage } from "../../src/core/status/describe.ts"
import { SHARED, twoDevices } from "./standby-household.ts"

type Devices = Awaited<ReturnType<typeof twoDevices>>

const logOut = ({ home }: Devices, { application }: Devices["desk"]): Promise<unknown> =>
  home.finish(application.coordinator.run("logout", {}))

describe.each(["before", "after"])("after a logout %s the device was cut off", (when) => {
  async function loggedOut(): Promise<Devices> {
    const devices = await twoDevices()
    if (when === "after") await devices.leave()
    await logOut(devices, devices.laptop)
    await devices.home.runFor(1_000)
    await devices.leave()
    return devices
  }

  test("the button leads to a login for any account, which survives a restart", async () => {
    const { home, laptop, grantInUse } = await loggedOut()
    expect(describeStage(laptop.status()).button).toBe("standby-login")

    const grant = await home.logInStandby(laptop, { subject: "grace" })
    expect([await grantInUse(), laptop.status().stage]).toEqual([grant, "ready"])

    laptop.losePower()
    await home.runFor(2 * HOUR_MS)
    await home.finish(laptop.start())
    expect(await grantInUse()).toBe(grant)
  })

  test("the button also comes after a restart", async () => {
    const { home, laptop } = await loggedOut()
    laptop.losePower()
    await home.finish(laptop.start())

    await home.getToken(laptop).catch(() => {})

    expect(describeStage(laptop.status()).button).toBe("standby-login")
  })

  test("it outlasts that logout, and stays behind a new login of its account", async () => {
    const { home, desk, laptop, leave, comeBack, grantInUse } = await loggedOut()
    const grant = await home.logInStandby(laptop)

    await comeBack()
    await expect(home.getToken(desk)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
    await home.runFor(2 * HOUR_MS)
    expect(await grantInUse()).toBe(grant)
    expect(laptop.status()).toMatchObject({ stage: "relogin", standby: "active" })

    const { family: shared } = await home.login(desk)
    await home.runFor(5_000)
    expect(await grantInUse()).toBe(shared)
    await leave()
    expect(await grantInUse()).toBe(grant)
  })

  test.each<[string, (devices: Devices) => Promise<unknown>]>([
    ["a later logout here", (devices) => logOut(devices, devices.laptop)],
    ["a later logout elsewhere", (devices) => logOut(devices, devices.desk)],
    [
      "a later logout and a login elsewhere",
      async (devices) => {
        await logOut(devices, devices.desk)
        await devices.home.login(devices.desk)
      },
    ],
    ["a login for another account", ({ home, desk }) => home.login(desk, { subject: "grace" })],
    [
      "a login and a logout elsewhere",
      async (devices) => {
        await devices.home.login(devices.desk)
        await logOut(devices, devices.desk)
      },
    ],
    [
      "a removal",
      ({ home, desk, laptop }) =>
        home.finish(
          desk.application.coordinator.run("remove", {
            member: laptop.member.id,
            holderIsGone: false,
          }),
        ),
    ],
  ])("%s deletes it", async (name, end) => {
    const devices = await loggedOut()
    const { home, laptop, comeBack, grantInUse } = devices
    const grant = await home.logInStandby(laptop)
    await home.runFor(5_000)

    if (name === "a removal" || name === "a login for another account") await comeBack()
    await end(devices)
    await comeBack()

    expect(laptop.store.profiles.size).toBe(0)
    expect(await grantInUse().catch(() => null)).not.toBe(grant)
  })
})

test("a device keeps its own login beside a shared one that may be older than its logout", async () => {
  const devices = await twoDevices()
  const { home, desk, laptop, leave, comeBack, grantInUse } = devices
  await leave()
  await home.login(desk)
  await logOut(devices, laptop)
  const grant = await home.logInStandby(laptop, { subject: "grace" })

  await comeBack()
  await home.runFor(2 * HOUR_MS)

  expect(await grantInUse()).toBe(grant)
})

describe("a device is reported as logged out", () => {
  const isConfirmed = ({ desk }: Devices): boolean | undefined =>
    desk.status().members.find(({ self }) => !self)?.loggedOut

  test("not while it keeps a login that is newer than both devices' logouts", async () => {
    const devices = await twoDevices()
    const { home, desk, laptop, leave, comeBack, grantInUse } = devices
    await leave()
    await logOut(devices, laptop)
    await logOut(devices, desk)
    await home.runFor(5_000)
    const grant = await home.logInStandby(laptop)

    await comeBack()
    expect([await grantInUse(), isConfirmed(devices)]).toEqual([grant, false])

    await logOut(devices, desk)
    await home.runFor(1_000)
    expect([laptop.store.profiles.size, isConfirmed(devices)]).toEqual([0, true])
  })

  test("only once it has confirmed the last of several logouts", async () => {
    const devices = await twoDevices()
    const { home, desk, laptop, leave, comeBack } = devices
    await logOut(devices, desk)
    await logOut(devices, desk)
    expect(isConfirmed(devices)).toBe(true)
    await leave()
    await home.logInStandby(laptop)
    await home.runFor(5_000)

    await logOut(devices, desk)
    expect(isConfirmed(devices)).toBe(false)

    await comeBack()
    expect([laptop.store.profiles.size, isConfirmed(devices)]).toEqual([0, true])
  })
})

test("a revocation isn't retried while a peer has a login of its own", async () => {
  const devices = await twoDevices()
  const { home, desk, laptop, server, leave, comeBack } = devices
  home.world.setRoute({ requestLost: 1 })
  await home.finish(desk.application.coordinator.run("revoke", {}))
  await leave()
  await home.logInStandby(laptop)
  await comeBack()

  home.world.setRoute({ requestLost: 0 })
  await home.runFor(3 * HOUR_MS)
  expect(server.isRevoked(SHARED)).toBe(false)
  expect(desk.status().unendedSince).toBeDefined()

  await logOut(devices, laptop)
  await home.runFor(2 * HOUR_MS)
  expect(server.isRevoked(SHARED)).toBe(true)
})

test.each([1, 2, 3, 4, 5, 6])(
  "a device that has missed a logout and the next login keeps a login (seed %i)",
  async (seed) => {
    const devices = await twoDevices({ invited: ["full", "witness"], seed })
    const { home, desk, laptop } = devices
    desk.sleep()
    home.connect()
    await home.runFor(2 * HOUR_MS)
    await home.getToken(laptop)
    await logOut(devices, laptop)
    await home.login(laptop)
    await home.runFor(60_000)
    const epochs = new Set<number | undefined>()
    desk.application.shared.subscribe((event) => {
      if (event.type === "token") epochs.add(event.token?.epoch)
    })

    desk.wake()
    home.connect()
    await home.runFor(60_000)

    expect([epochs.has(undefined), epochs.has(3)]).toEqual([false, true])
  },
)

test("a later logout arrives in a short contact that also brings a new login", async () => {
  const devices = await twoDevices()
  const { home, desk, laptop, leave } = devices
  await leave()
  await logOut(devices, laptop)
  await home.logInStandby(laptop)
  await home.runFor(5_000)
  await logOut(devices, desk)
  await home.login(desk)

  laptop.place = "home"
  home.connect()
  await home.runFor(500)
  await leave()

  expect([laptop.status().epoch, laptop.store.profiles.size]).toEqual([3, 0])
})

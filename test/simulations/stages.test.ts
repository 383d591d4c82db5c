// What an application's banner shows over time, in virtual time.

import { expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { describeStage, type StageDescription } from "../../src/core/status/describe.ts"
import { StorageError } from "../../src/core/ports/witness-storage.ts"
import { Apart } from "./storage-household.ts"

const bannerOf = (device: Device): StageDescription =>
  describeStage(device.application.session.status())

const onWrite = (error: StorageError) => (call: string) => (call === "write" ? error : null)

/** Collects each change of the banner, with its second. Only events draw it. */
function watch(home: Scenario, device: Device): readonly string[] {
  const shown: string[] = []
  const fromMs = home.nowMs
  let last = "nothing"
  const draw = ({ action, actions, silent, title }: StageDescription): void => {
    const parts = [silent ? null : title, action, ...actions.map(({ type }) => `[${type}]`)]
    const now = parts.filter(Boolean).join(" ") || "nothing"
    if (now !== last) shown.push(`${Math.floor((home.nowMs - fromMs) / 1_000)} s: ${now}`)
    last = now
  }
  draw(bannerOf(device))
  device.application.session.subscribe((event) => {
    if (event.type === "status") draw(describeStage(event.status))
  })
  return shown
}

test.each([0, 600_000])(
  "a laptop that wakes alone shows nothing, if its first call comes after %i ms",
  async (idleMs) => {
    const apart = await Apart.paired()
    const { home, laptop } = apart
    await apart.on(laptop)
    const shown = watch(home, laptop)
    await home.runFor(60_000)
    await home.finish(laptop.application.session.suspend())
    laptop.sleep()
    await home.runFor(8 * HOUR_MS)
    laptop.wake()
    await home.runFor(idleMs)

    expect(await apart.getsToken(laptop)).toBe(true)
    expect(shown).toEqual([])
  },
)

test("a healthy failover shows nothing", async () => {
  const home = await Scenario.withDevices({ invited: ["full", "full"] })
  const leader = home.devices.find((one) => one.status().role === "leader")
  const survivors = home.devices.filter((one) => one !== leader)
  const shown = survivors.map((one) => watch(home, one))
  home.world.network.setFaults({ delayMs: [150, 150] })

  leader?.losePower()
  for (const one of survivors) {
    const { accessToken: rejected } = await home.getToken(one)
    await home.getToken(one, { rejected })
  }

  expect(shown).toEqual([[], []])
})

test.each<[string, (apart: Apart) => unknown, string]>([
  [
    "the server refuses connections",
    ({ home }) => home.world.setRoute({ refused: 1 }),
    "Connecting... Check the network, and whether it needs a proxy. [retry]",
  ],
  [
    "the server is slow",
    ({ home }) => home.world.setRoute({ slowMs: 25_000 }),
    "Connecting... Check the network.",
  ],
  [
    "the storage is down",
    ({ storage }) => (storage.fault = () => "request lost"),
    "The storage witness can't be used Check the network and the URL. To continue without the storage, open m0.",
  ],
  [
    "the storage can be read, but each write fails",
    ({ storage }) => (storage.refusal = onWrite(new StorageError("unavailable"))),
    "The storage witness can't be used Try again later. To continue without the storage, open m0.",
  ],
  [
    "the storage can be read, but each write hangs",
    ({ storage }) => (storage.writeMs = 60_000),
    "The storage witness can't be used Check the network and the URL. To continue without the storage, open m0.",
  ],
])("if %s, the banner is silent, then connecting, and then explains", async (_, harm, last) => {
  const apart = await Apart.paired()
  const { home, laptop } = apart
  await home.runFor(2 * HOUR_MS)
  harm(apart)
  await apart.on(laptop)
  const shown = watch(home, laptop)

  expect(await apart.getsToken(laptop, 20_000)).toBe(false)
  expect(shown).toEqual(["5 s: Connecting...", `14 s: ${last}`])
})

test("a storage that refuses each write is reported steadily", async () => {
  const apart = await Apart.paired()
  const { home, laptop, storage } = apart
  await home.runFor(2 * HOUR_MS)
  storage.callMs = 400
  storage.refusal = onWrite(new StorageError("refused"))
  await apart.on(laptop)
  const shown = watch(home, laptop)

  expect(await apart.getsToken(laptop, 25_000)).toBe(false)
  expect(shown).toEqual([expect.stringMatching(/^[0-4] s: The storage witness can't be used/)])
  storage.refusal = () => null
  expect(await apart.getsToken(laptop, 15_000)).toBe(true)
  await home.runFor(2_000)
  expect(laptop.status()).toMatchObject({ stage: "ready", storageWitness: "ok" })
})

async function lastOfThree(before?: (home: Scenario, last: Device) => Promise<unknown>) {
  const home = await Scenario.withDevices({ invited: ["full", "full"] })
  const [last] = home.devices as [Device]
  await before?.(home, last)
  for (const one of home.devices) one.losePower()
  await home.runFor(2 * HOUR_MS)
  await home.finish(last.start())
  return { home, last }
}

test("a recovery is offered only after half a minute, and a sleep starts the wait again", async () => {
  const { home, last } = await lastOfThree()
  const shown = watch(home, last)
  await home.runFor(60_000)

  const open = "Connecting... Open m1 or m2, or check the network and the firewall."
  expect(shown).toEqual(["5 s: Connecting...", `14 s: ${open}`, `30 s: ${open} [recover]`])

  last.sleep()
  await home.runFor(HOUR_MS)
  last.wake()
  expect(bannerOf(last)).toMatchObject({ silent: true, actions: [] })
})

test("a logout without a quorum is shown at once and steadily, also after a restart", async () => {
  const apart = await Apart.paired()
  const { home, laptop, storage } = apart
  storage.fault = () => "request lost"
  await apart.on(laptop)
  await home.finish(laptop.application.session.logout())

  for (let start = 0; start < 2; start++) {
    const shown = watch(home, laptop)
    const call = home.getToken(laptop, { timeoutMs: 12_000 })
    await expect(call).rejects.toMatchObject({ code: "LOGIN_REQUIRED", statusCause: "logged_out" })
    await home.runFor(120_000)
    expect(shown[0]).toMatch(/^0 s/)
    for (const one of shown) expect(one).toMatch(/: Log in again.*\[login\]$/)
    apart.off(laptop)
    await apart.on(laptop)
  }
})

test("a rejected login is still reported after a restart without a quorum", async () => {
  const { home, last } = await lastOfThree(async (all, one) => {
    all.world.server.revoke((await all.login(one)).family)
    await all.getToken(one, { mode: "force" }).catch(() => {})
  })

  const call = home.getToken(last, { timeoutMs: 10_000 })

  await expect(call).rejects.toMatchObject({ code: "LOGIN_REQUIRED", statusCause: "invalid_grant" })
  expect(bannerOf(last).button).toBe("standby-login")
})

test.each(["forced", "rejected"])("the wait for a %s token has the same phases", async (kind) => {
  const apart = await Apart.paired()
  const { home, laptop } = apart
  await apart.open(laptop)
  const { accessToken: rejected } = await home.getToken(laptop)
  home.world.setRoute({ refused: 1 })
  const shown = watch(home, laptop)

  await expect(
    home.getToken(laptop, kind === "forced" ? { mode: "force" } : { rejected }),
  ).rejects.toMatchObject({ code: "TIMEOUT" })

  expect(shown).toEqual([
    "5 s: Connecting...",
    "14 s: Connecting... Check the network, and whether it needs a proxy. [retry]",
  ])
})

test.each([
  [3_000, []],
  [8_000, ["5 s: Connecting...", "8 s: nothing"]],
])("a forced refresh that gives up after %i ms leaves no banner", async (timeoutMs, expected) => {
  const apart = await Apart.paired()
  const { home, laptop } = apart
  await apart.open(laptop)
  home.world.setRoute({ refused: 1 })
  const shown = watch(home, laptop)

  await home.getToken(laptop, { mode: "force", timeoutMs }).catch(() => {})
  await home.runFor(30_000)

  expect(shown).toEqual(expected)
})

test("a device that has missed a logout and a new login isn't told to log in", async () => {
  const apart = await Apart.paired({ count: 3, optsIn: true })
  const { desk, home, laptop, storage } = apart
  const third = home.devices[2]!
  await apart.open(desk)
  await home.finish(desk.application.session.logout())
  await home.runFor(5_000)
  apart.off(desk)
  await apart.open(laptop)
  await home.login(laptop)
  apart.off(laptop)
  storage.callMs = 500
  await apart.on(third)
  const shown = watch(home, third)

  const { accessToken: rejected } = await home.getToken(third)
  await home.getToken(third, { rejected })

  expect(shown).toEqual([])
})

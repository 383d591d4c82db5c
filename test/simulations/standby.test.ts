// @module-tag smoke

// The rules of the standby login, in virtual time. Real files and keys are tested in
// test/session/features/standby.

import { describe, expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HABITS } from "../../cluster/simulate/availability/habits.ts"
import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { percentAnswered, TARGET } from "../../cluster/simulate/availability/report.ts"
import { runWeek } from "../../cluster/simulate/availability/week.ts"
import { describeStage } from "../../src/core/status/describe.ts"
import { eventsOf, SHARED, twoDevices } from "./standby-household.ts"

describe("creating a standby login", () => {
  test("a plain login without a quorum stays a login for all devices, and fails", async () => {
    const { home, laptop, leave } = await twoDevices()
    await leave()

    await expect(home.login(laptop)).rejects.toMatchObject({ code: "NO_QUORUM" })

    expect(laptop.store.readBinding()).toBeNull()
  })

  test("without a quorum it is used at once", async () => {
    const { home, laptop, leave, grantOf } = await twoDevices()
    await leave()

    const grant = await home.logInStandby(laptop)

    expect(grantOf(laptop.application.session.peekToken())).toBe(grant)
  })

  test("with a quorum callers notice nothing", async () => {
    const { home, laptop, grantInUse } = await twoDevices()
    const events = eventsOf(laptop)

    await home.logInStandby(laptop)

    expect(await grantInUse()).toBe(SHARED)
    for (const event of events) expect(event).toMatchObject({ status: { stage: "ready" } })
    expect(events.at(-1)).toMatchObject({ status: { standby: "ready" } })
  })

  test.each([
    ["another account", () => ({ subject: "grace" })],
    ["fewer permissions", () => ({ scope: "read" })],
    ["the refresh token of the shared login", (refreshToken: string) => ({ refreshToken })],
  ])("tokens with %s are rejected", async (text, changes) => {
    const { home, desk, laptop, server } = await twoDevices()
    const { family: shared } = await home.login(desk, { scope: "offline_access read write" })
    await home.runFor(5_000)

    const creating = home.logInStandby(laptop, changes(server.currentOf(shared)))

    await expect(creating).rejects.toMatchObject({
      code: "LOGIN_FAILED",
      message: expect.stringContaining(text),
    })
    expect(laptop.store.profiles.size).toBe(0)
  })

  test.each(["owner-only", "witness"] as const)(
    "a member that is %s has none, and is offered none",
    async (capability) => {
      const { home, laptop, leave } = await twoDevices({ invited: [capability] })
      await leave()

      await expect(home.logInStandby(laptop)).rejects.toMatchObject({ code: "DECLINED" })
      expect(laptop.status().standby).toBeUndefined()
    },
  )

  test('under `fallback: "never"` there is no last stage', async () => {
    const { home, laptop, leave } = await twoDevices({ fallback: "never" })
    await leave()

    await expect(home.getToken(laptop, { timeoutMs: 300_000 })).rejects.toMatchObject({
      code: "TIMEOUT",
    })
    expect(laptop.status().standby).toBeUndefined()
  })
})

describe("switching", () => {
  test("a valid shared token is served without a quorum, and doesn't seem to be the last", async () => {
    const { home, laptop, leave, grantInUse } = await twoDevices()
    await home.logInStandby(laptop)
    await leave(HOUR_MS / 2)

    expect(await grantInUse()).toBe(SHARED)
    expect(laptop.status()).toMatchObject({
      stage: "ready",
      quorum: false,
      standby: "ready",
      stopsAt: undefined,
    })
  })

  test("an expired or rejected token is replaced after four seconds without a leader", async () => {
    const { home, laptop, leave, grantOf } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    const { accessToken } = await home.getToken(laptop)
    await leave(0)
    const startMs = home.nowMs

    const token = await home.getToken(laptop, { rejected: accessToken })

    expect([grantOf(token), home.nowMs - startMs]).toEqual([grant, 4_000])
  })

  test("a shorter outage causes no switch", async () => {
    const { home, laptop, leave, comeBack, grantOf } = await twoDevices()
    await home.logInStandby(laptop)
    await leave(0)
    const token = laptop.application.session.getToken({ mode: "force" })

    await home.runFor(1_000)
    await comeBack()

    expect([grantOf(await token), laptop.store.readSelection()]).toEqual([SHARED, null])
  })

  test("a shared token that was rejected isn't served again when the quorum returns", async () => {
    const { home, laptop, leave, comeBack, grantOf } = await twoDevices()
    await home.logInStandby(laptop)
    const { accessToken } = await home.getToken(laptop)
    await leave(0)
    await home.getToken(laptop, { rejected: accessToken })
    laptop.losePower()
    await home.finish(laptop.start())

    await comeBack()

    const token = await home.getToken(laptop)
    expect(grantOf(token)).toBe(SHARED)
    expect(token.accessToken).not.toBe(accessToken)
  })

  test("each switch is one token event, and versions only rise", async () => {
    const { home, desk, laptop, leave, comeBack, grantOf } = await twoDevices()
    for (let count = 0; count < 4; count++) await home.getToken(desk, { mode: "force" })
    const grant = await home.logInStandby(laptop)
    await leave()
    const events = eventsOf(laptop)
    const { generation: last } = laptop.status()
    expect(last).toBeGreaterThan(3)

    await home.getToken(laptop)
    await home.getToken(laptop, { mode: "force" })
    await comeBack()

    const tokens = events.flatMap((event) =>
      event.type === "token" && event.token ? [event.token] : [],
    )
    expect(tokens.map((token) => [grantOf(token), token.epoch, token.generation])).toEqual([
      [grant, 1, last + 1],
      [grant, 1, last + 2],
      [SHARED, 1, last + 3],
    ])
    expect(laptop.status()).toMatchObject({
      generation: last + 3,
      standby: "ready",
      fallbackRefreshes: 2,
    })
    expect(await home.getToken(laptop, { mode: "force" })).toMatchObject({ generation: last + 4 })
  })

  test("a restart continues with the same token and version", async () => {
    const { home, laptop, leave } = await twoDevices()
    await home.logInStandby(laptop)
    await leave()
    const { accessToken, generation } = await home.getToken(laptop)

    laptop.losePower()
    await home.finish(laptop.start())

    expect(laptop.application.session.peekToken()).toMatchObject({ accessToken, generation })
  })

  test("after a restart the standby login waits two seconds for the cluster, and then no more", async () => {
    const { home, laptop, leave, grantInUse } = await twoDevices()
    await leave()
    const grant = await home.logInStandby(laptop)
    laptop.losePower()
    await home.runFor(2 * HOUR_MS)
    await home.finish(laptop.start())
    const startMs = home.nowMs

    expect(await grantInUse()).toBe(grant)
    await home.getToken(laptop, { mode: "force" })

    expect(Math.floor((home.nowMs - startMs) / 1_000)).toBe(2)
  })

  test("the idle standby login is kept alive without events", async () => {
    const { home, laptop, server } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    const first = server.currentOf(grant)
    const events = eventsOf(laptop)

    await home.runFor(7 * 24 * HOUR_MS)

    expect(server.currentOf(grant)).not.toBe(first)
    expect(events.filter((event) => event.type === "attempt" && event.standby)).toEqual([])
    expect(laptop.store.readSelection()).toBeNull()
  })

  test.each(["laptop", "desk"] as const)(
    "use of the shared login on the %s keeps the idle standby login alive, with few refreshes",
    async (user) => {
      const devices = await twoDevices()
      const { home, laptop, server } = devices
      const grant = await home.logInStandby(laptop)
      const refreshTokens: string[] = []

      for (let day = 0; day < 49; day += 3.5) {
        await home.runFor(84 * HOUR_MS)
        for (let hour = 0; hour < 3; hour++) {
          await home.getToken(devices[user])
          await home.runFor(HOUR_MS)
          refreshTokens.push(server.currentOf(grant))
        }
      }

      expect(new Set(refreshTokens.slice(-9)).size).toBeOneOf([3, 4])
    },
  )

  test("a server that is down is retried with backoff, and shows in the status", async () => {
    const { home, laptop, server, leave, grantInUse } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    await leave()
    server.setFaults({ unavailable: true })

    await expect(home.getToken(laptop, { timeoutMs: 180_000 })).rejects.toMatchObject({
      code: "TIMEOUT",
    })
    expect(laptop.status()).toMatchObject({
      stage: "connecting",
      cause: "http_503",
      standby: "ready",
    })
    expect(server.counts.posts).toBeLessThan(12)

    server.setFaults({ unavailable: false })
    await home.runFor(60_000)
    expect(await grantInUse()).toBe(grant)
  })

  test("`eager` doesn't risk the shared token while there is a standby login", async () => {
    const { home, desk, laptop, leave, grantInUse } = await twoDevices({ fallback: "eager" })
    const grant = await home.logInStandby(laptop)
    await leave()

    expect(await grantInUse()).toBe(grant)
    await home.runFor(60_000)
    await home.getToken(desk)
  })

  test("a dead shared login asks for a login, and the standby login keeps serving", async () => {
    const { home, desk, laptop, server, leave, comeBack, grantInUse } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    await leave()
    await home.getToken(laptop)
    server.revoke(SHARED)

    await comeBack()

    expect(await grantInUse()).toBe(grant)
    await home.runFor(3 * HOUR_MS)
    expect(await grantInUse()).toBe(grant)
    expect(laptop.status()).toMatchObject({ stage: "relogin", standby: "active", epoch: 1 })
    await expect(home.getToken(desk)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })

    const { family: shared } = await home.login(desk)
    await home.runFor(1_000)
    expect([await grantInUse(), laptop.status().standby]).toEqual([shared, "ready"])
  })

  test("the call that finds the shared login rejected gets a standby token", async () => {
    const { home, laptop, server, grantOf } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    await home.runFor(2 * HOUR_MS)
    const { accessToken: rejected } = await home.getToken(laptop)
    server.revoke(SHARED)

    expect(grantOf(await home.getToken(laptop, { rejected, timeoutMs: 3_000 }))).toBe(grant)
  })

  test("if both logins are rejected, calls fail with LOGIN_REQUIRED", async () => {
    const { home, laptop, server } = await twoDevices()
    server.revoke(await home.logInStandby(laptop))
    server.revoke(SHARED)
    await home.runFor(2 * HOUR_MS)

    await expect(home.getToken(laptop)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
    expect([laptop.status().stage, laptop.status().standby]).toEqual(["relogin", undefined])
  })
})

describe("a lock holder that loses power while the others keep a quorum", () => {
  async function holderLost(agoMs = HOUR_MS) {
    const { home, desk, laptop, server, grantOf } = await twoDevices({ invited: ["full", "full"] })
    await home.logInStandby(laptop)
    const forced = desk.application.session.getToken({ mode: "force" })
    forced.catch(() => {})
    while (!home.devices.some(({ member }) => member.carrying)) await home.world.step()
    expect(desk.member.carrying).toBe(true)
    desk.losePower()
    home.connect()
    await home.runFor(agoMs)
    return { home, desk, laptop, server, grantOf }
  }

  test("doesn't stop a device with a standby login, however long it stays away", async () => {
    const { home, laptop, grantOf } = await holderLost()

    const first = await home.getToken(laptop, { timeoutMs: 5_000 })
    await home.runFor(3 * HOUR_MS)
    const later = await home.getToken(laptop, { timeoutMs: 5_000 })

    expect([grantOf(first), grantOf(later)]).not.toContain(SHARED)
    expect(laptop.application.shared.status()).toMatchObject({ quorum: true, cause: "stuck" })
    expect(laptop.status()).toMatchObject({
      stage: "ready",
      cause: "holder_away",
      standby: "active",
    })
  })

  test("doesn't stop a device whose token is rejected before it expires", async () => {
    const { home, laptop, grantOf } = await holderLost(60_000)
    const { accessToken: rejected } = await home.getToken(laptop)

    const token = await home.getToken(laptop, { rejected, timeoutMs: 5_000 })

    expect(grantOf(token)).not.toBe(SHARED)
    expect(laptop.status()).toMatchObject({ cause: "holder_away", standby: "active" })
  })

  test.each([
    ["retrying", 200],
    ["connecting", 30_000],
  ])("doesn't stop a device if the holder was lost in the stage %s", async (stage, failingMs) => {
    const { home, desk, laptop, grantOf } = await twoDevices({ invited: ["full", "full"] })
    await home.logInStandby(laptop)
    home.world.setRoute({ refused: 1 })
    await home.runFor(2 * HOUR_MS)
    desk.application.session.getToken().catch(() => {})
    await home.runFor(failingMs)
    home.world.setRoute({ refused: 0, replyLost: 1 })
    for (let ms = 0; ms < 600_000 && !desk.member.carrying; ms += 10) await home.runFor(10)
    desk.losePower()
    home.connect()
    home.world.setRoute({ replyLost: 0 })

    const token = laptop.application.session.getToken({ timeoutMs: 5_000 })
    await home.runFor(3_500)

    // The holder may still be connected to the leader, so the server's failure is shown for now.
    expect(laptop.status()).toMatchObject({ stage, cause: "ECONNREFUSED", quorum: true })
    expect(grantOf(await home.finish(token))).not.toBe(SHARED)
  })

  test("shows the button on a device without a standby login, and names the holder", async () => {
    const { home, grantOf } = await holderLost()
    const third = home.devices[2] as Device

    await home.getToken(third, { timeoutMs: 5_000 }).catch(() => {})

    expect(describeStage(third.status())).toMatchObject({
      title: "Log in on this device to continue, or open m0",
      button: "standby-login",
    })
    const grant = await home.logInStandby(third)
    expect(grantOf(await home.getToken(third))).toBe(grant)
  })

  test("is replaced by a new shared login", async () => {
    const { home, laptop, grantOf } = await holderLost()
    await home.getToken(laptop)

    const { family: shared } = await home.login(laptop)

    expect(grantOf(await home.getToken(laptop))).toBe(shared)
    expect(laptop.status().standby).toBe("ready")
  })
})

test("two devices reach the availability target in a week at the office", async () => {
  const week = await runWeek({
    habit: HABITS.office,
    third: null,
    isToldOfSleep: false,
    standby: "when asked",
    seed: 1,
  })

  expect(week.violations).toEqual([])
  expect(percentAnswered([week])).toBeGreaterThanOrEqual(TARGET.percent)
  expect(week.logins).toBeLessThanOrEqual(TARGET.logins)
})

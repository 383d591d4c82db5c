// @module-tag smoke

// When the user is asked for a standby login, in virtual time.

import { describe, expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { PendingRefreshError } from "../../src/core/base/errors.ts"
import { describeStage } from "../../src/core/status/describe.ts"
import { stageTexts } from "../../src/core/status/texts.ts"
import { eventsOf, SHARED, twoDevices } from "./standby-household.ts"

describe("the last stage", () => {
  test("comes as soon as a call has failed, and is no `relogin`", async () => {
    const { home, laptop, leave } = await twoDevices()
    await leave()
    const events = eventsOf(laptop)
    expect(laptop.status()).toMatchObject({
      standby: "possible",
      noQuorumSince: expect.any(Number),
    })

    const call = laptop.application.session.getToken({ timeoutMs: 6_000 })
    await home.runFor(5_000)
    expect(describeStage(laptop.status()).title).toBe("Connecting...")
    await expect(home.finish(call)).rejects.toMatchObject({ code: "TIMEOUT" })

    expect(events.at(-1)).toMatchObject({ status: { stage: "connecting", standby: "needed" } })
    expect(describeStage(laptop.status())).toMatchObject({
      title: "Log in on this device to continue, or open m0",
      button: "standby-login",
      warning: expect.stringContaining("logs your other devices out"),
    })
    expect(describeStage(laptop.status(), stageTexts("zh-Hans")).title).toContain("m0")
  })

  test("comes after 30 s for a caller that doesn't wait", async () => {
    const { home, laptop, leave } = await twoDevices()
    await leave()
    const events = eventsOf(laptop)

    expect(() => laptop.application.session.peekToken()).toThrow(PendingRefreshError)
    await home.runFor(30_000)

    expect(events.at(-1)).toMatchObject({ status: { standby: "needed" } })
  })

  test.each([
    ["was rejected by an API", true, "standby-login"],
    ["only wasn't replaced by a forced refresh", false, undefined],
  ])("with a valid token that %s", async (_, isRejected, button) => {
    const { home, laptop, leave } = await twoDevices()
    const { accessToken } = await home.getToken(laptop)
    await leave(0)

    const options = isRejected ? { rejected: accessToken } : { mode: "force" as const }
    await expect(home.getToken(laptop, options)).rejects.toMatchObject({ code: "TIMEOUT" })

    expect(describeStage(laptop.status()).button).toBe(button)
  })

  test("doesn't come while the device has no network", async () => {
    const { home, laptop, leave } = await twoDevices()
    await leave()
    laptop.hasNetwork = false

    await expect(home.getToken(laptop)).rejects.toMatchObject({
      hint: expect.not.stringContaining("standby"),
    })
    expect(describeStage(laptop.status()).button).toBeUndefined()
    expect(describeStage(laptop.status()).action).toContain("check the network")

    laptop.hasNetwork = true
    expect(laptop.status().standby).toBe("needed")
  })

  test("comes at once when the standby login in use is rejected", async () => {
    const { home, laptop, server, leave } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    const shared = await home.getToken(laptop)
    await leave(0)
    const { accessToken: rejected } = await home.getToken(laptop, { rejected: shared.accessToken })
    server.revoke(grant)

    laptop.application.session.getToken({ rejected }).catch(() => {})
    await home.runFor(3_000)

    expect(laptop.status()).toMatchObject({ stage: "connecting", standby: "needed" })
    expect(laptop.status().stopsAt).toBeUndefined()
    await expect(home.getToken(laptop, { mode: "cached-only" })).rejects.toMatchObject({
      code: "NO_VALID_TOKEN",
    })
  })

  test("doesn't switch callers to the unexpired token of a rejected standby login", async () => {
    const { home, laptop, server, leave } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    const shared = await home.getToken(laptop)
    server.revoke(grant)
    await leave(0)
    const own = [...laptop.store.profiles.values()][0]!.coordinator!
    own.demand({ ...own.token()!, force: true })
    await home.runFor(3_000)

    const call = home.getToken(laptop, { rejected: shared.accessToken, timeoutMs: 10_000 })

    await expect(call).rejects.toMatchObject({ code: "TIMEOUT" })
  })

  test("comes at once when a response to the standby login is lost", async () => {
    const { home, laptop, leave } = await twoDevices()
    await home.logInStandby(laptop)
    await leave()
    home.world.setRoute({ replyLost: 1 })

    await home.getToken(laptop, { timeoutMs: 130_000 }).catch(() => {})

    expect(laptop.status()).toMatchObject({ stage: "connecting", standby: "needed" })
  })

  test("doesn't count the time before a sleep", async () => {
    const { home, laptop, leave } = await twoDevices()
    await leave()
    await home.getToken(laptop, { timeoutMs: 130_000 }).catch(() => {})

    laptop.sleep()
    await home.runFor(8 * HOUR_MS)
    laptop.wake()

    expect(laptop.status().standby).toBe("possible")
  })

  test("follows a dead standby login, which a new one replaces", async () => {
    const { home, laptop, server, leave, grantInUse } = await twoDevices()
    await leave()
    server.revoke(await home.logInStandby(laptop))
    await home.runFor(2 * HOUR_MS)

    await expect(home.getToken(laptop, { timeoutMs: 130_000 })).rejects.toMatchObject({
      code: "TIMEOUT",
    })
    expect(laptop.status()).toMatchObject({ stage: "connecting", standby: "needed" })

    const grant = await home.logInStandby(laptop)
    expect([await grantInUse(), laptop.store.profiles.size]).toEqual([grant, 1])
  })

  test("is offered to a device that is cut off after the shared login has ended", async () => {
    const { home, laptop, server, leave, grantInUse } = await twoDevices()
    server.revoke(SHARED)
    await home.getToken(laptop, { mode: "force" }).catch(() => {})
    await home.runFor(2 * HOUR_MS)
    expect([laptop.status().stage, laptop.status().standby]).toEqual(["relogin", undefined])

    await leave()
    await home.getToken(laptop, { timeoutMs: 130_000 }).catch(() => {})
    expect(laptop.status().standby).toBe("needed")

    const grant = await home.logInStandby(laptop)
    await home.runFor(2 * HOUR_MS)
    expect(await grantInUse()).toBe(grant)
    // The standby login came later, so it didn't displace the shared one.
    expect([laptop.status().singleGrant, laptop.status().standbyRisk]).toEqual([
      undefined,
      undefined,
    ])
  })

  test("is still offered after a lost response has ended the shared login", async () => {
    const home = await Scenario.withDevices({ invited: ["full"] })
    const [desk, laptop] = home.devices as [Device, Device]
    await home.logInStandby(laptop)
    home.world.setRoute({ replyLost: 1 })
    await home.getToken(desk, { mode: "force", timeoutMs: 130_000 }).catch(() => {})
    home.world.setRoute({ replyLost: 0 })

    await home.runFor(2 * HOUR_MS)

    expect(laptop.status()).toMatchObject({ stage: "relogin", cause: "invalid_grant" })
    expect([laptop.status().singleGrant, laptop.status().standbyRisk]).toEqual([
      undefined,
      undefined,
    ])
  })

  test("is no longer offered after a standby login has displaced the shared one", async () => {
    const { home, desk, laptop, server, leave, comeBack } = await twoDevices()
    await leave()
    const grant = await home.logInStandby(laptop)
    server.revoke(SHARED)
    await home.getToken(laptop)
    await comeBack()
    await home.login(desk)
    server.revoke(grant)
    await home.runFor(5_000)
    await leave()

    await expect(home.getToken(laptop, { timeoutMs: 130_000 })).rejects.toMatchObject({
      code: "TIMEOUT",
    })

    expect(laptop.status().singleGrant).toBe(true)
    expect(describeStage(laptop.status()).button).toBeUndefined()
  })
})

describe("after the wall clock was set", () => {
  test("the status dates the last token of a standby login by the new time", async () => {
    const { home, laptop, leave } = await twoDevices()
    await home.logInStandby(laptop)
    await leave()
    await home.getToken(laptop)
    home.world.setRoute({ replyLost: 1 })
    await home.getToken(laptop, { mode: "force", timeoutMs: 130_000 }).catch(() => {})
    const { stopsAt = NaN } = laptop.status()

    laptop.application.clock.jumpWall(-4 * HOUR_MS)

    expect(laptop.status().stopsAt).toBeCloseTo(stopsAt - 4 * HOUR_MS, -2)
  })

  test("a standby login that displaces the shared one still proves a single grant", async () => {
    const { home, laptop, server } = await twoDevices()
    laptop.application.clock.jumpWall(4 * HOUR_MS)
    server.revoke(SHARED)

    await home.logInStandby(laptop)
    await home.finish(laptop.application.fallback.verifyStandby(new AbortController().signal))

    expect(laptop.status().singleGrant).toBe(true)
  })
})

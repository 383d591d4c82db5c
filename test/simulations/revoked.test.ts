// @module-tag long

// Under `reject`, a rejection may also mean that a device which is off has refreshed.

import { expect, test, vi } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { MINUTE_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { loginAnswer } from "../../cluster/simulate/story/login.ts"
import { describeError, describeStage } from "../../src/index.ts"

/** The desk is the only voter. */
async function household() {
  const home = await Scenario.withDevices({ invited: ["full"], policy: { type: "reject" } })
  const [desk, laptop] = home.devices as [Device, Device]
  const prompt = vi.spyOn(home, "userAuthorizes")
  const ensureLogin = (options = {}) =>
    home.finish(desk.application.session.ensureLogin({ progress: () => {}, ...options }))
  const refresh = () => home.getToken(desk, { mode: "force" })
  return { desk, ensureLogin, home, laptop, prompt, refresh, server: home.world.server }
}

/** The laptop has the only valid pair, and is off. */
async function refreshedElsewhere() {
  const all = await household()
  const { desk, home, laptop, server } = all
  desk.losePower()
  await home.runFor(MINUTE_MS)
  await home.takeOver(laptop)
  await home.until("the laptop has refreshed", () => home.all("1.2"), MINUTE_MS)
  laptop.losePower()
  await home.finish(desk.start())
  await expect(all.refresh()).rejects.toMatchObject({ statusCause: "may_be_revoked" })
  expect(server.counts).toMatchObject({ refreshes: 1, rejected: 1 })
  return all
}

test.each([false, true])(
  "a revocation leads to a login while a device is off; after a restart: %s",
  async (restarts) => {
    const { desk, ensureLogin, home, laptop, prompt, refresh, server } = await household()
    laptop.losePower()
    server.revoke(home.family)

    const error = await refresh().catch((thrown: unknown) => thrown)

    expect(error).toMatchObject({ code: "LOGIN_REQUIRED", statusCause: "may_be_revoked" })
    for (const { actions, text } of [describeError(error), describeStage(desk.status())]) {
      expect(text).toMatch(/probably revoked/)
      expect(actions[0]).toMatchObject({ type: "login" })
    }
    expect(desk.status().suspects).toEqual([laptop.member.id])
    if (restarts) {
      desk.losePower()
      await home.finish(desk.start())
    }
    await ensureLogin()
    expect([prompt.mock.calls.length, desk.status().epoch, server.counts.posts]).toEqual([1, 2, 1])
  },
)

test("a device that returns with a newer pair still repairs the login", async () => {
  const { desk, home, laptop, refresh, server } = await refreshedElsewhere()
  await home.runFor(30 * MINUTE_MS)

  await home.finish(laptop.start())
  await home.until("the desk has its pair", () => desk.status().stage === "ready", MINUTE_MS)

  expect(await refresh()).toMatchObject({ epoch: 1 })
  expect(server.counts).toMatchObject({ rejected: 1, revoked: 0 })
})

test("tokens that an application passes at each start don't replace that login at once", async () => {
  const { desk, ensureLogin, home, server } = await refreshedElsewhere()
  const tokens = loginAnswer(server.mint(home.nowMs), 3_600)
  const given = { access_token: tokens.accessToken, refresh_token: tokens.refreshToken ?? "" }

  await ensureLogin({ tokens: given })
  await home.finish(desk.application.session.login({ tokens: given, ifNeeded: true }))
  expect(desk.status().epoch).toBe(1)

  await home.runFor(75 * MINUTE_MS)
  await ensureLogin({ tokens: given })
  expect(desk.status().epoch).toBe(2)
})

test("a standby login serves meanwhile, and doesn't hide that the user is needed", async () => {
  const { desk, home, laptop, refresh, server } = await household()
  await home.logInStandby(desk)
  laptop.losePower()
  server.revoke(home.family)

  await refresh()

  expect(desk.status()).toMatchObject({ cause: "may_be_revoked", standby: "active" })
})

// What a device learns about a second login, at a real authorization server.

import { expect, test } from "vitest"

import { describeStage } from "../../../src/index.ts"
import { directory, open } from "../profiles.ts"
import { inBrowser, isAccepted, twoDevices } from "./devices.ts"

test("a standby login is advised until the device has one", { tags: ["long"] }, async () => {
  const { as, desk, laptop } = await twoDevices()
  expect(describeStage(laptop.session.status())).toMatchObject({
    silent: true,
    advice: { button: "standby-login" },
  })

  const token = await inBrowser(laptop.session, { standby: true })

  expect(await isAccepted(as, token)).toBe(true)
  expect(describeStage(laptop.session.status()).advice).toBeUndefined()
  expect(laptop.session.status().singleGrant).toBeUndefined()
  expect(desk.session.status().fallbackAdvice).toBe("standby-login")
})

test(
  "a single grant is noticed at once, and all devices learn it",
  { tags: ["long"] },
  async () => {
    const { desk, laptop } = await twoDevices({ secondLogin: "single-grant" })

    await inBrowser(laptop.session, { standby: true })
    expect(laptop.session.status()).toMatchObject({ stage: "relogin", singleGrant: true })

    await inBrowser(laptop.session)
    await expect
      .poll(() => desk.session.status())
      .toMatchObject({ epoch: 2, singleGrant: true, fallbackAdvice: "witness" })
  },
)

test("a server that is known to allow one login is not asked for a second", async () => {
  const provider = { tokenEndpoint: "https://codeberg.org/login/oauth/access_token", clientId: "a" }
  const session = await open({ profile: directory(), provider })
  await session.login({ access_token: "a", refresh_token: "r", expires_in: 3_600 })

  await expect(inBrowser(session, { standby: true })).rejects.toMatchObject({
    code: "LOGIN_FAILED",
    message: expect.stringContaining("Codeberg allows one login"),
    hint: expect.stringContaining("witness"),
  })
  expect(session.status().singleGrant).toBe(true)
})

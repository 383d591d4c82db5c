// A dead token on a device with peers, in virtual time.

import { expect, test } from "vitest"

import { SHARED, twoDevices } from "./standby-household.ts"

const LOGIN_REQUIRED = { code: "LOGIN_REQUIRED" }

test("a dead token stays dead without a quorum, until another device's login arrives", async () => {
  const { comeBack, desk, home, laptop, leave, server } = await twoDevices()
  const { accessToken } = await home.getToken(laptop)
  server.revoke(SHARED)

  await expect(home.getToken(laptop, { rejected: accessToken })).rejects.toMatchObject(
    LOGIN_REQUIRED,
  )

  // No caller on the desk has reported it.
  expect(await home.getToken(desk)).toMatchObject({ accessToken })
  await leave(60_000)
  await home.finish(laptop.shutDown())
  await home.finish(laptop.start())
  await expect(home.getToken(laptop)).rejects.toMatchObject(LOGIN_REQUIRED)
  await home.login(desk)
  await comeBack()
  expect(await home.getToken(laptop)).toMatchObject({ epoch: 2 })
})

test("the standby login replaces a dead token", async () => {
  const { grantInUse, grantOf, home, laptop, server } = await twoDevices()
  const grant = await home.logInStandby(laptop)
  const { accessToken: rejected } = await home.getToken(laptop)
  server.revoke(SHARED)

  expect(grantOf(await home.getToken(laptop, { rejected }))).toBe(grant)

  expect(await grantInUse()).toBe(grant)
})

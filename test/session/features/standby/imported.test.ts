// @module-tag smoke

// An application with its own login flow gives the tokens of a standby login.

import { readdirSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { codeOf } from "../../calls.ts"
import { Computer, namedServer, refreshed } from "../login/app-updates.ts"

async function loggedIn() {
  const [as, desk] = [await namedServer("a"), new Computer()]
  const [session, imported] = [await desk.start(as.provider), as.mint()]
  await session.login(imported)
  return { as, desk, imported, session }
}

test("the imported, the previous and the current tokens of the shared login are refused, also on another device", async () => {
  const { as, desk, session } = await loggedIn()
  for (const _ of [1, 2, 3]) await refreshed(session)
  const restarted = await desk.start(as.provider)
  const joined = await new Computer().start(as.provider, await restarted.invite())

  for (const device of [restarted, joined]) {
    for (const number of [1, 3, 4]) {
      const tokens = { access_token: "other", refresh_token: `of-a-rt${number}` }
      expect(await codeOf(device.login({ standby: true, tokens }))).toBe("USAGE")
    }
    expect(device.status()).not.toHaveProperty("singleGrant")
    expect(device.status().standby).not.toBe("ready")
  }
})

test("a separate grant becomes the standby login, which neither login takes a second time", async () => {
  const { as, desk, session } = await loggedIn()
  const tokens = as.mint()

  await session.login({ standby: true, tokens })
  const profiles = readdirSync(join(desk.profile, "standby"))
  await session.login({ standby: true, tokens })

  expect(session.status().standby).toBe("ready")
  expect(readdirSync(join(desk.profile, "standby"))).toEqual(profiles)
  expect(await codeOf(session.login(tokens))).toBe("USAGE")
})

// Logouts on a device that reaches the other one only through the storage witness.

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { Apart } from "./storage-household.ts"

test("a logout during an outage of the storage reaches it afterwards", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop, storage } = apart
  await apart.open(laptop)
  storage.fault = () => "request lost"
  await apart.run(laptop, "logout", {})
  await home.runFor(600_000)

  storage.fault = () => null
  await home.runFor(HOUR_MS)
  apart.off(laptop)
  await apart.open(desk)

  expect(await apart.getsToken(desk)).toBe(false)
  expect(desk.status().cause).toBe("logged_out")
})

test("a device shows its own logout throughout, also during the election that commits it", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop, storage } = apart
  storage.callMs = 500
  await apart.open(desk)
  await apart.visits(laptop)
  const stages = new Set<string>()

  const logout = desk.application.session.logout()
  await home.runUntil(() => desk.status().stage === "relogin", home.nowMs + 1_000)
  await home.runUntil(() => (stages.add(desk.status().stage), false), home.nowMs + 60_000)
  await logout

  expect(desk.status()).toMatchObject({ cause: "logged_out", epoch: 2 })
  expect([...stages]).toEqual(["relogin"])
})

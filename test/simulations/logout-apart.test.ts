// A logout on a device that has missed a login, which only the storage witness knows of.

import { expect, test } from "vitest"

import { Apart } from "./storage-household.ts"

/** The laptop is open, and doesn't know that the desk has logged in again and is off now. */
async function afterMissedLogin(): Promise<Apart> {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  await apart.open(laptop)
  await apart.open(desk)
  await home.logIn(desk)
  apart.off(desk)
  expect(laptop.status().epoch).toBe(1)
  return apart
}

test.each(["logout", "revoke"] as const)("`%s` ends that login too", async (command) => {
  const apart = await afterMissedLogin()
  const { desk, home, laptop } = apart

  await apart.run(laptop, command, {})
  await home.runFor(60_000)

  expect(await apart.getsToken(laptop)).toBe(false)
  apart.off(laptop)
  await apart.open(desk)
  expect(await apart.getsToken(desk)).toBe(false)
  expect(desk.status().cause).toBe("logged_out")
})

// A login in a real browser, which the command opens by itself as on a desktop (RFC 8252).

import { expect, test } from "vitest"

import { lab, objectOf } from "../process/cli/quorate.ts"
import { chromium } from "./chromium.ts"

test("`login` opens the browser, and the login can be refreshed after the user has allowed it there", async () => {
  const browser = chromium()
  const one = await lab()
  one.environment = browser.environment
  await one.setUp()

  const login = one.start("login", "--json")
  await browser.press()
  const page = await browser.shows(/You are logged in/)
  const { code, stdout } = await login.ended

  expect(page).toContain("go back to the application")
  expect({ code, value: objectOf(stdout) }).toMatchObject({
    code: 0,
    value: { epoch: 1, generation: 1 },
  })
  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test("a login that the user declines in the browser is reported there and in the terminal", async () => {
  const browser = chromium()
  const one = await lab()
  one.environment = browser.environment
  await one.setUp()

  const login = one.start("login", "--browser", "--json")
  await browser.press("document.querySelector('input').value = 'deny'")
  const page = await browser.shows(/The login was declined/)
  const { code, stdout } = await login.ended

  expect(page).not.toContain("access_denied")
  expect(code).toBe(6)
  expect(objectOf(stdout)).toMatchObject({ error: { code: "DECLINED" } })
  expect(await one.run("token")).toMatchObject({ code: 3 })
})

/** Uses a login at another project's authorization server, from the login to the logout. */

import { expect, onTestFinished, vi } from "vitest"

import { visit } from "../cli/person.ts"
import { type Lab, lab } from "../cli/quorate.ts"
import type { OtherServer } from "./front.ts"

/** Makes a profile whose user has logged in with a browser. The server ends after the test. */
export async function loggedIn(server: OtherServer, ...targets: readonly string[]): Promise<Lab> {
  const { clientId, front, init = [], issuer, login: options = [], person } = server
  onTestFinished(async () => {
    await front.close()
    await server.close?.()
  })
  const one = await lab()
  one.environment = { DISPLAY: "", WAYLAND_DISPLAY: "" }
  const made = await one.run("init", "--issuer", issuer, "--client-id", clientId, ...init)
  expect(made).toMatchObject({ code: 0 })
  const login = one.start("login", "--browser", ...options, ...targets)
  const page = await visit(await login.printsNote(/log in at (\S+)\n/), person, server.cookies)
  // Otherwise the login would wait, although the user has given up.
  expect(page.url, page.text).toContain("/callback")
  const { code, stderr } = await login.ended
  expect(code, `${page.url}: ${page.text}\n${stderr}`).toBe(0)
  return one
}

/**
 * Logs in, refreshes for eight processes, kills one during the next refresh, and logs out.
 *
 * @returns how many logins the server still has.
 */
export async function takeWholeWay(server: OtherServer): Promise<number> {
  const { front } = server
  const one = await loggedIn(server)
  const { value: first } = await one.json("token")
  expect(first).toMatchObject({ generation: 1 })
  expect(await server.logins()).toBe(1)

  const refused = ["token", "--rejected", String(first["access_token"])] as const
  const eight = await Promise.all(
    Array.from({ length: 8 }, () => one.start(...refused, "--timeout", "100").ended),
  )
  expect(eight.filter(({ code }) => code !== 0)).toEqual([])
  expect(new Set(eight.map(({ stdout }) => stdout)).size).toBe(1)
  expect(eight[0]?.stdout).not.toContain(first["access_token"])
  expect(front.refreshes).toBe(1)

  front.isSilent = true
  const killed = one.start("token", "--force")
  await vi.waitFor(() => expect(front.refreshes).toBe(2))
  killed.process.kill("SIGKILL")
  await killed.ended
  front.answer()
  await vi.waitFor(async () => {
    expect((await one.json("token")).value).toMatchObject({ generation: 3 })
  })
  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 4 } })
  expect(front.refreshes).toBe(3)
  expect(await server.logins()).toBe(1)

  const { code, stderr } = await one.run("logout")
  const left = await server.logins()
  expect(code).toBe(0)
  expect(stderr).toContain(
    left === 0 ? "the server has revoked the login" : "the server did not confirm",
  )
  expect(await one.run("token")).toMatchObject({ code: 3 })
  return left
}

// After each new login, adopted programs have to ask for a new token instead of using the old one
// until it expires.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { syncProgramsOnNewLogin, expireTokensOnce } from "../src/programs-after-login.ts"
import type { Output } from "../src/terminal/output.ts"
import { clientForFile } from "../../gateway/src/adopted.ts"
import { writeNote } from "../../gateway/src/program-notes.ts"
import { placeholderFor } from "../../gateway/src/clients.ts"
import { directory, loggedIn, login, server } from "../../../test/session/profiles.ts"

/** A login with one adopted program. Its file says that the access token is valid until 2030. */
async function adopted() {
  const as = await server()
  const { profile, session } = await loggedIn(as)
  const clients = join(profile, "gateway")
  mkdirSync(clients, { recursive: true })
  const file = join(directory(), "token.json")
  const client = clientForFile(file)
  const placeholder = placeholderFor(clients, client)
  writeNote(clients, client, { file })
  const save = (year: number): void =>
    writeFileSync(file, `{"refresh_token":"${placeholder}","expiry":"${year}-01-01T00:00:00Z"}`)
  save(2030)
  const year = (): string | undefined => /"expiry":"(\d+)/.exec(readFileSync(file, "utf8"))?.[1]
  return { as, clients, file, placeholder, profile, save, session, year }
}

test("an adopted program keeps the token that it got after the new login", async () => {
  const { profile, save, year } = await adopted()

  await expireTokensOnce(profile, 2)
  expect(year()).toBe("2000")
  save(2031)
  await expireTokensOnce(profile, 2)
  expect(year()).toBe("2031")
  await expireTokensOnce(profile, 3)

  expect(year()).toBe("2000")
})

test("a running process makes adopted programs ask for a new token after another process has logged in", async () => {
  const { as, profile, save, session, year } = await adopted()
  const note = vi.fn<(text: string) => void>()
  const { signal } = new AbortController()
  const context = { profile, signal, output: { note } as unknown as Output }
  onTestFinished(syncProgramsOnNewLogin(session, context))
  await vi.waitFor(() => expect(year()).toBe("2000"))
  save(2031)

  await session.getToken({ mode: "force" })
  expect(year()).toBe("2031")
  await login(as, session)

  await vi.waitFor(() => expect(year()).toBe("2000"))
  expect(note).not.toHaveBeenCalled()
})

test("a running process completes the adoption of a login that a killed command had left unfinished", async () => {
  const { as, clients, file, placeholder, profile, session } = await adopted()
  await session.logout()
  const { epoch } = session.status()
  const place = { file, at: "/refresh_token", standIn: placeholder }
  writeFileSync(
    join(clients, ".moving"),
    JSON.stringify({ ...place, tokens: await as.mint(), epoch }),
  )

  const output = { note: vi.fn<(text: string) => void>() } as unknown as Output
  onTestFinished(
    syncProgramsOnNewLogin(session, { signal: new AbortController().signal, output, profile }),
  )

  await vi.waitFor(() => expect(session.status()).toMatchObject({ epoch: epoch + 1 }))
  expect(await session.getToken({ mode: "force" })).toMatchObject({ source: "refresh" })
})

test("a new login leaves the expiry time of another login in the same file alone", async () => {
  const { file, placeholder, profile } = await adopted()
  const entry = (token: string, year: number) => ({
    refresh_token: token,
    expiry: `${year}-01-01T00:00:00Z`,
  })
  const other = entry("quorate-refresh-of-another-login", 2999)
  writeFileSync(file, JSON.stringify({ ours: entry(placeholder, 2999), other }))

  await expireTokensOnce(profile, 2)

  expect(JSON.parse(readFileSync(file, "utf8"))).toEqual({ ours: entry(placeholder, 2000), other })
})

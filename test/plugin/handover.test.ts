import { mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { profileDirectory, RELEASED_LOGIN_FILE } from "../../src/io/machine/profile.ts"
import { dropRefusedLogin, exportLogin, importLogin } from "../../src/plugin/handover.ts"
import { openKey } from "../../src/session/profile/setup/settings.ts"
import type { Session } from "../../src/session/contracts/types.ts"
import { mockedServer, TOKENS } from "../helpers/mocked-server.ts"
import { directory, open } from "../session/profiles.ts"

const TARGET = { file: "tokens.json", at: "/refresh_token", standIn: "placeholder" }

test.each<[string, (session: Session) => Promise<void>]>([
  ["exports", (session) => exportLogin(session, TARGET)],
  ["imports", (session) => importLogin(session, { access_token: "a", refresh_token: "r" }, 1)],
  ["drops", (session) => dropRefusedLogin(session)],
])("a program that runs an older release %s no login until it is restarted", async (_, step) => {
  const older = { login: vi.fn<Session["login"]>(), logout: vi.fn<Session["logout"]>() }

  await expect(step(older as unknown as Session)).rejects.toMatchObject({ code: "RESTART_NEEDED" })
  expect([...older.login.mock.calls, ...older.logout.mock.calls]).toEqual([])
})

test("an exported token is dated by the wall clock as it is set now", async () => {
  const { issuer } = await mockedServer(() => [200, TOKENS])
  const profile = directory()
  const session = await open({ profile, provider: { issuer, clientId: "app" } })
  await session.login({ tokens: { ...TOKENS, expires_in: 3_600 } })
  const { gatewayClients } = profileDirectory(profile)
  mkdirSync(gatewayClients, { recursive: true })
  vi.useFakeTimers({ now: Date.now() - 4 * 3_600_000, toFake: ["Date"] })
  onTestFinished(() => void vi.useRealTimers())
  const { expiresAt } = await session.getToken()

  await exportLogin(session, TARGET)

  const key = await openKey(profileDirectory(profile))
  const sealed = readFileSync(join(gatewayClients, RELEASED_LOGIN_FILE))
  const { tokens } = JSON.parse(Buffer.from(key.open(sealed, RELEASED_LOGIN_FILE)).toString())
  expect(tokens.expires_at).toBeCloseTo(expiresAt / 1_000, -1)
})

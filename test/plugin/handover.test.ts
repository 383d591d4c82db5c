import { mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { profileDirectory, RELEASED_LOGIN_FILE } from "../../src/io/machine/profile.ts"
import { exportLogin } from "../../src/plugin/handover.ts"
import { openKey } from "../../src/session/profile/setup/settings.ts"
import { mockedServer, TOKENS } from "../helpers/mocked-server.ts"
import { directory, open } from "../session/profiles.ts"

const TARGET = { file: "tokens.json", at: "/refresh_token", standIn: "placeholder" }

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

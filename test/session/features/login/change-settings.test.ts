// Client settings that change after the login, and the replay policy of a cluster for which nobody
// has chosen one.

import { expect, test } from "vitest"

import { firstLoginProviderSettings } from "../../../../src/session/profile/setup/provider.ts"
import { mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { directory, open } from "../../profiles.ts"
import { inBrowser } from "./mocked-login.ts"

const GOOGLE = {
  settings: {
    issuer: "https://accounts.google.com",
    tokenEndpoint: null,
    clientId: "app",
    clientAuthentication: "none",
    scope: null,
    replayPolicy: { type: "strict" },
  },
  clientSecret: null,
  isPolicyOpen: true,
} as const

test("a cluster uses the known replay policy of its server, unless somebody chose another one", () => {
  const policy = (own: Parameters<typeof firstLoginProviderSettings>[0]) =>
    firstLoginProviderSettings(own).replayPolicy.type

  expect(policy(GOOGLE)).toBe("multi-use")
  expect(policy({ ...GOOGLE, isPolicyOpen: false })).toBe("strict")
})

test("the scope and the replay policy can change without a new login, and the next login asks for the new scope", async () => {
  const as = await mockedServer()
  const profile = directory()
  const provider = { issuer: as.issuer, clientId: "app", clientSecret: "s3cret" }
  const session = await open({ profile, provider })
  await session.login(TOKENS)

  await session.setProvider({ replayPolicy: "multi-use" })
  await session.setProvider({ scope: "files" })
  await session.getToken({ mode: "force" })
  const page = await inBrowser(session)

  expect(session.status()).toMatchObject({ epoch: 2 })
  expect(page.searchParams.get("scope")).toBe("files")
  expect(as.asked[0]?.headers["authorization"]).toMatch(/^Basic /)
  await session.close()
  // Programs still open the profile, whether or not they have the new settings.
  for (const more of [{}, { scope: "files", replayPolicy: "multi-use" }]) {
    await (await open({ profile, provider: { ...provider, ...more } })).close()
  }
})

// What a device learns about a second login, at a real authorization server.

import { expect, test } from "vitest"

import { describeStage } from "../../../../src/index.ts"
import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { inspectProfile } from "../../../../src/session/profile/state/inspect.ts"
import { openKey } from "../../../../src/session/profile/setup/settings.ts"
import { mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import * as mocked from "../login/mocked-login.ts"
import { directory, open } from "../../profiles.ts"
import { inBrowser, isAccepted, twoDevices } from "./devices.ts"

test("a standby login is advised until the device has one", { tags: ["long"] }, async () => {
  const { as, desk, laptop } = await twoDevices()
  expect(describeStage(laptop.session.status())).toMatchObject({
    silent: true,
    advice: { button: "standby-login" },
  })

  const token = await inBrowser(laptop.session, { standby: true })

  expect(await isAccepted(as, token)).toBe(true)
  expect(describeStage(laptop.session.status()).advice).toBeUndefined()
  expect(laptop.session.status().singleGrant).toBeUndefined()
  expect(desk.session.status().fallbackAdvice).toBe("standby-login")
})

test(
  "a single grant is noticed at once, and all devices learn it",
  { tags: ["long"] },
  async () => {
    const { desk, laptop } = await twoDevices({ secondLogin: "single-grant" })

    await inBrowser(laptop.session, { standby: true })
    expect(laptop.session.status()).toMatchObject({ stage: "relogin", singleGrant: true })

    await inBrowser(laptop.session)
    await expect
      .poll(() => desk.session.status())
      .toMatchObject({ epoch: 2, singleGrant: true, fallbackAdvice: "witness" })
  },
)

test("a server that is known to allow one login is not asked for a second", async () => {
  const provider = { tokenEndpoint: "https://codeberg.org/login/oauth/access_token", clientId: "a" }
  const session = await open({ profile: directory(), provider })
  await session.login({ access_token: "a", refresh_token: "r", expires_in: 3_600 })

  await expect(inBrowser(session, { standby: true })).rejects.toMatchObject({
    code: "LOGIN_FAILED",
    message: expect.stringContaining("Codeberg allows one login"),
    hint: expect.stringContaining("witness"),
  })
  expect(session.status().singleGrant).toBe(true)
})

const dex = (issuer: string): object => ({
  authorization_endpoint: `${issuer}/auth`,
  device_authorization_endpoint: `${issuer}/device/code`,
  jwks_uri: `${issuer}/keys`,
  scopes_supported: ["openid", "email", "groups", "profile", "offline_access"],
})

test("Dex is recognised by its metadata, and gets no standby login", async () => {
  const as = await mockedServer(undefined, dex)
  const profile = directory()
  const session = await mocked.app(as, profile)
  await mocked.inBrowser(session)

  await expect(mocked.inBrowser(session, { standby: true })).rejects.toMatchObject({
    code: "LOGIN_FAILED",
    message: expect.stringContaining("Dex allows one login"),
  })

  expect(as.tokenRequests()).toHaveLength(1)
  expect(session.status().singleGrant).toBe(true)
  expect((await mocked.app(as, profile)).status().singleGrant).toBe(true)
})

test("an imported login at Dex is known as such from its first refresh", async () => {
  const session = await mocked.app(await mockedServer(undefined, dex))
  await session.login({ ...TOKENS, access_token: "old", refresh_token: "old", expires_in: 0 })

  await session.getToken()

  expect(session.status().singleGrant).toBe(true)
})

test("a self-hosted Gitea may have a standby login, and keeps the strict policy", async () => {
  let issued = 0
  const as = await mockedServer(
    () => [200, { ...TOKENS, access_token: `at${++issued}`, refresh_token: `rt${issued}` }],
    (issuer) => ({
      jwks_uri: `${issuer}/login/oauth/keys`,
      token_endpoint: `${issuer}/login/oauth/access_token`,
    }),
  )
  const profile = directory()
  const session = await mocked.app(as, profile)
  await mocked.inBrowser(session)
  expect(session.status()).toMatchObject({ standbyRisk: "setting" })

  await mocked.inBrowser(session, { standby: true })

  expect(session.status().standby).toBe("ready")
  const files = openProfileDirectory(profile)
  expect(inspectProfile(files, await openKey(files)).provider?.replayPolicy.type).toBe("strict")
})

// What a session does with a server that calls itself by another name, and with a key in the query
// of its token endpoint.

import { expect, test } from "vitest"

import { mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { directory, open } from "../../profiles.ts"

test("a stored login is refreshed at a server that names another tenant, but a new one is rejected", async () => {
  const mock = await mockedServer(
    () => [200, { ...TOKENS, access_token: "at2", refresh_token: "rt2" }],
    (origin) => ({ issuer: `${origin}/realms/9188040d-6c67-4c5b-b112-36a304b66dad` }),
  )
  const provider = { issuer: `${mock.issuer}/realms/prod`, clientId: mock.clientId }
  const session = await open({ profile: directory(), provider })
  await session.login(TOKENS)

  await expect(session.login({ way: "device", progress: () => {} })).rejects.toMatchObject({
    code: "DISCOVERY_FAILED",
    statusCause: "wrong_issuer",
  })
  expect(mock.asked).toEqual([])
  expect(await session.getToken({ mode: "force" })).toMatchObject({ accessToken: "at2" })
})

test("the status and the error about another client hide the query of the token endpoint", async () => {
  const tokenEndpoint = `${(await mockedServer()).issuer}/token?code=THE-KEY`
  const profile = directory()
  const session = await open({ profile, provider: { tokenEndpoint, clientId: "app" } })
  await session.login(TOKENS)
  expect(session.status().server).toMatch(/\/token\?\.\.\.$/)
  await session.close()

  await expect(
    open({ profile, provider: { tokenEndpoint, clientId: "other?" } }),
  ).rejects.toMatchObject({
    code: "PROVIDER_MISMATCH",
    message: expect.stringMatching(/\/token\?\.\.\.", clientId "app"$/),
  })
})

// Some servers have only one access token for each login. If a refresh asks for a smaller scope
// there, the whole login loses the rest. The servers are mocks that give the same responses.

import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { memoryEngine } from "../../cluster/simulate/world/fleet-store.ts"
import { OpenAccounts } from "../../packages/fleet/src/accounts.ts"
import { Fleet } from "../../packages/fleet/src/fleet.ts"
import { sqliteStorage } from "../../src/io/storage/sqlite.ts"
import type { Session } from "../../src/session/contracts/types.ts"
import { parseFleetOptions } from "../../packages/fleet/src/wire/options.ts"
import {
  type ReceivedRequest,
  mockedServer,
  type MockedServer,
  TOKENS,
} from "../helpers/mocked-server.ts"
import { app, inBrowser } from "./features/login/mocked-login.ts"
import { directory, open } from "./profiles.ts"

const READ = { scope: "read" }

/**
 * A server like Doorkeeper: a new refresh token has the scope that the refresh asked for, and later
 * ones get no more than that.
 */
function cuttingDown(metadata: (issuer: string) => object = () => ({})): Promise<MockedServer> {
  let [scope, number] = ["read write", 0]
  const answer = ({ form }: ReceivedRequest): [number, object] => {
    if (form.get("grant_type") === "refresh_token") scope = form.get("scope") ?? scope
    number += 1
    const tokens = { access_token: `at${number}`, refresh_token: `rt${number}`, scope }
    return [200, { ...TOKENS, ...tokens }]
  }
  return mockedServer(answer, metadata)
}

const DOORKEEPER = (issuer: string): object => ({ jwks_uri: `${issuer}/oauth/discovery/keys` })

test("if the server has only one token for each login, a login for a second scope is rejected before the user is asked", async () => {
  const as = await cuttingDown(DOORKEEPER)
  const session = await app(as)

  await expect(inBrowser(session, { targets: [READ] })).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
    message: expect.stringContaining("Doorkeeper allows only one token per login"),
  })

  expect(as.asked).toEqual([])
})

test("an older login with a second scope keeps all its rights at such a server, and only the second scope is rejected", async () => {
  let isKnown = false
  const as = await cuttingDown((issuer) => (isKnown ? DOORKEEPER(issuer) : {}))
  const profile = directory()
  const before = await app(as, profile)
  await inBrowser(before, { scope: "read write", targets: [READ] })
  await before.close()
  isKnown = true
  // An older login didn't save the server's metadata.
  const storage = sqliteStorage(join(profile, "state.db"))
  storage.writeBlob("metadata", new Uint8Array())
  storage.close()
  const session = await open({ profile })

  await expect(session.getToken(READ)).rejects.toMatchObject({
    code: "TARGET_REFUSED",
    hint: expect.stringContaining("the login's own token"),
  })

  expect(await session.getToken({ mode: "force" })).toMatchObject({ scope: "read write" })
  expect(as.tokenRequests().map((form) => form.get("scope"))).toEqual([null, null])
})

test("at Hydra a login may name targets, and a refresh asks for them", async () => {
  const as = await cuttingDown((issuer) => ({
    token_endpoint: `${issuer}/oauth2/token`,
    end_session_endpoint: `${issuer}/oauth2/sessions/logout`,
  }))
  const session = await app(as)

  await inBrowser(session, { scope: "read write", targets: [READ] })

  expect(await session.getToken(READ)).toMatchObject({ scope: "read" })
})

async function inFleet({ issuer }: MockedServer): Promise<Session> {
  const provider = { issuer, clientId: "app" }
  const given = { cluster: { redis: "redis://127.0.0.1:1" }, key: "env:NOT_READ", provider }
  const settings = parseFleetOptions(given, true)
  const fleet = new Fleet(settings, memoryEngine().open(), [new Uint8Array(32)], null)
  const accounts = new OpenAccounts(fleet)
  onTestFinished(() => accounts.close())
  return accounts.open("acme")
}

test.each([
  ["a device", app],
  ["a fleet", inFleet],
])(
  "if an unknown server reduces the scope of a login of %s, its status says which scope is lost until the next login",
  async (_, openAt) => {
    const session = await openAt(await cuttingDown())
    await inBrowser(session, { scope: "read write", targets: [READ] })
    expect(await session.getToken(READ)).toMatchObject({ scope: "read" })
    expect(session.status()).not.toHaveProperty("lostScope")

    expect(await session.getToken({ mode: "force" })).toMatchObject({ scope: "read" })
    expect(session.status()).toMatchObject({ stage: "ready", lostScope: "write" })
    await session.getToken({ mode: "force" })
    expect(session.status()).toMatchObject({ lostScope: "write" })
  },
)

test("a rejected second scope does not change how the login itself is refreshed", async () => {
  const as = await mockedServer(({ form }) =>
    form.has("scope") && form.has("refresh_token")
      ? [400, { error: "invalid_scope" }]
      : [200, TOKENS],
  )
  const provider = { issuer: as.issuer, clientId: "app", scope: "read write" }
  const session = await open({ profile: directory(), provider })
  await inBrowser(session, { targets: [READ] })

  await expect(session.getToken(READ)).rejects.toMatchObject({ code: "TARGET_REFUSED" })
  expect(await session.getToken({ mode: "force" })).toMatchObject({ source: "refresh" })

  expect(as.tokenRequests().map((form) => form.get("scope"))).toEqual([null, "read", null])
})

// A login whose tokens are bound to a key (DPoP). The authorization server is a real one that wants
// a nonce in each proof.

import { generateKeyPairSync } from "node:crypto"

import { expect, test, vi } from "vitest"

import { visit } from "../process/cli/person.ts"
import { isDpopBound } from "../../src/io/http/authorization.ts"
import { mockedServer } from "../helpers/mocked-server.ts"
import { app, inBrowser } from "./features/login/mocked-login.ts"
import { directory, open, server } from "./profiles.ts"

test.each([false, true])(
  "a login that is bound to a key is refreshed with a proof of that key (pushed request: %s)",
  async (pushed) => {
    const as = await server({ dpop: true, pushed })
    const session = await open({
      profile: directory(),
      provider: { issuer: as.issuer, clientId: as.clientId },
    })
    const opens = vi.fn<(url: string) => void>()
    const login = session.login({ way: "browser", openBrowser: opens, dpop: true })
    await vi.waitFor(() => expect(opens).toHaveBeenCalled())
    const page = opens.mock.calls[0]?.[0] ?? ""
    expect(page.includes("code_challenge=")).toBe(!pushed)
    await visit(page, {})

    expect(await login).toMatchObject({ generation: 1, tokenType: "DPoP" })
    expect(await session.getToken({ mode: "force" })).toMatchObject({
      generation: 2,
      tokenType: "DPoP",
    })
    expect(await session.getToken({ mode: "force" })).toMatchObject({ generation: 3 })
    expect(as.counters()).toMatchObject({ posts: 2, refreshes: 2, rejected: 0 })
  },
)

test.each([
  ["ec", { namedCurve: "P-256" }, "ES256"],
  ["rsa", { modulusLength: 2_048 }, "RS256"],
  ["rsa", { modulusLength: 2_048 }, "PS256"],
] as const)(
  "a client authenticates itself with an %s key %j (%s) at login, refresh and logout",
  async (type, options, alg) => {
    const { privateKey, publicKey } = generateKeyPairSync(
      type as "ec",
      options as { namedCurve: string },
    )
    const kid = "mine"
    const as = await server({ clientKey: { ...publicKey.export({ format: "jwk" }), alg, kid } })
    const provider = { issuer: as.issuer, clientId: "quorate-key" }
    const session = await open({ profile: directory(), provider })
    const opens = vi.fn<(url: string) => void>()
    const clientKey = { ...privateKey.export({ format: "jwk" }), alg, kid }
    const login = session.login({ way: "browser", openBrowser: opens, clientKey })
    await vi.waitFor(() => expect(opens).toHaveBeenCalled())
    await visit(opens.mock.calls[0]?.[0] ?? "", {})

    expect(await login).toMatchObject({ generation: 1 })
    expect(await session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
    expect(await session.logout({ revoke: true })).toMatchObject({ revoked: true })
  },
)

test("a client key in an unknown format is rejected, and the error does not contain it", async () => {
  const as = await server()
  const session = await open({
    profile: directory(),
    provider: { issuer: as.issuer, clientId: as.clientId },
  })

  for (const clientKey of ["canary", { kty: "oct", k: "canary" }, "-----BEGIN canary"]) {
    const refused = await session.login({ clientKey }).catch((error: unknown) => error)
    expect(refused).toMatchObject({ code: "INVALID_OPTIONS" })
    expect(String((refused as Error).stack)).not.toContain("canary")
  }
})

test("a server without DPoP issues ordinary tokens, even if the login has a key", async () => {
  const session = await app(await mockedServer())

  await inBrowser(session, { dpop: true })

  const token = await session.getToken()
  expect(token.tokenType).toBe("Bearer")
  expect(isDpopBound(token)).toBe(false)
})

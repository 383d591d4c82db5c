// When the server rejects a refresh, each caller learns the cause at once.

import { expect, test } from "vitest"

import { isQuorateError, type QuorateError, type Session } from "../../src/index.ts"
import { mockedServer, TOKENS } from "../helpers/mocked-server.ts"
import { directory, open } from "./profiles.ts"

/** Callers would wait this long if the rejection did not end their wait. */
const LONG = { timeoutMs: 60_000 }

async function refused(session: Session, options: object = LONG): Promise<QuorateError> {
  const error: unknown = await session.getToken(options).catch((reason: unknown) => reason)
  if (isQuorateError(error)) return error
  throw new Error("there is a token")
}

test.each([
  ["a wrong client", 401, { error: "invalid_client" }, "CLIENT_REFUSED", /rejected the client/],
  ["a client without DPoP", 400, { error: "use_dpop_nonce" }, "CLIENT_REFUSED", /DPoP/],
  ["an unknown API", 400, { error: "invalid_target" }, "CLIENT_REFUSED", /rejected the API/],
  ["a moved endpoint", 308, {}, "NO_VALID_TOKEN", /another address/],
  ["a proxy's login", 407, {}, "NO_VALID_TOKEN", /proxy/],
])(
  "each caller learns at once about %s, after only one request",
  async (_, status, body, code, said) => {
    const as = await mockedServer(() => [status, body])
    const session = await open({
      profile: directory(),
      provider: { issuer: as.issuer, clientId: "app" },
    })
    await session.login({ ...TOKENS, expires_in: 0 })

    const errors = [await refused(session), await refused(session)]

    for (const error of errors) {
      expect(error).toMatchObject({ code, message: expect.stringMatching(said) as string })
      expect(error.statusCause).toBe(session.status().cause)
    }
    expect(as.tokenRequests()).toHaveLength(1)
  },
)

test("a login that has ended is never blamed on the client, whatever error code the server uses for it", async () => {
  const said = { error: "unauthorized_client", error_description: "refresh_token is invalid" }
  const as = await mockedServer(() => [403, said])
  const session = await open({
    profile: directory(),
    provider: { issuer: as.issuer, clientId: "app" },
  })
  await session.login({ ...TOKENS, expires_in: 0 })

  expect(await refused(session)).toMatchObject({ code: "LOGIN_REQUIRED", kind: "login" })
})

test("if the server's metadata name another issuer, the error says so, and no refresh token is sent", async () => {
  const as = await mockedServer(undefined, () => ({ issuer: "https://other.example" }))
  const session = await open({
    profile: directory(),
    provider: { issuer: as.issuer, clientId: "app" },
  })
  await session.login({ ...TOKENS, expires_in: 0 })

  expect(await refused(session)).toMatchObject({
    code: "NO_VALID_TOKEN",
    statusCause: "wrong_issuer",
  })
  expect(as.asked).toEqual([])
})

test.for([
  ["invalid_request", "`refreshParameters`"],
  ["invalid_target", "`resource`"],
])("after %s, the hint names %s, and nothing claims a revocation", async ([error, option]) => {
  const { clientId, issuer } = await mockedServer(() => [400, { error }])
  const session = await open({ profile: directory(), provider: { issuer, clientId } })
  await session.login({ ...TOKENS, expires_in: 0 })

  const { hint, message } = await refused(session)

  expect(hint).toContain(option)
  expect(message).not.toContain("revoked")
})

// An attacker has copied a refresh token from a log or from the server's database, and knows
// quorate's source. The server repeats its responses. It must neither give the attacker what the
// owner got, nor hide the theft from the owner.

import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import type { Session } from "../../../src/index.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { directory, open } from "../../../test/session/profiles.ts"
import { type Answer, CLIENT, refresh, type Served, serveProvider } from "./server.ts"

async function loggedIn(
  conflictSeconds = 0,
): Promise<{ as: Served; session: Session; refreshToken: string }> {
  const as = await serveProvider(join(directory(), "tokens.db"), { conflictSeconds })
  onTestFinished(() => as.close())
  const provider = { issuer: as.issuer, clientId: CLIENT, replayPolicy: "idempotent" }
  const session = await open({ profile: directory(), provider })
  const refreshToken = await as.login()
  await session.login({ ...TOKENS, refreshToken }, Date.now())
  return { as, session, refreshToken }
}

const TOKENS = {
  accessToken: "first",
  tokenType: "Bearer",
  expiresInSeconds: 3_600,
  scope: null,
  refreshExpiresInSeconds: null,
  subject: null,
}

/** Refreshes as quorate does, with everything that can be derived from the refresh token. */
async function steal({ issuer }: Served, refreshToken: string): Promise<Answer> {
  const settings = {
    issuer,
    tokenEndpoint: null,
    clientId: CLIENT,
    clientAuthentication: "none",
    scope: null,
    replayPolicy: { type: "idempotent" },
  } as const
  const { headers } = await tokenEndpoint({ settings, clientSecret: null }).prepare(refreshToken)
  const key = Object.fromEntries(headers)["idempotency-key"] ?? ""
  return refresh(issuer, refreshToken, JSON.parse(key) as string)
}

test("a thief who uses a copied refresh token after its owner gets nothing, and the login ends", async () => {
  const { as, refreshToken, session } = await loggedIn()
  const { accessToken } = await session.getToken({ mode: "force" })

  const stolen = await steal(as, refreshToken)

  expect(accessToken).not.toBe("first")
  expect(stolen).toMatchObject({ status: 400, body: { error: "invalid_grant" } })
  await expect(session.getToken({ mode: "force" })).rejects.toMatchObject({
    code: "LOGIN_REQUIRED",
  })
})

test("a thief who uses a copied refresh token before its owner loses the login when the owner refreshes", async () => {
  // At first the server takes the owner for a late client. The owner then comes back after the time
  // for late clients.
  const { as, refreshToken, session } = await loggedIn(1)
  const stolen = await steal(as, refreshToken)

  await expect(session.getToken({ mode: "force" })).rejects.toMatchObject({
    code: "LOGIN_REQUIRED",
  })

  expect(stolen.status).toBe(200)
  const next = await steal(as, String(stolen.body["refresh_token"]))
  expect(next).toMatchObject({ status: 400, body: { error: "invalid_grant" } })
})

test("an owner who gives quorate the same tokens again is not taken for a thief", async () => {
  const { refreshToken, session } = await loggedIn()
  const { accessToken } = await session.getToken({ mode: "force" })
  await session.login({ ...TOKENS, refreshToken }, Date.now())

  // The spent refresh token is not sent again, and the login goes on.
  expect(await session.getToken()).toMatchObject({ accessToken })
  const next = await session.getToken({ mode: "force" })
  expect([accessToken, "first"]).not.toContain(next.accessToken)
})

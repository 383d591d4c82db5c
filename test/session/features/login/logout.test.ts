// When a logout also ends the login at the server.

import { expect, test } from "vitest"

import {
  type ReceivedRequest,
  type MockedServer,
  mockedServer,
  TOKENS,
} from "../../../helpers/mocked-server.ts"
import { directory } from "../../profiles.ts"
import { app, inBrowser } from "./mocked-login.ts"

const revoked = (as: MockedServer): readonly (string | null)[] =>
  as.asked.filter(({ path }) => path === "/revoke").map(({ form }) => form.get("token"))

test('a logout with revoke "own" ends a login that this library made, even after a refresh and from another process', async () => {
  let made = 0
  const as = await mockedServer(() => [200, { ...TOKENS, refresh_token: `rt${(made += 1)}` }])
  const profile = directory()
  const host = await app(as, profile)
  const ipcClient = await app(as, profile)
  await inBrowser(ipcClient)
  await host.getToken({ mode: "force" })
  await expect.poll(() => ipcClient.status().generation).toBe(2)

  expect(await ipcClient.logout({ revoke: "own" })).toEqual({ revoked: true })

  // The primary process may still find the token in the refresh worker's record and revoke it
  // again, which does no harm.
  expect(new Set(revoked(as))).toEqual(new Set(["rt2"]))
})

test("a login whose tokens came from the application is ended at the server only if the logout says revoke: true", async () => {
  const as = await mockedServer()
  const session = await app(as)

  await session.login(TOKENS)
  expect(await session.logout({ revoke: "own" })).toEqual({ revoked: null })
  await session.login(TOKENS)
  await session.logout()
  expect(revoked(as)).toEqual([])

  await session.login(TOKENS)
  expect(await session.logout({ revoke: true })).toEqual({ revoked: true })
  expect(revoked(as)).toEqual(["rt"])
})

test.each([
  ["fails once is asked again", [200, 503]],
  ["fails twice is not asked a third time", [503, 503]],
  ["refuses is not asked again", [400]],
])("at logout a server that %s", async (_, answers) => {
  const left = [...answers]
  const answer = ({ path }: ReceivedRequest): readonly [number, object] =>
    path === "/revoke" ? [left.pop() ?? 500, {}] : [200, TOKENS]
  const as = await mockedServer(answer)
  const session = await app(as)
  await session.login(TOKENS)

  expect(await session.logout({ revoke: true })).toEqual({ revoked: answers[0] === 200 })

  expect(revoked(as)).toHaveLength(answers.length)
  expect(session.status()).toMatchObject({ stage: "relogin", cause: "logged_out" })
})

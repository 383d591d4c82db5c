// `getToken` never returns an expired token, even if the server has just issued it.

import { expect, test } from "vitest"

import { mockedServer, TOKENS } from "../helpers/mocked-server.ts"
import { codeOf } from "./calls.ts"
import { app } from "./features/login/mocked-login.ts"

/**
 * A session at a server whose tokens have these lifetimes, in seconds. The last lifetime is
 * repeated.
 */
async function sessionWith(lives: readonly number[]) {
  let given = 0
  const as = await mockedServer(() => {
    const seconds = lives[Math.min(given, lives.length - 1)]
    given += 1
    return [
      200,
      { ...TOKENS, access_token: `at${given}`, refresh_token: `rt${given}`, expires_in: seconds },
    ]
  })
  const session = await app(as)
  await session.login({ ...TOKENS, expires_in: 0 })
  return { session, given: () => given }
}

test("getToken refreshes once more if the new token has already expired when it arrives", async () => {
  const { session, given } = await sessionWith([0.001, 300])

  expect(await session.getToken()).toMatchObject({ accessToken: "at2" })
  expect(given()).toBe(2)
})

test("getToken fails if two new tokens in a row have already expired when they arrive", async () => {
  const { session } = await sessionWith([0.001])

  expect(await codeOf(session.getToken())).toBe("NO_VALID_TOKEN")
})

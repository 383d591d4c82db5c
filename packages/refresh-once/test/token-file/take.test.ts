// `takeFromFile` removes a refresh token from the file exactly if somebody else now has it.

import { expect, test } from "vitest"

import type { Session } from "../../../../src/index.ts"
import { directory, login, open } from "../../../../test/session/profiles.ts"
import { type TakenTokens, takeFromFile } from "../../src/token-file/index.ts"
import { tool } from "./tool.ts"

const OWN_ERROR = new RangeError("the user said no")

test.each<[string, (session: Session) => Promise<unknown>]>([
  ["returns a refreshed token", (session) => session.getToken()],
  ["returns false", () => Promise.resolve(false)],
  ["throws", () => Promise.reject(OWN_ERROR)],
])(
  "a login that a session took leaves the file, although the function then %s",
  async (_, then) => {
    const { file, logIn, options, tokens } = await tool()
    await logIn()
    const session = await open({ profile: directory(), provider: options })

    const result = await takeFromFile(file, options, async (given) => {
      await session.login({ tokens: { ...given }, ifNeeded: true })
      return then(session)
    }).catch((error: unknown) => error)

    expect(result).not.toBeNull()
    expect(tokens()).not.toHaveProperty("refresh_token")
  },
)

test("a login that a session did not take stays in the file, although the function returns nothing", async () => {
  const { as, file, logIn, options, tokens } = await tool()
  const refreshToken = await logIn()
  const session = await open({ profile: directory(), provider: options })
  await login(as, session)

  const take = async (given: TakenTokens): Promise<void> => {
    await session.login({ tokens: given, ifNeeded: true })
  }

  expect(await takeFromFile(file, options, take)).toBeNull()
  expect(tokens()).toMatchObject({ refresh_token: refreshToken })
})

test("`ensureLogin` takes a file's login only if the session has none", async () => {
  const { file, logIn, options, tokens } = await tool()
  const session = await open({ profile: directory(), provider: options })
  const take = (given: TakenTokens): Promise<void> => session.ensureLogin({ tokens: given })

  await logIn()
  await takeFromFile(file, options, take)
  expect(tokens()).not.toHaveProperty("refresh_token")

  const refreshToken = await logIn()
  expect(await takeFromFile(file, options, take)).toBeNull()
  expect(tokens()).toMatchObject({ refresh_token: refreshToken })
})

test("a provider that replaces another one doesn't get the file's login", async () => {
  const { file, logIn, options, tokens } = await tool()
  const refreshToken = await logIn()
  const provider = { ...options, clientId: "next", replaces: options }
  const session = await open({ profile: directory(), provider })
  const take = (given: TakenTokens): Promise<void> => session.ensureLogin({ tokens: given })

  expect(await takeFromFile(file, provider, take)).toBeNull()
  expect(session.status().epoch).toBe(0)
  expect(tokens()).toMatchObject({ refresh_token: refreshToken })
})

test("a function that exchanges the tokens by itself has taken the login", async () => {
  const { file, logIn, options, tokens } = await tool()
  await logIn()
  const exchanged = { accessToken: "next" }

  expect(await takeFromFile(file, options, async () => exchanged)).toBe(exchanged)
  expect(tokens()).not.toHaveProperty("refresh_token")
})

test("the function's own error reaches the caller unchanged, and the login stays", async () => {
  const { file, logIn, options, tokens } = await tool()
  const refreshToken = await logIn()

  await expect(takeFromFile(file, options, () => Promise.reject(OWN_ERROR))).rejects.toBe(OWN_ERROR)
  expect(tokens()).toMatchObject({ refresh_token: refreshToken })
})

// The same tokens are given to `login` more than once. This happens when the processes of a tool
// read them from a login file that the tool keeps.

import { expect, test } from "vitest"

import type { Session } from "../../../../src/index.ts"
import { codeOf } from "../../calls.ts"
import { directory, open, server } from "../../profiles.ts"

type Server = Awaited<ReturnType<typeof server>>

const ended = async (as: Server) => ({ ...(await as.mint()), expires_in: 0 })

function openAt(as: Server, profile = directory()): Promise<Session> {
  return open({ profile, provider: { issuer: as.issuer, clientId: as.clientId } })
}

test("if tokens are given to login again after a refresh, the newer ones stay and nothing is sent", async () => {
  const as = await server()
  const session = await openAt(as)
  const old = await ended(as)
  await session.login(old)
  const token = await session.getToken()

  expect(await session.login(old)).toMatchObject({ accessToken: token.accessToken, epoch: 1 })
  await session.getToken({ mode: "force" })
  await session.login({ tokens: old })

  expect(await session.getToken()).toMatchObject({ epoch: 1 })
  expect(as.counters()).toMatchObject({ familiesRevoked: 0 })
})

test("processes that give the same old tokens to login at the same moment share one login", async () => {
  const as = await server()
  const profile = directory()
  const sessions = [await openAt(as, profile), await openAt(as, profile), await openAt(as, profile)]
  const old = await ended(as)

  const tokens = await Promise.all(
    sessions.map(async (session) => {
      await session.login(old)
      return (await session.getToken()).accessToken
    }),
  )

  expect(new Set(tokens).size).toBe(1)
  expect(as.counters()).toMatchObject({ familiesRevoked: 0, posts: 1 })
})

test("old tokens do not return after another login has replaced them", async () => {
  const as = await server()
  const session = await openAt(as)
  const old = await ended(as)
  await session.login(old)
  await session.getToken()
  await session.login(await as.mint())
  const { accessToken } = await session.getToken()

  expect(await session.login(old)).toMatchObject({ accessToken, epoch: 2 })
  expect(as.counters()).toMatchObject({ familiesRevoked: 0 })
})

test("old tokens of a login that the server has ended are rejected with LOGIN_REQUIRED", async () => {
  const as = await server()
  const session = await openAt(as)
  const old = await ended(as)
  await session.login(old)
  await session.getToken()
  as.revokeFamily(old.refresh_token)
  expect(await codeOf(session.getToken({ mode: "force" }))).toBe("LOGIN_REQUIRED")

  expect(await codeOf(session.login(old))).toBe("LOGIN_REQUIRED")
})

test("with ifNeeded, given tokens replace a login only if it has ended", async () => {
  const as = await server()
  const session = await openAt(as)
  const [first, second] = [await ended(as), await as.mint()]

  expect(await session.login({ tokens: first, ifNeeded: true })).toMatchObject({ epoch: 1 })
  expect(await session.login({ tokens: second, ifNeeded: true })).toMatchObject({ epoch: 1 })
  await session.logout()
  expect(await session.login({ tokens: second, ifNeeded: true })).toMatchObject({ epoch: 3 })
})

// One login has tokens for several APIs. Each of them is refreshed when it is missing, without any
// harm to the others.

import { expect, test, vi } from "vitest"

import type { LoginOptions, Session, Token, TokenTarget } from "../../src/index.ts"
import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { visit } from "../process/cli/person.ts"
import { API_SCOPES, FIRST, isFor, NOTES, PHOTOS } from "./apis.ts"
import { directory, open, server } from "./profiles.ts"

async function loggedIn(
  options: LoginOptions = { targets: [FIRST, NOTES, PHOTOS] },
): Promise<{ readonly as: AuthorizationServer; readonly session: Session }> {
  const as = await server({ apiScopes: API_SCOPES })
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const session = await open({ profile: directory(), provider })
  const opens = vi.fn<(url: string) => void>()
  const scope = `openid offline_access ${API_SCOPES.join(" ")}`
  const login = session.login({ way: "browser", openBrowser: opens, scope, ...options })
  await vi.waitFor(() => expect(opens).toHaveBeenCalled())
  await visit(opens.mock.calls[0]?.[0] ?? "", {})
  await login
  return { as, session }
}

const uses = (as: AuthorizationServer, { accessToken }: Token): Promise<string> =>
  isFor(as, accessToken)

test("a login for several APIs gets a token for each, with one refresh for every API but the first", async () => {
  const { as, session } = await loggedIn()

  const tokens = await Promise.all([
    session.getToken(),
    session.getToken(FIRST),
    session.getToken(PHOTOS),
    session.getToken(NOTES),
    session.getToken(PHOTOS),
  ])

  expect(await Promise.all(tokens.map((token) => uses(as, token)))).toEqual(
    [FIRST, FIRST, PHOTOS, NOTES, PHOTOS].map(({ resource }) => `${resource} read write`),
  )
  expect(tokens.map(({ generation }) => generation)).toEqual([1, 1, 2, 3, 2])
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0, inFlightMax: 1 })
  expect(await session.getToken(NOTES)).toMatchObject({ source: "cache", generation: 3 })
})

test("if one API rejects its token, only that token is refreshed", async () => {
  const { as, session } = await loggedIn()
  const [first, notes, photos] = [
    await session.getToken(),
    await session.getToken(NOTES),
    await session.getToken(PHOTOS),
  ]

  const next = await session.getToken({ ...NOTES, rejected: notes.accessToken })

  expect(next.accessToken).not.toBe(notes.accessToken)
  expect(await uses(as, next)).toBe("https://notes.example read write")
  expect((await session.getToken()).accessToken).toBe(first.accessToken)
  expect((await session.getToken(PHOTOS)).accessToken).toBe(photos.accessToken)
  expect(as.counters().posts).toBe(3)
})

test.each([
  [FIRST, NOTES],
  [NOTES, FIRST],
])("a dead token for %j leaves the other API its token", async (dead, other) => {
  const { as, session } = await loggedIn()
  const [rejected, kept] = [await session.getToken(dead), await session.getToken(other)]
  const events: unknown[] = []
  for (const target of [dead, other])
    session.for(target).subscribe(({ type }) => {
      if (type === "token") events.push(target)
    })
  await fetch(as.revocationEndpoint, {
    method: "POST",
    body: new URLSearchParams({ client_id: as.clientId, token: rejected.accessToken }),
  })

  for (const options of [{ rejected: rejected.accessToken }, {}])
    await expect(session.getToken({ ...dead, ...options })).rejects.toMatchObject({
      code: "LOGIN_REQUIRED",
    })

  expect((await session.getToken(other)).accessToken).toBe(kept.accessToken)
  expect(events).toEqual([dead])
})

test("the token for the first API is refreshed without changing the others", async () => {
  const { as, session } = await loggedIn()
  const first = await session.getToken()
  const notes = await session.getToken(NOTES)

  const next = await session.getToken({ rejected: first.accessToken })

  expect(next.generation).toBe(3)
  expect(await uses(as, next)).toBe("https://first.example read write")
  expect((await session.getToken(NOTES)).accessToken).toBe(notes.accessToken)
})

test("a token for an API that the login does not name is never requested", async () => {
  const { as, session } = await loggedIn()

  await expect(session.getToken({ resource: "https://other.example" })).rejects.toMatchObject({
    code: "TARGET_UNKNOWN",
  })

  expect(as.counters().posts).toBe(0)
})

test("if the server rejects one API, it is asked only once, and the other APIs still get their tokens", async () => {
  const wrong: TokenTarget = { ...NOTES, scope: "admin" }
  const { as, session } = await loggedIn({ targets: [FIRST, wrong, PHOTOS], scope: undefined })
  const refused = session.getToken(wrong).catch((error: unknown) => error)
  const photos = session.getToken(PHOTOS)

  expect(await refused).toMatchObject({ code: "TARGET_REFUSED", kind: "refused" })
  expect(await uses(as, await photos)).toMatch("https://photos.example")
  await expect(session.getToken(wrong)).rejects.toMatchObject({ code: "TARGET_REFUSED" })
  expect(session.status()).toMatchObject({ stage: "ready", cause: null })
  expect(as.counters()).toMatchObject({ posts: 2, familiesRevoked: 0 })
})

test("adapters accept a session for one API in place of a session", async () => {
  const { as, session } = await loggedIn()
  const notes = session.for(NOTES)

  expect(await uses(as, await notes.getToken())).toBe("https://notes.example read write")
  expect(notes.peekToken()).toMatchObject({ generation: 2 })
  expect(session.peekToken()).toMatchObject({ generation: 1 })
})

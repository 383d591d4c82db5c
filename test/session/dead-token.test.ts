// A token that an API has rejected, and whose refresh the server has refused, isn't served again.

import { expect, test, vi } from "vitest"

import type { Session, Token } from "../../src/index.ts"
import { sqliteView } from "../../src/io/storage/sqlite.ts"
import { readCachedToken } from "../../src/session/profile/state/cached-token.ts"
import { codeOf } from "./calls.ts"
import { loggedIn, login, open, server } from "./profiles.ts"

/** A primary process and its IPC client, whose grant the server has revoked. */
async function revoked() {
  const as = await server({ accessTokenTtlSeconds: 3_600 })
  const { profile, refreshToken, session: primary } = await loggedIn(as)
  const client = await open({ profile })
  const { accessToken } = await client.getToken()
  as.revokeFamily(refreshToken)
  return { accessToken, as, client, primary, profile }
}

const next = (session: Session): Promise<unknown> => codeOf(session.getToken())

test.each([
  ["primary", "before"],
  ["primary", "after"],
  ["client", "before"],
  ["client", "after"],
] as const)("no process serves a token that the %s reports %s the refusal", async (who, when) => {
  const { accessToken, as, profile, ...sessions } = await revoked()
  const { client, primary } = sessions
  const events: (Token | null)[] = []
  client.subscribe((event) => {
    if (event.type === "token") events.push(event.token)
  })
  if (when === "after") await codeOf(sessions[who].getToken({ mode: "force" }))
  expect(sessions[who].status().stage === "relogin").toBe(when === "after")
  // Nobody has rejected it, so it may still work.
  expect(await sessions[who].getToken()).toMatchObject({ accessToken })

  expect(await codeOf(sessions[who].getToken({ rejected: accessToken }))).toBe("LOGIN_REQUIRED")

  expect(await next(sessions[who])).toBe("LOGIN_REQUIRED")
  expect((await readCachedToken(profile))?.leftMs).toBeLessThan(0)
  await vi.waitFor(() => expect(events).toHaveLength(1))
  expect(events[0]?.expiresAt).toBeLessThan(Date.now())
  expect([await next(primary), await next(client)]).toEqual(["LOGIN_REQUIRED", "LOGIN_REQUIRED"])
  expect(() => client.peekToken()).toThrow(expect.objectContaining({ code: "LOGIN_REQUIRED" }))
  const stored = Buffer.from(sqliteView(`${profile}/state.db`).readBlob("rejected") ?? [])
  expect(stored.toString()).toMatch(/^\{"[\w-]{22}":true\}$/)

  await client.close()
  await primary.close()
  const later = await open({ profile, waitForMember: false })
  expect(await next(later)).toBe("LOGIN_REQUIRED")
  await login(as, later)
  expect((await later.getToken()).epoch).toBe(2)
})

test("a report counts in the next process, but only once the server has refused", async () => {
  const { accessToken, as, client, primary, profile } = await revoked()
  await client.close()
  await as.setOffline(true)
  await codeOf(primary.getToken({ failFast: true, rejected: accessToken }))
  await primary.close()

  const later = await open({ profile })
  expect(await later.getToken()).toMatchObject({ accessToken })
  await as.setOffline(false)

  expect(await codeOf(later.getToken({ mode: "force" }))).toBe("LOGIN_REQUIRED")
  expect(await next(later)).toBe("LOGIN_REQUIRED")
})

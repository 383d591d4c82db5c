// Logouts that leave the login at the server alone. Some servers replace the refresh token at each
// refresh, and others keep it.

import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, test } from "vitest"

import { type ReceivedRequest, mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { app } from "./mocked-login.ts"

/**
 * By this time, in ms, a clean-up of the refresh worker's journal would have sent its revocation.
 */
const CLEAN_UP_MS = 300

test.each([
  ["keeps", (): string => "rt"],
  ["replaces", (made: number): string => `rt${made}`],
])(
  "if the login should stay at the server, a logout does not revoke it, even if the server %s the refresh token",
  async (_, next) => {
    let made = 0
    const as = await mockedServer(() => [200, { ...TOKENS, refresh_token: next((made += 1)) }])
    const session = await app(as)
    await session.login(TOKENS)
    await session.getToken({ mode: "force" })
    await session.getToken({ mode: "force" })

    await session.logout({ revoke: false })
    await sleep(CLEAN_UP_MS)

    expect(as.asked.filter(({ path }) => path === "/revoke")).toEqual([])
  },
)

test.each([
  ["is revoked if the user ended the login at the server", true, ["rt", "rt1"]],
  ["is left alone if the login should stay at the server", false, []],
])("a refresh token that arrives after the logout %s", async (_, revoke, revoked) => {
  const [answered, asked] = [new AbortController(), new AbortController()]
  const as = await mockedServer(async ({ path }: ReceivedRequest) => {
    if (path !== "/token") return [200, {}]
    asked.abort()
    await once(answered.signal, "abort")
    return [200, { ...TOKENS, refresh_token: "rt1" }]
  })
  const session = await app(as)
  await session.login(TOKENS)
  const refreshing = session.getToken({ mode: "force" }).catch(() => null)
  await once(asked.signal, "abort")

  await session.logout({ revoke })
  answered.abort()
  await refreshing
  await sleep(CLEAN_UP_MS)

  const tokens = (): ReadonlySet<string | null> => {
    const revocations = as.asked.filter(({ path }) => path === "/revoke")
    return new Set(revocations.map(({ form }) => form.get("token")))
  }
  await expect.poll(tokens).toEqual(new Set(revoked))
})

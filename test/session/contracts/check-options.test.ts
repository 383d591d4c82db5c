import { expect, onTestFinished, test, vi } from "vitest"

import type { QuorateError } from "../../../src/core/base/errors.ts"
import type { TokenResponse } from "../../../src/core/oauth/types.ts"
import type { GetTokenOptions } from "../../../src/session/contracts/types.ts"
import { codeOf } from "../calls.ts"
import { loggedIn, server } from "../profiles.ts"

// This test comes first, because each warning is emitted once in a process.
test("a call that the cache answers warns once about an invalid option and an unknown one", async () => {
  const { session } = await loggedIn(await server())
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const call = (options: object) => session.getToken(options)

  for (const options of [{ mode: "forced" }, { force: true }, { mode: "forced", force: true }])
    expect(await call(options)).toMatchObject({ source: "cache" })

  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringContaining("mode: must be"),
    expect.stringContaining('ignores the option "force". Use `mode: "force"`'),
  ])
  expect(await codeOf(call({ rejected: session.peekToken() }))).toBe("INVALID_OPTIONS")
  expect(await codeOf(call({ signal: new AbortController() }))).toBe("INVALID_OPTIONS")
})

test("without `origins`, neither the session nor its views send the token", async () => {
  const as = await server()
  const { session } = await loggedIn(as, { origins: undefined })

  for (const view of [session, session.for({})])
    expect(await codeOf(view.fetch(as.userinfoEndpoint))).toBe("USAGE")
})

test("`origins` applies to the session and to its views, and an error after a 401 has the response", async () => {
  const as = await server()
  const { refreshToken, session } = await loggedIn(as, { origins: [as.issuer] })

  for (const view of [session, session.for({})])
    expect(await codeOf(view.fetch("http://127.0.0.1:1/"))).toBe("USAGE")
  expect((await session.fetch(as.userinfoEndpoint)).status).toBe(200)
  as.revokeFamily(refreshToken)

  const error = await session.fetch(as.userinfoEndpoint).catch((thrown: unknown) => thrown)
  const { code, response } = error as QuorateError
  expect([code, response?.status]).toEqual(["LOGIN_REQUIRED", 401])
  expect(await response?.text()).toContain("invalid_token")
})

test("getToken rejects invalid options before any refresh", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const wrong: readonly unknown[] = [
    { minTtlMs: Number.NaN },
    { minTtlMs: 10 ** 9, timeoutMs: -1 },
    { mode: "force", rejected: "sha256:zz" },
  ]

  for (const wish of wrong) {
    expect(await codeOf(session.getToken(wish as GetTokenOptions))).toBe("INVALID_OPTIONS")
  }
  expect(as.counters().posts).toBe(0)
})

test("session.login accepts the token response of a server, and names a missing field", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const answer = await as.mint()
  const half: unknown = { refreshToken: "r" }

  expect(await session.login(answer)).toMatchObject({ accessToken: answer.access_token, epoch: 2 })
  await expect(session.login({ access_token: "a", refresh_token: "" })).rejects.toMatchObject({
    code: "USAGE",
    message: expect.stringContaining("refresh_token is empty"),
  })
  await expect(session.login(half as TokenResponse)).rejects.toThrow(/no accessToken/)
})

// @module-tag smoke

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { callerTests, codeOf } from "./calls.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

describe("getToken", () => {
  callerTests(loggedIn, "refresh")

  test("getToken fails at once before the first login", async () => {
    const as = await server()
    const session = await open({
      profile: directory(),
      provider: { issuer: as.issuer, clientId: as.clientId },
    })

    expect(await codeOf(session.getToken())).toBe("LOGIN_REQUIRED")
  })
})

describe("a profile", () => {
  test("a profile that is opened again serves its token without a request", async () => {
    const as = await server()
    const { session, profile } = await loggedIn(as)
    await session.getToken({ mode: "force" })
    await session.close()

    const again = await open({ profile })

    expect(await again.getToken()).toMatchObject({ generation: 2, source: "cache" })
    expect(as.counters().posts).toBe(1)
  })

  test("a profile that is opened with another client is rejected, and the error names clientId", async () => {
    const as = await server()
    const { session, profile } = await loggedIn(as)
    await session.close()

    const other = open({ profile, provider: { issuer: as.issuer, clientId: "somebody-else" } })

    await expect(other).rejects.toThrow(/clientId/)
    expect(await codeOf(other)).toBe("PROVIDER_MISMATCH")
  })

  test("a profile opens again with the same client authentication, or with another", async () => {
    const profile = directory()
    const client = { clientId: "c", clientSecret: "s" }
    const clientAuthentication = "client_secret_post"
    const provider = { issuer: "http://127.0.0.1:9", ...client, clientAuthentication } as const
    await open({ profile, provider })

    await expect(open({ profile, provider })).resolves.toBeDefined()
    const other = open({ profile, provider: { ...provider, clientAuthentication: undefined } })
    await expect(other).resolves.toBeDefined()
  })

  test("opening a new profile without provider settings fails with NOT_INITIALIZED", async () => {
    expect(await codeOf(open({ profile: directory() }))).toBe("NOT_INITIALIZED")
  })
})

test("a logout ends the login, and the next login has a new epoch", async () => {
  const as = await server()
  const { session } = await loggedIn(as)

  await session.logout()

  expect(session.status()).toMatchObject({ stage: "relogin", cause: "logged_out", epoch: 2 })
  expect(await codeOf(session.getToken())).toBe("LOGIN_REQUIRED")
})

test("a listener that throws disturbs neither the member nor the other listeners", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const seen: number[] = []
  const warned = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => warned.mockRestore())
  session.subscribe(() => {
    throw new Error("mine")
  })
  session.subscribe((event) => {
    if (event.type === "token") seen.push(event.token?.generation ?? 0)
  })

  await session.getToken({ mode: "force" })

  expect(seen).toEqual([2])
  await vi.waitFor(() => expect(warned).toHaveBeenCalledWith(new Error("mine")))
})

test.for([true, false])("`fetch` works without its session (waitForMember: %s)", async (waits) => {
  const as = await server()
  const { profile, session } = await loggedIn(as)
  await session.close()

  const { fetch: given } = await open({ profile, origins: [as.issuer], waitForMember: waits })

  expect((await given(as.userinfoEndpoint)).status).toBe(200)
})

test("session.fetch adds the token, and repeats a request once after a 401", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const first = await session.getToken()

  const welcome = await session.fetch(as.userinfoEndpoint)
  as.revokeFamily("unknown")
  await session.getToken({ rejected: first.accessToken })

  expect(welcome.status).toBe(200)
  expect((await session.fetch(as.userinfoEndpoint)).status).toBe(200)
})

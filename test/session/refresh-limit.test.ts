// Callers who are never content with their token cannot make the server refresh without limit.

import { beforeEach, expect, test, vi } from "vitest"

import type { GetTokenOptions, Session } from "../../src/index.ts"
import { type MockedServer, mockedServer, TOKENS } from "../helpers/mocked-server.ts"
import { directory, open } from "./profiles.ts"

beforeEach(() => void vi.stubEnv("QUORATE_REFRESHES_PER_MINUTE", ""))

/** A server whose refreshes return new tokens with a lifetime of `seconds`. */
async function serverOf(seconds: number): Promise<MockedServer> {
  let count = 0
  return mockedServer(() => {
    count += 1
    const tokens = { access_token: `at-${count}`, refresh_token: `rt-${count}` }
    return [200, { ...TOKENS, ...tokens, expires_in: seconds }]
  })
}

/** Two sessions of one profile. The first is the primary process, the second its IPC client. */
async function two(as: MockedServer): Promise<readonly [Session, Session]> {
  const profile = directory()
  const provider = { issuer: as.issuer, clientId: "app" }
  const first = await open({ profile, provider })
  await first.login({ ...TOKENS, expires_in: 0 })
  return [first, await open({ profile })]
}

test("a caller who wants a longer lifetime than the server grants causes one refresh, and learns that the wish is unmet", async () => {
  const as = await serverOf(300)
  const [host, ipcClient] = await two(as)
  const wish = { minTtlMs: 300_000 }

  const tokens = [
    await host.getToken(wish),
    await host.getToken(wish),
    await ipcClient.getToken(wish),
  ]

  expect(tokens.map(({ accessToken }) => accessToken)).toEqual(["at-1", "at-1", "at-1"])
  for (const token of tokens) {
    expect(token).toMatchObject({ unmet: "minTtlMs", refreshableAt: expect.any(Number) as number })
  }
  expect(await host.getToken({ minTtlMs: 60_000 })).not.toHaveProperty("unmet")
  expect(as.tokenRequests()).toHaveLength(1)
})

test("a token is used even if the server says that its lifetime is zero", async () => {
  const as = await serverOf(0)
  const [host, ipcClient] = await two(as)

  for (const session of [host, ipcClient, host]) {
    expect((await session.getToken()).accessToken).toBe("at-1")
  }
  expect(as.tokenRequests()).toHaveLength(1)
})

test("callers who keep rejecting their token or forcing a new one cause at most five refreshes a minute together", async () => {
  const as = await serverOf(3_600)
  const [host, ipcClient] = await two(as)
  let { accessToken } = await host.getToken()
  const wishes: readonly (() => GetTokenOptions)[] = [
    () => ({ rejected: accessToken }),
    () => ({ mode: "force" }),
  ]

  for (let call = 0; call < 8; call += 1) {
    const session = call % 2 === 0 ? host : ipcClient
    await expect.poll(() => session.peekToken().accessToken).toBe(accessToken)
    const token = await session.getToken(wishes[call % 3 === 0 ? 1 : 0]?.())
    const isBeyond = call >= 4
    expect(token.unmet !== undefined, `call ${call}`).toBe(isBeyond)
    ;({ accessToken } = token)
  }

  expect(accessToken).toBe("at-5")
  expect(as.tokenRequests()).toHaveLength(5)
})

/**
 * A machine without a battery-backed clock starts with the time at which it was shut down. In these
 * tests the server's clock runs ahead instead, which is the same from the machine's point of view.
 */

import { expect, onTestFinished, test, vi } from "vitest"

import { systemClock } from "../../../../src/io/machine/clock.ts"
import { readCachedToken } from "../../../../src/session/profile/state/cached-token.ts"
import { type MockedServer, mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { directory, open } from "../../profiles.ts"

const HOUR_MS = 3_600_000

/**
 * A login from before the machine was restarted, whose token is valid for an hour.
 *
 * @param isCached - true if the server's metadata comes from a cache, which doesn't know the time.
 */
async function beforeRestart(isCached = false): Promise<{
  readonly as: MockedServer
  readonly profile: string
  /** Restarts the machine `afterHours` hours later. */
  readonly restart: (afterHours: number) => void
}> {
  let aheadMs = 0
  let count = 0
  const date = () => ({ date: new Date(Date.now() + aheadMs).toUTCString() })
  const as = await mockedServer(
    ({ form }) => {
      if (!form.has("refresh_token")) return [405, {}, date()]
      count += 1
      const tokens = { access_token: `at-${count}`, refresh_token: `rt-${count}` }
      return [200, { ...TOKENS, ...tokens }, date()]
    },
    () => ({}),
    () => (isCached ? { age: "60" } : date()),
  )
  const boot = vi.spyOn(systemClock, "bootId").mockReturnValue("first")
  const profile = directory()
  const session = await open({ profile, provider: { issuer: as.issuer, clientId: "app" } })
  await session.login({ ...TOKENS, expires_in: 0 })
  expect((await session.getToken()).accessToken).toBe("at-1")
  await session.close()
  expect(as.asked).toHaveLength(1)
  const restart = (afterHours: number): void => {
    aheadMs = afterHours * HOUR_MS
    boot.mockReturnValue("second")
  }
  return { as, profile, restart }
}

test.each([
  ["", false],
  [", also if the server's metadata comes from a cache", true],
])("after a restart with an old clock, an expired token is refreshed%s", async (_, isCached) => {
  const { profile, restart } = await beforeRestart(isCached)
  restart(2)

  expect(await readCachedToken(profile)).toMatchObject({ isSure: false, leftMs: -1 })
  const session = await open({ profile })
  expect((await session.getToken()).accessToken).toBe("at-2")
})

test("after a restart the server is asked once for the time, and then the token can be read without a primary process", async () => {
  const { as, profile, restart } = await beforeRestart(true)
  restart(0)

  for (let times = 0; times < 2; times += 1) {
    const session = await open({ profile })
    expect((await session.getToken()).accessToken).toBe("at-1")
    await session.close()
  }

  expect(as.asked).toHaveLength(2)
  expect(await readCachedToken(profile)).toMatchObject({ accessToken: "at-1", isSure: true })
})

test("after a restart, a `Date` that is behind doesn't renew the token's life", async () => {
  const { profile, restart } = await beforeRestart()
  restart(-1)
  const { expiresAt = NaN } = (await readCachedToken(profile)) ?? {}
  const now = Date.now.bind(Date)
  const later = vi.spyOn(Date, "now").mockImplementation(() => now() + HOUR_MS / 2)
  onTestFinished(() => later.mockRestore())

  const session = await open({ profile })

  expect((await session.getToken()).expiresAt).toBeLessThan(expiresAt + 10_000)
})

test("after a restart without a network, the stored token is returned", async () => {
  const { profile, restart } = await beforeRestart()
  restart(0)
  vi.stubEnv("HTTP_PROXY", "")
  vi.spyOn(process.getBuiltinModule("node:http"), "request").mockImplementation(() => {
    throw Object.assign(new Error("no network"), { code: "ENETUNREACH" })
  })

  const session = await open({ profile })
  expect((await session.getToken()).accessToken).toBe("at-1")
  await session.close()
  expect(await readCachedToken(profile)).toMatchObject({ isSure: true })
})

test(
  "after a restart, a resend keeps its distance from the request for the time",
  { tags: "long" },
  async () => {
    let isDown = true
    let resentMs = NaN
    const as = await mockedServer(({ form }) => {
      const date = { date: new Date(Date.now()).toUTCString() }
      if (isDown) return [502, {}, date]
      if (form.has("refresh_token")) resentMs = performance.now()
      return form.has("refresh_token")
        ? [200, { ...TOKENS, access_token: "new" }, date]
        : [405, {}, date]
    })
    const boot = vi.spyOn(systemClock, "bootId").mockReturnValue("first")
    const profile = directory()
    const provider = { tokenEndpoint: `${as.issuer}/token`, clientId: "app" }
    const first = await open({ profile, provider, lastResort: "ask" })
    await first.login(TOKENS)
    first.getToken({ mode: "force" }).catch(() => {})
    await expect.poll(() => first.status().inDoubtSince).not.toBeNull()
    await first.close()
    isDown = false
    // The server confirms the machine's clock, so the resend is due at once.
    const now = Date.now.bind(Date)
    const later = vi.spyOn(Date, "now").mockImplementation(() => now() + HOUR_MS / 6)
    onTestFinished(() => later.mockRestore())
    boot.mockReturnValue("second")
    const startedMs = performance.now()

    const session = await open({ profile, provider, lastResort: "resend" })

    expect((await session.getToken({ mode: "force" })).accessToken).toBe("new")
    // The pause begins after the start, so a busy machine can only make this longer.
    expect(resentMs - startedMs).toBeGreaterThan(1_000)
  },
)

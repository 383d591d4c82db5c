import { expect, test } from "vitest"

import type { Token } from "#api/types"
import { etagOf } from "#remote"
import { GatewayTokenCache } from "../src/tokens.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { loggedIn, server } from "../../../test/session/profiles.ts"

test("the tokens of the gateway's clients get the shorter life if the wall clock is set", async () => {
  const { session } = await loggedIn(await server({ accessTokenTtlSeconds: 300 }))
  let aheadMs = 0
  const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + aheadMs }
  const tokens = await GatewayTokenCache.of(session, clock)
  const token = tokens.current as Token

  aheadMs = -3_600_000
  expect(tokens.json(token)["expires_in"]).toBeLessThanOrEqual(300)
  expect(tokens.current).toBe(token)
  aheadMs = 3_600_000
  expect(tokens.current).toBeNull()

  // The session has learnt that the clock was only set.
  const again = { ...token, expiresAt: clock.wallMs() + 200_000 }
  expect(tokens.json(again)["expires_in"]).toBeGreaterThan(0)
  expect(tokens.current).toBe(token)
  tokens.close()
})

test("the wait of a long poll counts a sleep of the machine", async () => {
  const { session } = await loggedIn(await server({ accessTokenTtlSeconds: 300 }))
  const startMs = Date.now()
  let sleptMs = 0
  const timers: { readonly atMs: number; readonly fire: () => void }[] = []
  const tokens = await GatewayTokenCache.of(session, {
    ...systemClock,
    nowMs: () => 0,
    uptimeMs: () => sleptMs,
    wallMs: () => startMs + sleptMs,
    timer: (atMs, fire) => (timers.push({ atMs, fire }), () => {}),
  })
  const next = tokens.next(etagOf(await session.getToken()), 60_000, new AbortController().signal)

  sleptMs = 3_600_000

  expect(timers.map(({ atMs }) => atMs)).toEqual([5_000])
  timers[0]?.fire()
  expect(await next).toBeNull()
  tokens.close()
})

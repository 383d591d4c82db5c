// A device that boots asks the server for its time, so that it doesn't serve an old wait again.
// @module-tag long

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { AFTER_PROBE_MS } from "../../src/core/refresh/planner/resend-probe.ts"
import { describeError } from "../../src/core/status/describe-error.ts"
import { Apart } from "./storage-household.ts"

/** The laptop meets one 502, and is switched off after `onMs`. */
async function after502(onMs: number): Promise<Apart> {
  const apart = await Apart.paired()
  const { home, laptop } = apart
  const { server } = home.world
  await home.runFor(2 * HOUR_MS)
  server.setFaults({ outage: { status: 502 } })
  await apart.on(laptop)
  await apart.getsToken(laptop, 100)
  await home.runUntil(() => laptop.status().inDoubtSince !== null, home.nowMs + 30_000)
  expect(laptop.status().inDoubtSince).not.toBeNull()
  server.setFaults({ outage: null })
  await home.runFor(onMs)
  apart.off(laptop)
  return apart
}

test.for(["laptop", "desk"] as const)(
  "the day after a resend, the %s refreshes at once",
  async (name) => {
    const apart = await after502(10_000)
    await apart.home.runFor(14 * HOUR_MS)
    await apart.on(apart[name])

    expect(await apart.getsToken(apart[name], 10_000)).toBe(true)
  },
)

test("the resend that the server's time allows keeps the pause after a probe", async () => {
  const apart = await after502(0)
  const { home, laptop } = apart
  const { server } = home.world
  await home.runFor(HOUR_MS)
  // A slow storage would hide the pause.
  apart.storage.callMs = 10
  const { posts } = server.counts
  await apart.on(laptop)
  const call = laptop.application.session.getToken()
  const isKnown = (): boolean => laptop.status().clockOffsetMs !== null
  await home.until("it has the server's time", isKnown, 10_000)

  const pauseMs = await home.until("it resends", () => server.counts.posts > posts, 10_000)

  expect(pauseMs).toBeGreaterThanOrEqual(AFTER_PROBE_MS)
  await home.finish(call)
})

test("a boot doesn't shorten the wait for the earlier request", async () => {
  const apart = await after502(10_000)
  const { desk, home } = apart
  await home.runFor(60_000)
  await apart.open(desk)
  await home.getToken(desk, { mode: "force", timeoutMs: 55_000 }).catch(() => {})
  expect(home.world.server.counts.refreshes).toBe(1)

  await home.runFor(30_000)

  expect(home.world.server.counts.refreshes).toBe(2)
})

test.for([
  ["at once", 0, 20_000],
  ["after the whole wait if the server doesn't respond", 1, 330_000],
] as const)("the request for a login comes with the takeover, %s", async ([, refused, ms]) => {
  const apart = await after502(0)
  const { desk, home } = apart
  await home.runFor(14 * HOUR_MS)
  home.world.setRoute({ refused })
  await apart.on(desk)
  const startMs = home.nowMs

  while (desk.status().stage !== "relogin" && home.nowMs < startMs + ms) {
    await apart.getsToken(desk, 5_000)
    await home.runFor(1_000)
  }

  expect(desk.status()).toMatchObject({ cause: "stuck", takeoverAdvised: true })
  expect(home.nowMs - startMs).toBeGreaterThan(ms - 30_000)
  const error = await home.getToken(desk).catch((thrown: unknown) => thrown)
  expect(error).toMatchObject({ code: "LOGIN_REQUIRED", hint: expect.stringMatching(/takeOver/) })
  expect(describeError(structuredClone(error)).actions).toMatchObject([
    { type: "login" },
    { type: "take-over", warning: expect.any(String) },
  ])
})

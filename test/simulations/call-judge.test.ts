// Each rule of the call judge can fail, and each of its excuses ends.

import { expect, test } from "vitest"

import { CallJudge } from "../../cluster/simulate/days/call-judge.ts"
import { Judge } from "../../cluster/simulate/story/judge.ts"

const HOUR_MS = 3_600_000

/** Two devices that are apart. Both have a quorum, and have served the token "first". */
function apart() {
  const judge = new Judge()
  const state = { nowMs: 0, withQuorum: ["m0", "m1"] }
  const calls = new CallJudge(judge, {
    devices: ["m0", "m1"],
    lifetimeMs: HOUR_MS,
    nowMs: () => state.nowMs,
    isRunning: () => true,
    hasQuorum: (device) => state.withQuorum.includes(device),
    areConnected: (device, other) => device === other,
  })
  const change = (changes: Partial<typeof state>): void => {
    Object.assign(state, changes)
    calls.update()
  }
  const logIn = (device: string, refreshToken: string): void => {
    judge.loginRequested(device, refreshToken)()
    calls.authorized(device, refreshToken)
    judge.served(device, refreshToken)
  }
  const refresh = (device: string, refreshToken: string, successor: string): string | null => {
    const wrong = calls.requested(device, refreshToken)
    judge.processed({ device, refreshToken, successor, isDestroyed: false })
    calls.answered(successor)
    return wrong
  }
  const logOut = (device: string): void => {
    calls.logoutRequested(device)(false)
    judge.logoutRequested(device)()
  }
  change({})
  logIn("m0", "first")
  judge.served("m1", "first")
  change({ nowMs: 60_000 })
  return { calls, change, judge, logIn, logOut, refresh }
}

test("a lock holder is an excuse only until it has had a quorum", () => {
  const { calls, change, refresh } = apart()
  refresh("m0", "first", "second")
  change({ withQuorum: ["m1"] })
  change({ nowMs: HOUR_MS })
  expect(calls.excuse("m1")).toBe("the lock holder is off or cut off")

  change({ withQuorum: ["m0", "m1"] })
  change({ nowMs: HOUR_MS + 360_000 })
  expect(calls.excuse("m1")).toBe(null)
})

test("a failed request is an excuse only until the access token has long expired", () => {
  const { calls, change } = apart()
  calls.requested("m0", "first")
  expect(calls.excuse("m0")).toBe("the server failed")

  change({ nowMs: HOUR_MS + 660_000 })
  expect(calls.excuse("m0")).toBe(null)
})

test("only a cached token may be one that was replaced before the call", () => {
  const { calls, change, refresh } = apart()
  refresh("m0", "first", "second")
  refresh("m0", "second", "third")
  change({ nowMs: 120_000 })
  const got = calls.tokenRequested("m1")

  expect([got("first", true), got("third", false)]).toEqual([null, null])
  expect(got("second", false)).toMatch(/^rule 4/)
})

test("a login must succeed if its device has a quorum, and must return its own token", () => {
  const { calls, change, logIn } = apart()
  logIn("m1", "new")

  expect(calls.loginEnded("m1", "new", "new")).toBe(null)
  expect(calls.loginEnded("m1", "new", "first")).toMatch(/^rule 5/)
  expect(calls.loginEnded("m1", null, "NO_QUORUM")).toMatch(/^rule 5/)
  change({ withQuorum: [] })
  expect(calls.loginEnded("m1", null, "NO_QUORUM")).toBe(null)
})

test("an offline logout ends the login elsewhere once its device has had a quorum", () => {
  const { change, logOut, refresh } = apart()
  change({ withQuorum: ["m1"] })
  logOut("m0")
  change({ nowMs: HOUR_MS, withQuorum: ["m0", "m1"] })
  expect(refresh("m1", "first", "second")).toBe(null)

  change({ nowMs: HOUR_MS + 360_000 })
  expect(refresh("m1", "second", "third")).toMatch(/^rule 5/)
})

test("a login after another device's offline logout is owed to all but that device", () => {
  const { calls, change, logIn, logOut } = apart()
  change({ withQuorum: ["m1"] })
  logOut("m0")
  logIn("m1", "new")
  change({ withQuorum: ["m0", "m1"] })

  expect(calls.asksForLogin("m0")).toBe(null)
  expect(calls.asksForLogin("m1")).toMatch(/^rule 6/)
})

test("a confirmed revocation must have named the newest token", () => {
  const { calls, change, refresh } = apart()
  refresh("m0", "first", "second")
  change({ nowMs: 120_000 })
  const succeeded = calls.logoutRequested("m1")
  calls.revocationReceived("first")
  expect(succeeded(true)).toMatch(/^rule 5/)

  calls.revocationReceived("second")
  expect(succeeded(true)).toBe(null)
})

test("a removed device may get no token that was issued later", () => {
  const { calls, refresh } = apart()
  calls.removed("m1")
  refresh("m0", "first", "second")

  expect(calls.tokenRequested("m1")("second", true)).toMatch(/^rule 5/)
})

test("advice may replace a login that works, but not lose it", () => {
  const { calls, judge, logIn } = apart()
  const taken = calls.adviceTaken("m0")
  judge.revoked("first")
  expect(taken()).toMatch(/^rule 7/)

  logIn("m0", "new")
  expect(taken()).toBe(null)
})

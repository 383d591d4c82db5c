// Each rule of the judges of calls and statuses can fail, and each excuse ends.

import { expect, test } from "vitest"

import { CallJudge, type Wish } from "../../cluster/simulate/days/call-judge.ts"
import { ENDED, HOLDER_AWAY, IN_DOUBT } from "../../cluster/simulate/days/excuses.ts"
import {
  BAD_GATEWAY,
  SERVER_FAILURES,
  type ServerFailure,
} from "../../cluster/simulate/days/server-failures.ts"
import { type Banner, flawOf, StatusJudge } from "../../cluster/simulate/days/status-judge.ts"
import { Judge } from "../../cluster/simulate/story/judge.ts"

const HOUR_MS = 3_600_000
const READY: Banner = {
  stage: "ready",
  cause: null,
  text: "Ready",
  isSilent: true,
  explains: false,
  asks: false,
  offers: [],
  warnsOf: [],
  nextAttemptAtMs: null,
}
const CONNECTING: Banner = { ...READY, stage: "connecting", cause: "no_quorum", isSilent: false }
const ASKING: Banner = { ...CONNECTING, explains: true, asks: true }
const RELOGIN: Banner = { ...ASKING, stage: "relogin", cause: "logged_out", offers: ["login"] }

/** Two devices that are apart. Both have a quorum, and have served the token "first". */
function apart() {
  const judge = new Judge()
  const state = { nowMs: 0, withQuorum: ["m0", "m1"], failure: null as ServerFailure | null }
  const facts = {
    lifetimeMs: HOUR_MS,
    devices: () => ["m0", "m1"],
    nowMs: () => state.nowMs,
    isRunning: () => true,
    isMember: () => true,
    hasQuorum: (device: string) => state.withQuorum.includes(device),
    quitAtMs: () => null,
    areConnected: (device: string, other: string) => device === other,
    serverFailure: () => state.failure,
    attemptAtMs: () => -Infinity,
    mismatch: () => null,
    issuedAtMs: () => 0,
  }
  const calls = new CallJudge(judge, facts)
  const change = (changes: Partial<typeof state>): void => {
    Object.assign(state, changes)
    calls.update()
  }
  const pass = (ms: number): void => change({ nowMs: state.nowMs + ms })
  const logIn = (device: string, refreshToken: string): void => {
    judge.loginRequested(device, refreshToken)()
    calls.obstacles.authorized(device, refreshToken)
    judge.served(device, refreshToken)
  }
  const refresh = (device: string, refreshToken: string, successor: string): string | null => {
    const wrong = calls.requested(device, refreshToken)
    judge.processed({ device, refreshToken, successor, isDestroyed: false })
    return wrong
  }
  const logOut = (device: string): void => {
    calls.logoutRequested(device)(null)
    judge.logoutRequested(device)()
  }
  const gets = (refreshToken: string, afterMs: number, wish?: Wish, expiresAtMs = HOUR_MS) => {
    const call = calls.tokenRequested("m1", wish)
    pass(afterMs)
    return call.served({ refreshToken, expiresAtMs, isUnmet: false })
  }
  const fails = (code: string, afterMs: number): string | null => {
    const call = calls.tokenRequested("m1")
    pass(afterMs)
    return call.failed(code)()
  }
  logIn("m0", "first")
  judge.served("m1", "first")
  change({})
  pass(60_000)
  const statuses = new StatusJudge(calls, facts)
  return { calls, change, fails, gets, logIn, logOut, pass, refresh, statuses }
}

test("a lock holder is an excuse only until it has had a quorum", () => {
  const { calls, change, pass, refresh } = apart()
  refresh("m0", "first", "second")
  expect(calls.excuses("m1")).toEqual([])
  change({ withQuorum: ["m1"] })
  expect(calls.excuses("m1")).toEqual([HOLDER_AWAY])

  change({ withQuorum: ["m0", "m1"] })
  pass(360_000)
  expect(calls.excuses("m1")).toEqual([])
})

test("a failed request is an excuse only until its resend is overdue, also elsewhere", () => {
  const { calls, change } = apart()
  change({ failure: BAD_GATEWAY })
  calls.requested("m0", "first")
  change({ failure: null })
  expect(calls.excuses("m0")).toContain(IN_DOUBT)

  change({ nowMs: HOUR_MS + 300_000 })
  expect([...calls.excuses("m0"), ...calls.excuses("m1")]).toEqual([])
})

test("an excuse allows only its own errors, and only in time", () => {
  const { change, fails, logOut } = apart()
  expect(fails("TIMEOUT", 30_000)).toMatch(/^rule 4/)
  change({ withQuorum: [] })
  expect(fails("TIMEOUT", 30_000)).toBe(null)
  expect(fails("TIMEOUT", 40_000)).toMatch(/^rule 4/)
  expect(fails("TIMEOUT", 1_000)).toMatch(/^rule 4/)
  expect(fails("LOGIN_REQUIRED", 0)).toMatch(/^rule 4/)

  logOut("m1")
  expect(fails("LOGIN_REQUIRED", 0)).toBe(null)
  expect(fails("TIMEOUT", 30_000)).toMatch(/^rule 4/)
})

test("a deadline that is missed by 15 s is a finding of progress, as is a wrong error", () => {
  const { change, fails, gets } = apart()
  expect(gets("first", 29_000)).toContain("[presentation]")
  expect(gets("first", 30_000)).toContain("[progress]")

  change({ withQuorum: [] })
  expect(fails("TIMEOUT", 44_000)).toContain("[presentation]")
  expect(fails("TIMEOUT", 45_000)).toContain("[progress]")
  expect(fails("LOGIN_REQUIRED", 20_000)).toContain("[progress]")
})

test("only a cached token may be one that was replaced before the call", () => {
  const { gets, refresh } = apart()
  refresh("m0", "first", "second")

  expect([gets("first", 0), gets("second", 1_000)]).toEqual([null, null])
  expect(gets("first", 1_000)).toMatch(/had replaced/)
})

test("a token comes promptly, states its expiry, and meets the call's options", () => {
  const { gets } = apart()

  expect(gets("first", 20_000)).toMatch(/with no excuse/)
  expect(gets("first", 0, {}, 2 * HOUR_MS)).toMatch(/expiry is wrong/)
  expect(gets("first", 0, { rejected: "first" })).toMatch(/has rejected/)
  expect(gets("first", 0, { isForced: true })).toMatch(/has forced/)
  expect(gets("first", 0, { minTtlMs: HOUR_MS })).toMatch(/too soon/)
})

test("a command fails only as its excuse allows, and a login returns its own token", () => {
  const { calls, change, logIn } = apart()
  logIn("m1", "new")

  expect(calls.loggedIn("m1", "new", "new")).toBe(null)
  expect(calls.loggedIn("m1", "new", "first")).toMatch(/^rule 5/)
  expect(calls.commandGiven("m1", "login")("NO_QUORUM")).toMatch(/^rule 5/)
  change({ withQuorum: [] })
  expect(calls.commandGiven("m1", "login")("NO_QUORUM")).toBe(null)
  expect(calls.commandGiven("m1", "login")("INTERNAL")).toMatch(/^rule 5/)
  expect(calls.commandGiven("m1", "logout")("NO_QUORUM")).toMatch(/^rule 5/)
})

test("an offline logout ends the login elsewhere once its device has had a quorum", () => {
  const { change, logOut, pass, refresh } = apart()
  change({ withQuorum: ["m1"] })
  logOut("m0")
  change({ nowMs: HOUR_MS, withQuorum: ["m0", "m1"] })
  expect(refresh("m1", "first", "second")).toBe(null)

  pass(360_000)
  expect(refresh("m1", "second", "third")).toMatch(/^rule 5/)
})

test("a login after another device's offline logout is owed to all but that device", () => {
  const { calls, change, logIn, logOut, statuses } = apart()
  change({ withQuorum: ["m1"] })
  logOut("m0")
  logIn("m1", "new")
  change({ withQuorum: ["m0", "m1"] })

  expect(calls.excuses("m0")).toEqual([ENDED])
  expect(statuses.asksForLogin("m1")).toMatch(/^rule 7/)
})

test("a revocation is confirmed if the server has taken the newest token, and only then", () => {
  const { calls, refresh } = apart()
  refresh("m0", "first", "second")
  const succeeded = calls.logoutRequested("m1")
  calls.revocationReceived("first")
  expect(succeeded(true)).toMatch(/^rule 5/)

  calls.revocationReceived("second")
  expect(succeeded(true)).toBe(null)
  expect(succeeded(false)).toMatch(/^rule 5/)
})

test("a removed device may get no token that was issued later", () => {
  const { calls, gets, refresh } = apart()
  calls.removed("m1")
  refresh("m0", "first", "second")

  expect(gets("second", 0)).toMatch(/^rule 5/)
})

test("the server gets no request that nobody wants, and none before its Retry-After", () => {
  const { calls, change, pass } = apart()
  change({ failure: SERVER_FAILURES.find(({ name }) => name === "a 429")! })
  expect(calls.requested("m0", "first")).toMatch(/nobody wants/)
  calls.refreshRequested()
  expect(calls.requested("m1", "first")).toMatch(/Retry-After/)

  pass(300_000)
  expect(calls.requested("m1", "first")).toBe(null)
})

test("the status is silent while nothing is wrong, and reports a logout", () => {
  const { logOut, statuses } = apart()
  expect(statuses.shown("m1", READY)).toBe(null)
  for (const banner of [CONNECTING, ASKING, RELOGIN, { ...READY, text: "Open {device}" }])
    expect(statuses.shown("m1", banner)).toMatch(/^rule 7/)

  logOut("m1")
  expect(statuses.shown("m1", RELOGIN)).toBe(null)
  for (const banner of [READY, ASKING, { ...RELOGIN, offers: [] }])
    expect(statuses.shown("m1", banner)).toMatch(/^rule 7/)
})

test.each([
  [1_000, [READY]],
  [7_000, [READY, CONNECTING]],
  [15_000, [ASKING]],
])("after %i ms without a quorum, only the banner of that stage passes", (ms, allowed) => {
  const { calls, change, pass, statuses } = apart()
  change({ withQuorum: [] })
  const call = calls.tokenRequested("m1")
  pass(ms)

  const banners = [READY, CONNECTING, ASKING, { ...ASKING, cause: "in_doubt" }]
  expect(banners.filter((one) => statuses.waiting(call, one, true) === null)).toEqual(allowed)
})

test("an attempt must come at the time that the status has predicted", () => {
  const { calls, pass, statuses } = apart()
  const call = calls.tokenRequested("m1")
  pass(10_000)
  statuses.predicts(call, { ...ASKING, cause: "http_429", nextAttemptAtMs: 80_000 }, 0)
  pass(60_000)

  expect(statuses.predicts(call, ASKING, 0)).toMatch(/^rule 8/)
  expect(statuses.predicts(call, ASKING, 81_000)).toBe(null)
})

test.each<[Partial<Banner>, Partial<Banner>]>([
  [{ text: "Ask the provider, or log in again." }, { offers: ["login"] }],
  [{ text: "Invite it again from another device." }, { offers: ["join"] }],
  [{ offers: ["recover"] }, { warnsOf: ["recover"] }],
])("a banner with %j needs %j", (given, needed) => {
  expect(flawOf({ ...ASKING, ...given })).not.toBe(null)
  expect(flawOf({ ...ASKING, ...given, ...needed })).toBe(null)
})

// A paused virtual machine: its uptime stands still, and only its wall clock shows the time that
// has passed. To a member, that looks the same as a wall clock that is set forward.
// @module-tag long

import { describe, expect, test } from "vitest"

import {
  HOUR_MS,
  MINUTE_MS,
  Scenario,
  type ScenarioOptions,
} from "../../../cluster/simulate/scenario/scenario.ts"
import { IGNORE_ALL } from "../../../cluster/simulate/world/watch.ts"
import { remainingLifetimeMs } from "../../../src/core/base/expiry.ts"
import { REQUEST_LIFE_MS } from "../../../src/core/refresh/timings.ts"

const NIGHT_MS = 9 * HOUR_MS

/** A cluster, and the times at which its requests left. */
type Home = Scenario & { readonly sent: readonly number[] }

async function cluster(options: ScenarioOptions = {}): Promise<Home> {
  const sent: number[] = []
  const leaves = (): void => void sent.push(home.nowMs)
  const watch = { ...IGNORE_ALL, leaves }
  const home = new Scenario({ members: 1, lifetimeSeconds: 3_600, watch, ...options })
  await home.start()
  await home.runFor(MINUTE_MS)
  return Object.assign(home, { sent })
}

async function pause(home: Scenario, at: number, ms: number): Promise<void> {
  home.member(at).pause()
  await home.runFor(ms)
  home.member(at).wake()
}

function restart(home: Scenario, at: number): void {
  home.member(at).crash()
  home.member(at).start()
}

/** The life that the member gives its token, for processes that only read the uptime. */
function leftMs(home: Scenario, at: number): number {
  const member = home.member(at)
  return (home.at(at).token()?.endsAtUptimeMs ?? 0) - member.uptimeMs()
}

/** A caller asks for a token every few seconds. */
async function keepUsing(home: Scenario, at: number, forMs: number): Promise<void> {
  for (const endMs = home.nowMs + forMs; home.nowMs < endMs; await home.runFor(3_000))
    if (leftMs(home, at) > 0) home.at(at).used()
    else home.demand(at)
}

describe("after a pause of this machine", () => {
  test.each([false, true])(
    "the token has expired, also without a network (new process: %s)",
    async (isRestarted) => {
      const home = await cluster()
      await home.refresh(0)
      home.world.setRoute({ refused: 1 })

      await pause(home, 0, NIGHT_MS)
      for (let runs = 0; runs < 2; runs += 1) {
        if (isRestarted) restart(home, 0)
        await home.runFor(30_000)

        expect(leftMs(home, 0)).toBeLessThan(-7 * HOUR_MS)
        expect(home.status(0).expiresAt).toBeLessThan(home.wallMs - 7 * HOUR_MS)
      }
    },
  )

  test("a reboot doesn't revive the token", async () => {
    const home = await cluster()
    await home.refresh(0)
    home.world.setRoute({ refused: 1 })
    await pause(home, 0, NIGHT_MS)
    restart(home, 0)
    await home.runFor(MINUTE_MS)

    home.member(0).crashMachine()
    home.member(0).start()
    await home.runFor(5_000)

    expect(leftMs(home, 0)).toBeLessThan(0)
  })

  test.each([false, true])("one refresh settles it (no `Date`: %s)", async (hidesDate) => {
    const home = await cluster()
    home.world.setRoute({ hidesDate })
    await pause(home, 0, NIGHT_MS)

    await keepUsing(home, 0, 5 * MINUTE_MS)
    restart(home, 0)
    await keepUsing(home, 0, 5 * MINUTE_MS)

    expect(home.sent).toHaveLength(1)
    expect(leftMs(home, 0)).toBeCloseTo(50 * MINUTE_MS, -5)
  })

  test("a token that was requested before the pause has expired when it arrives", async () => {
    const home = await cluster()
    home.world.setRoute({ slowMs: 500, hidesDate: true })
    home.use(0)
    await home.until("the request has left", () => home.sent.length === 1)
    await home.runFor(100)

    await pause(home, 0, NIGHT_MS)
    await home.until("the response is here", () => home.all("1.2"))

    expect(leftMs(home, 0)).toBeLessThan(0)
  })

  test("a token that a peer got during the pause counts from its own date", async () => {
    const home = await cluster({ members: 3 })
    await home.refresh(2)
    home.member(2).pause()
    await home.runFor(3 * HOUR_MS)
    await home.refresh(0)
    await home.runFor(6 * HOUR_MS)
    home.world.setRoute({ refused: 1 })

    home.member(2).wake()
    await home.until("it has caught up", () => home.all("1.3"), MINUTE_MS)

    expect(leftMs(home, 2)).toBeLessThan(0)
  })

  test("the server's `Date` ends a token that a peer got as the pause began", async () => {
    const home = await cluster({ members: 3 })
    await home.refresh(2)
    await home.runFor(MINUTE_MS)
    home.member(2).pause()
    await home.refresh(0)
    await home.runFor(NIGHT_MS)
    home.world.setRoute({ hidesDate: true })

    home.member(2).wake()
    await home.until("it has caught up", () => home.all("1.3"), MINUTE_MS)
    home.world.setRoute({ hidesDate: false })
    await keepUsing(home, 2, 5 * MINUTE_MS)

    expect(home.sent).toHaveLength(3)
    expect(leftMs(home, 2)).toBeCloseTo(55 * MINUTE_MS, -5)
  })

  test.each(["shared", "standby"])("a session gets a new %s token", async (login) => {
    const home = await Scenario.withDevices({ invited: ["full"] })
    const guest = home.device(1)
    if (login === "standby") {
      await home.logInStandby(guest)
      home.device(0).losePower()
    }
    const before = await home.getToken(guest, { mode: "force" })

    guest.pause()
    await home.runFor(NIGHT_MS)
    guest.wake()

    const token = await home.getToken(guest)
    expect(token.accessToken).not.toBe(before.accessToken)
    expect(token.expiresAt).toBeCloseTo(home.wallMs + HOUR_MS, -5)
  })
})

describe("a peer whose clock stood still", () => {
  test("doesn't revive the token of a member that has just started", async () => {
    const home = await cluster({ members: 3 })
    await home.refresh(2)
    await home.runFor(MINUTE_MS)
    home.world.setRoute({ refused: 1 })
    // Its wall clock isn't corrected, so it can't notice the pause itself.
    home.member(2).jumpClock(-NIGHT_MS)
    await pause(home, 2, NIGHT_MS)

    for (let runs = 0; runs < 2; runs += 1) {
      restart(home, 0)
      await home.runFor(MINUTE_MS)
      expect(home.status(0).clockOffsetMs).toBeLessThan(-8 * HOUR_MS)
      expect(leftMs(home, 0)).toBeLessThan(0)
    }
  })

  test("hears from the others that its token has expired", async () => {
    const home = await cluster({ members: 3 })
    await home.refresh(0)
    await home.runFor(MINUTE_MS)
    await home.refresh(2)
    home.world.setRoute({ refused: 1 })
    home.member(2).jumpClock(-NIGHT_MS)
    await pause(home, 2, NIGHT_MS)

    restart(home, 0)
    await home.runFor(MINUTE_MS)

    expect(leftMs(home, 2)).toBeLessThan(0)
  })
})

describe("after a forward jump without a pause", () => {
  test("the server's `Date` gives the token its life back, without a refresh", async () => {
    const home = await cluster()
    await home.refresh(0)

    home.member(0).jumpClock(NIGHT_MS)
    home.at(0).used()
    expect(leftMs(home, 0)).toBeLessThan(0)
    await home.runFor(5 * MINUTE_MS)

    const clocks = home.member(0)
    const token = home.at(0).token() ?? { expiresAtMs: 0, endsAtUptimeMs: 0 }
    expect(remainingLifetimeMs(token, clocks)).toBeCloseTo(55 * MINUTE_MS, -5)
    expect(home.sent).toHaveLength(1)
  })

  test("a read-only member causes one refresh", async () => {
    const home = await cluster()
    home.world.setRoute({ hidesDate: true })
    const reader = await home.join(0, "owner-only")
    await home.runFor(MINUTE_MS)

    reader.jumpClock(NIGHT_MS)
    await keepUsing(home, reader.at, 5 * MINUTE_MS)

    expect(home.sent).toHaveLength(1)
    expect(leftMs(home, reader.at)).toBeGreaterThan(50 * MINUTE_MS)
  })

  test.each([
    ["strict", 0],
    ["multi-use", 1],
  ] as const)("without a quorum, a %s token is sent early %i times", async (type, requests) => {
    const home = await cluster({ members: 3, policy: { type }, fallback: "eager" })
    home.world.setRoute({ hidesDate: true })
    home.world.network.partition(home.members.map(({ id }) => [id]))

    home.member(0).jumpClock(NIGHT_MS)
    await keepUsing(home, 0, 5 * MINUTE_MS)

    expect(home.sent).toHaveLength(requests)
  })

  /** Each scene begins a wait with its last request, and returns how long that wait must be. */
  const WAITS: Record<string, [ScenarioOptions, (home: Home) => Promise<number>]> = {
    "Retry-After": [
      {},
      async (home) => {
        home.world.server.setFaults({ throttled: true, retryAfterSeconds: 200 })
        await attempt(home)
        return 200_000
      },
    ],
    "the resend after a lost response": [
      { policy: { type: "confirm" } },
      async (home) => {
        home.world.setRoute({ replyLost: 1 })
        await attempt(home)
        return REQUEST_LIFE_MS
      },
    ],
    "the last resort, until the token expires": [
      { lifetimeSeconds: 900 },
      async (home) => {
        home.world.setRoute({ requestLost: 1 })
        await attempt(home)
        return 12 * MINUTE_MS
      },
    ],
    "the refresh after an early resend": [
      {},
      async (home) => {
        home.world.server.setFaults({ outage: { status: 500 } })
        await attempt(home)
        home.world.server.setFaults({ outage: null })
        await home.until("it has resent", () => home.all("1.2"), 10 * MINUTE_MS)
        return REQUEST_LIFE_MS - 2_000
      },
    ],
    "the takeover from a silent holder": [
      { members: 3, policy: { type: "reject" }, courierSurvives: false },
      async (home) => {
        home.world.setRoute({ requestLost: 1 })
        await attempt(home, 2)
        home.member(2).crashMachine()
        return 14_000
      },
    ],
  }

  async function attempt(home: Home, at = 0): Promise<void> {
    home.use(at)
    await home.until("the request has left", () => home.sent.length > 0)
    await home.runFor(1_000)
  }

  describe.each([false, true])("no wait ends early (no `Date`: %s)", (hidesDate) => {
    test.each(Object.entries(WAITS))("%s", async (_, [options, begin]) => {
      const home = await cluster(options)
      home.world.setRoute({ hidesDate })
      const waitMs = await begin(home)
      const [before, lastMs = NaN] = [home.sent.length, home.sent.at(-1)]

      while (home.sent.length === before && home.nowMs < lastMs + HOUR_MS) {
        home.member(0).jumpClock(HOUR_MS)
        home.use(0)
        await home.runFor(waitMs / 8)
      }

      expect(home.sent[before]).toBeGreaterThanOrEqual(lastMs + waitMs)
    })
  })
})

test.each([
  ["before the request leaves the grace period running", true],
  ["after the request ends the grace period", false],
])("a step of the clock %s, also for the next process", async (_, isBefore) => {
  const policy = { type: "grace", windowSeconds: 30, answers: "same" } as const
  const home = await cluster({ policy, lastResort: "ask", courierSurvives: false })
  home.world.setRoute({ replyLost: 1 })
  if (isBefore) home.member(0).jumpClock(3_000)
  await keepUsing(home, 0, 10_000)
  home.use(0)
  await home.until("the request has left", () => home.sent.length === 1)
  await home.runFor(500)
  if (!isBefore) home.member(0).jumpClock(3_000)
  home.at(0).used()

  home.world.setRoute({ replyLost: 0 })
  restart(home, 0)
  await home.runFor(1_000)
  await keepUsing(home, 0, 25_000)

  expect(home.sent).toHaveLength(isBefore ? 2 : 1)
  expect(home.heads()).toEqual([isBefore ? "1.2" : "1.1"])
})

describe("a grace period is over after a pause", () => {
  const GRACE = { type: "grace", windowSeconds: 600, answers: "same" } as const

  test.each([
    ["while the refresh worker waits", 1_000, false],
    ["while the member waits", 135_000, false],
    ["and a restart", 135_000, true],
  ])("%s", async (_, afterMs, isRestarted) => {
    const home = await cluster({ policy: GRACE, lastResort: "ask" })
    home.world.setRoute({ replyLost: 1 })
    home.use(0)
    await home.runFor(afterMs)
    const before = home.sent.length

    await pause(home, 0, 20 * MINUTE_MS)
    home.world.setRoute({ replyLost: 0 })
    // The server's `Date` ends the disagreement, and must not reopen the grace period.
    home.at(0).used()
    await home.runFor(1_000)
    if (isRestarted) restart(home, 0)
    await home.runFor(1_000)
    await keepUsing(home, 0, 10 * MINUTE_MS)

    expect(home.sent).toHaveLength(before)
    home.mustHaveLogin()
  })

  test("while the resend waits for a quorum", async () => {
    const home = await cluster({ members: 3, policy: GRACE, lastResort: "ask" })
    home.world.setRoute({ replyLost: 1 })
    home.use(0)
    await home.runFor(135_000)
    const before = home.sent.length
    home.world.network.partition(home.members.map(({ id }) => [id]))
    // The worker gave up at 130 s. The resend is due 150 s later, and waits a second for a quorum.
    await home.runFor(REQUEST_LIFE_MS - 4_500)
    expect(home.sent).toHaveLength(before)

    await pause(home, 0, 20 * MINUTE_MS)
    home.world.network.partition([home.members.map(({ id }) => id)])
    await keepUsing(home, 0, 5 * MINUTE_MS)

    expect(home.sent).toHaveLength(before)
  })
})

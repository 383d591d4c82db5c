// What callers and listeners of a session notice when another process becomes the primary process
// of their profile.

import { expect, test, vi } from "vitest"

import type { ProviderSettings } from "../../../../src/core/oauth/types.ts"
import { statusNow } from "../../../../src/member/remote/ipc-client.ts"
import { SETTLED } from "../../../../packages/cli/test/samples.ts"
import type { LoginTokens } from "../../../../src/core/ports/commands.ts"
import type { CoordinatorEvent, CurrentToken } from "../../../../src/core/ports/coordinator.ts"
import { PrimaryProxy } from "../../../../src/session/process/election/failover.ts"
import {
  memberClock,
  type Scheduler,
  virtualScheduler,
} from "../../../../cluster/simulate/world/clock.ts"
import { FakeMember } from "../../../io/machine/fake-member.ts"

interface Setting {
  readonly scheduler: Scheduler
  readonly failover: PrimaryProxy
  readonly events: CoordinatorEvent[]
  readonly nowMs: number
}

function setting(leave: () => Promise<void> = () => Promise.resolve()): Setting {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler)
  const failover = new PrimaryProxy(clock, leave)
  const events: CoordinatorEvent[] = []
  failover.subscribe((event) => events.push(event))
  return { scheduler, failover, events, nowMs: clock.wallMs() }
}

function member(token: CurrentToken | null = null): FakeMember {
  const made = new FakeMember()
  made.current = token
  return made
}

/** The simulated member's wall clock starts at this time, and its uptime at 0. */
const WALL_START_MS = 1_800_000_000_000

const tokenOf = (generation: number, expiresAtMs: number): CurrentToken => ({
  accessToken: `access-${generation}`,
  tokenType: "Bearer",
  expiresAtMs,
  endsAtUptimeMs: expiresAtMs - WALL_START_MS,
  generation,
  epoch: 1,
  scope: null,
  refreshedHere: true,
})

const LOGIN: LoginTokens = {
  issuedAtMs: 0,
  tokens: {
    accessToken: "access-1",
    tokenType: "Bearer",
    refreshToken: "refresh-1",
    expiresInSeconds: 300,
    scope: null,
    refreshExpiresInSeconds: null,
    subject: null,
  },
}

const SETTINGS: ProviderSettings = {
  issuer: "https://as.example",
  tokenEndpoint: null,
  clientId: "app",
  clientAuthentication: "none",
  scope: null,
  replayPolicy: { type: "strict" },
}

test("while an IPC client has no primary process, it returns the last token, and its status says that the primary process is lost", () => {
  const { scheduler, failover, nowMs } = setting()
  failover.connect(member(tokenOf(1, nowMs + 1_000)))

  failover.disconnect()

  expect(failover.token()?.generation).toBe(1)
  expect(failover.status()).toMatchObject({ stage: "ready", cause: "host_lost", quorum: false })
  scheduler.runFor(1_000)
  expect(failover.status()).toMatchObject({ stage: "connecting", cause: "host_lost" })
})

test("a refresh that callers are still waiting for is requested again from the next primary process", () => {
  const { failover, nowMs } = setting()
  const first = member(tokenOf(1, nowMs))
  failover.connect(first)
  failover.demand({ epoch: 1, generation: 1, force: true })
  failover.disconnect()
  const second = member(tokenOf(1, nowMs))

  failover.connect(second)

  expect(first.heard).toEqual(["demand 1.1 force"])
  expect(second.heard).toEqual(["demand 1.1 force"])
})

test("a refresh that was requested without a primary process is requested from the next one", () => {
  const { failover } = setting()
  failover.demand({ epoch: 1, generation: 1, force: false })
  const first = member(tokenOf(1, 0))

  failover.connect(first)

  expect(first.heard).toEqual(["demand 1.1"])
})

test("if the next primary process has a newer token, it is not asked to refresh, and listeners get its token", () => {
  const { failover, events, nowMs } = setting()
  failover.connect(member(tokenOf(1, nowMs)))
  failover.demand({ epoch: 1, generation: 1, force: false })
  failover.disconnect()
  events.length = 0
  const second = member(tokenOf(2, nowMs + 1_000))

  failover.connect(second)

  expect(second.heard).toEqual([])
  expect(events.map(({ type }) => type)).toEqual(["token", "status"])
})

test("if the next primary process has an older log, its older token is not used", () => {
  const { failover, events, nowMs } = setting()
  const newest = tokenOf(6, nowMs + 60_000)
  failover.connect(member(newest))
  failover.disconnect()
  events.length = 0
  const second = member(tokenOf(5, nowMs + 1_000))
  second.told = { stage: "connecting", cause: "no_quorum", quorum: false }

  failover.connect(second)

  expect(failover.token()).toEqual(newest)
  const served = { stage: "ready", generation: 6, expiresAt: newest.expiresAtMs }
  expect(failover.status()).toMatchObject({ ...served, cause: "no_quorum", quorum: false })
  expect(events).toMatchObject([{ type: "status", status: served }])

  second.tell({ type: "token", token: second.current })
  second.tell({ type: "status", status: second.status() })
  expect(events.at(-1)).toMatchObject({ type: "status", status: served })
  expect(events.filter(({ type }) => type === "token")).toEqual([])

  second.current = tokenOf(7, nowMs + 90_000)
  second.told = {}
  second.tell({ type: "token", token: second.current })
  expect(failover.token()).toEqual(second.current)
  expect(events.at(-1)).toMatchObject({ type: "token", token: { generation: 7 } })
})

test("if the next primary process has not heard of a logout, its token is not used", () => {
  const { failover, events, nowMs } = setting()
  const first = member()
  first.told = { epoch: 2, stage: "relogin", cause: "logged_out" }
  failover.connect(first)
  failover.disconnect()
  events.length = 0

  failover.connect(member(tokenOf(6, nowMs + 60_000)))

  expect(failover.token()).toBeNull()
  expect(events.filter(({ type }) => type === "token")).toEqual([])
})

test("if the next primary process was logged out without a quorum, the session has no token", () => {
  const { failover, events, nowMs } = setting()
  failover.connect(member(tokenOf(6, nowMs + 60_000)))
  failover.disconnect()
  events.length = 0
  const second = member()
  second.told = { epoch: 1, generation: 6, stage: "relogin", cause: "logged_out" }

  failover.connect(second)

  expect(failover.token()).toBeNull()
  expect(events).toMatchObject([{ type: "token", token: null }, { type: "status" }])
})

test("a refresh is not requested from the next primary process if no caller can still be waiting for it", () => {
  const { scheduler, failover, nowMs } = setting()
  failover.connect(member(tokenOf(1, nowMs)))
  failover.demand({ epoch: 1, generation: 1, force: true })
  failover.disconnect()
  scheduler.runFor(60_000)
  const second = member(tokenOf(1, nowMs))

  failover.connect(second)

  expect(second.heard).toEqual([])
})

test("an IPC client ignores the events of its former host", () => {
  const { failover, events, nowMs } = setting()
  const first = member(tokenOf(1, nowMs))
  failover.connect(first)
  failover.disconnect()
  events.length = 0

  first.tell({ type: "token", token: tokenOf(2, nowMs) })

  expect(events).toEqual([])
})

test("if a primary process ends while it receives provider settings, the next primary process gets them", async () => {
  const { failover } = setting()
  const first = member()
  first.failure = new Error("ended")
  failover.connect(first)
  const configured = failover.run("configure", { settings: SETTINGS, clientSecret: null })
  failover.disconnect()
  const second = member()

  failover.connect(second)

  await configured
  expect(second.heard).toEqual(["configure"])
})

test("a login whose repetition fails has still succeeded if the next primary process has its token", async () => {
  for (const [known, outcome] of [
    [tokenOf(1, 0), "fulfilled"],
    [null, "rejected"],
  ] as const) {
    const { failover } = setting()
    const first = member()
    first.failure = new Error("ended")
    failover.connect(first)
    const login = Promise.allSettled([failover.run("login", { login: LOGIN })])
    failover.disconnect()
    const second = member(known)
    second.failure = new Error("ended too")

    failover.connect(second)

    expect((await login)[0]?.status).toBe(outcome)
    expect(second.heard).toEqual(["login"])
  }
})

test("a logout is not repeated if its primary process ends, because it could end another login", async () => {
  for (const [known, outcome] of [
    [null, "fulfilled"],
    [tokenOf(1, 0), "rejected"],
  ] as const) {
    const { failover } = setting()
    const first = member()
    first.failure = new Error("ended")
    failover.connect(first)
    const logout = Promise.allSettled([failover.run("logout", {})])
    failover.disconnect()
    const second = member(known)

    failover.connect(second)

    expect((await logout)[0]?.status).toBe(outcome)
    expect(second.heard).toEqual([])
  }
})

test("an error from a running primary process is passed on to the caller", async () => {
  const { failover } = setting()
  const first = member()
  first.failure = new Error("no")
  failover.connect(first)

  await expect(failover.run("logout", {})).rejects.toThrow("no")
})

test("a request without a primary process fails after 30 s", async () => {
  const { scheduler, failover } = setting()
  const logout = Promise.allSettled([failover.run("logout", {})])

  scheduler.runFor(30_000)

  expect((await logout)[0]).toMatchObject({ status: "rejected", reason: { code: "TIMEOUT" } })
})

test("closing a session ends its requests that are waiting for a primary process, and gives up the primary process's role only once", async () => {
  let left = 0
  const { failover } = setting(async () => void (left += 1))
  const logout = Promise.allSettled([failover.run("logout", {})])

  await failover.close()
  await failover.close()

  expect((await logout)[0]).toMatchObject({ status: "rejected", reason: { code: "CLOSED" } })
  expect(left).toBe(1)
})

test("a stage keeps its start time if it continues with the next primary process", () => {
  const { scheduler, failover, nowMs } = setting()
  const sinceOf = (told: FakeMember["told"]): number => {
    const primary = member(tokenOf(1, nowMs))
    primary.told = told
    failover.disconnect()
    failover.connect(primary)
    return failover.status().since
  }
  const connecting = { stage: "connecting", cause: "http_503" } as const

  expect(sinceOf({ ...connecting, since: nowMs })).toBe(nowMs)
  scheduler.runFor(1_000)
  failover.disconnect()
  expect(failover.status()).toMatchObject({ stage: "connecting", since: nowMs })
  expect(sinceOf({ ...connecting, since: nowMs + 1_000 })).toBe(nowMs)
  expect(sinceOf({ stage: "ready", since: nowMs + 1_000 })).toBe(nowMs + 1_000)
})

test("before the first primary process, the status has begun when the session was opened", () => {
  const { failover, nowMs } = setting()

  expect(failover.status()).toMatchObject({ cause: "host_lost", since: nowMs })
})

test.each([
  ["ready", null, "ready", null],
  ["ready", "in_doubt", "connecting", "in_doubt"],
  ["refreshing", null, "refreshing", null],
  ["retrying", "http_503", "retrying", "http_503"],
  ["relogin", "invalid_grant", "relogin", "invalid_grant"],
] as const)(
  "if the token has expired since, a status of %s (%s) becomes %s (%s)",
  (stage, cause, nextStage, nextCause) => {
    const scheduler = virtualScheduler()
    const clock = memberClock(scheduler)
    const token = tokenOf(1, clock.wallMs() + 1_000)
    const status = { ...member(token).status(), stage, cause }

    scheduler.runFor(999)
    clock.jumpWall(-4 * 3_600_000)
    const expiresAt = clock.wallMs() + 1
    expect(statusNow({ status, token }, clock, null)).toEqual({ ...status, expiresAt })
    scheduler.runFor(1)
    clock.jumpWall(-8 * 3_600_000)
    const after = statusNow({ status, token }, clock, null)
    expect(after).toMatchObject({ stage: nextStage, cause: nextCause })
  },
)

test("the IPC client of a witness, which has no token, reports the status of its primary process", () => {
  const clock = memberClock(virtualScheduler())
  const [self] = SETTLED.members
  const members = [{ ...self!, capability: "witness" } as const]
  const status = { ...SETTLED, members, cause: "no_quorum" }

  expect(statusNow({ status, token: null }, clock, null)).toEqual(status)
})

test.each([{ loggedOutEpoch: 1 }, { cause: "removed" }])(
  "a saved token ends with %j, even if the primary process is behind it",
  (end) => {
    const { failover, nowMs } = setting()
    const behind = member()
    const status = vi
      .spyOn(behind, "status")
      .mockReturnValue({ ...SETTLED, epoch: 1, generation: 4 })
    failover.useSavedToken(tokenOf(5, nowMs + 60_000))
    failover.connect(behind)
    expect(failover.token()?.generation).toBe(5)

    status.mockReturnValue({ ...behind.status(), ...end })

    expect(failover.token()).toBeNull()
  },
)

test("the next primary process learns which tokens were used before it", () => {
  const [{ failover }, next] = [setting(), member()]
  const used = vi.spyOn(next, "used")
  for (const target of [undefined, { scope: "mail" }, undefined]) failover.used(target)

  failover.connect(next)

  expect(used.mock.calls).toEqual([[undefined], [{ scope: "mail" }]])
})

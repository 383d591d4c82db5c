import { expect, test } from "vitest"
import { remainingLifetimeMs } from "../../src/core/base/expiry.ts"
import { obtainIdToken } from "../../src/session/features/tokens/id-token.ts"
import { validIdToken } from "../../src/session/contracts/token-match.ts"
import { rebaseTokenExpiry } from "../../src/session/profile/state/cached-token.ts"
import { ClusterSession } from "../../src/session/assembly/session.ts"
import { memberClock, virtualScheduler } from "../../cluster/simulate/world/clock.ts"
import { FakeMember } from "../io/machine/fake-member.ts"

const HOUR = 3_600_000

/**
 * A session on a machine that was started a minute ago, with a token that is valid for 10 more
 * minutes.
 */
function machine() {
  const scheduler = virtualScheduler()
  scheduler.runFor(60_000)
  const clock = memberClock(scheduler)
  const coordinator = new FakeMember()
  const token = {
    accessToken: "access",
    tokenType: "Bearer",
    expiresAtMs: clock.wallMs() + 600_000,
    endsAtUptimeMs: 660_000,
    generation: 1,
    epoch: 1,
    scope: null,
    refreshedHere: true,
  }
  coordinator.current = token
  const session = new ClusterSession({ coordinator, clock, provider: null, release: () => {} })
  return { scheduler, clock, coordinator, session, token }
}

test("a session returns its token until that expires, although the wall clock was set back", async () => {
  const { scheduler, clock, coordinator, session } = machine()

  clock.jumpWall(-4 * HOUR)
  expect(session.peekToken().accessToken).toBe("access")
  scheduler.runFor(599_000)
  const token = await session.getToken({ minTtlMs: 1_000 })
  expect(token).toMatchObject({ accessToken: "access", expiresAt: clock.wallMs() + 1_000 })
  expect(coordinator.heard).toEqual(["used", "used"])

  scheduler.runFor(1_000)
  expect(() => session.peekToken()).toThrow(/refresh/)
  expect(coordinator.heard.at(-1)).toBe("demand 1.1")
})

test("a session counts a pause, even if its member is in a process that hasn't noticed it", async () => {
  const { scheduler, clock, coordinator, session, token } = machine()
  const pause = (ms: number): void => (clock.pause(), scheduler.runFor(ms), clock.wake())
  const withIdToken = { idToken: { ...token, text: "id" } }

  pause(400_000)
  expect(session.peekToken().expiresAt).toBe(clock.wallMs() + 200_000)
  expect(validIdToken(withIdToken, clock)?.expiresAt).toBe(clock.wallMs() + 200_000)
  pause(200_000)

  expect(validIdToken(withIdToken, clock)).toBeNull()
  expect(() => session.peekToken()).toThrow(/refresh/)
  expect(coordinator.heard.at(-1)).toBe("demand 1.1")
  await expect(session.getToken({ mode: "cached-only" })).rejects.toThrow(/token/)
})

test("a valid ID token needs no refresh after the wall clock was set back", async () => {
  const { clock, coordinator, session, token } = machine()
  const { endsAtUptimeMs, expiresAtMs } = token
  coordinator.current = { ...token, idToken: { text: "id", endsAtUptimeMs, expiresAtMs } }

  clock.jumpWall(-4 * HOUR)
  const idToken = obtainIdToken(
    { clock, coordinator, getToken: (one) => session.getToken(one) },
    {},
  )

  expect(coordinator.heard).toEqual([])
  expect(await idToken).toEqual({ idToken: "id", expiresAt: clock.wallMs() + 600_000 })
})

test("the member hears at most every 5 s that its token is used, but at once when a new token is used", async () => {
  const { scheduler, clock, coordinator, session, token } = machine()

  for (let call = 0; call < 100; call += 1) await session.getToken()
  session.peekToken()
  expect(coordinator.heard).toEqual(["used"])
  scheduler.runFor(5_000)
  await session.getToken()
  expect(coordinator.heard).toEqual(["used", "used"])

  coordinator.current = { ...token, endsAtUptimeMs: clock.uptimeMs() + 60_000 }
  await session.getToken({ mode: "cached-only" })
  expect(coordinator.heard).toEqual(["used", "used"])
  await session.getToken()
  expect(coordinator.heard).toEqual(["used", "used", "used"])
})

test("a session does not return a token that expired while the machine was asleep", () => {
  const { scheduler, clock, session } = machine()

  clock.sleep()
  scheduler.runFor(HOUR)
  clock.wake()

  expect(() => session.peekToken()).toThrow(/refresh/)
})

test("a cached token is used only while it is valid by both the wall clock and the uptime", () => {
  const { scheduler, clock, token } = machine()
  scheduler.runFor(300_000)
  expect(remainingLifetimeMs(token, clock)).toBe(300_000)

  const rebooted = memberClock(scheduler, { bootedAtMs: scheduler.nowMs })
  scheduler.runFor(400_000)
  expect(rebooted.uptimeMs()).toBeLessThan(token.endsAtUptimeMs)
  expect(remainingLifetimeMs(token, rebooted)).toBe(-100_000)

  clock.jumpWall(-4 * HOUR)
  expect(remainingLifetimeMs(token, clock)).toBe(-100_000)
})

test("a saved ID token, and the token of another API, don't become valid again after a reboot", () => {
  const { scheduler, token } = machine()
  const other = { ...token, target: { scope: "notes" }, since: 1, lifetimeMs: 600_000 }
  const saved = { ...token, idToken: { ...token, text: "id" }, others: [other] }
  scheduler.runFor(HOUR)
  const rebooted = memberClock(scheduler, { bootedAtMs: scheduler.nowMs })

  const expired = { endsAtUptimeMs: 600_000 - HOUR }
  expect(rebaseTokenExpiry(saved, rebooted)).toMatchObject({ idToken: expired, others: [expired] })
})

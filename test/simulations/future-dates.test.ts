// A member whose clock is fast dates a token in the future. The others count its lifetime from when
// they first saw it.

import { expect, test } from "vitest"

import { loginAnswer } from "../../cluster/simulate/story/login.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS

/**
 * Member 0 logs in while it only guesses the time, seven hours ahead. So it tells no peer its time.
 */
async function loginDatedAhead(options: ScenarioOptions = {}): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ real: false, ...options })
  cluster.member(0).crashMachine()
  cluster.member(0).jumpClock(7 * HOUR_MS)
  cluster.member(0).start()
  await cluster.runFor(MINUTE_MS)
  const tokens = loginAnswer(cluster.world.server.mint(cluster.nowMs), 600)
  await cluster.finish(cluster.at(0).login({ tokens, issuedAtMs: cluster.member(0).wallMs() }))
  await cluster.until("all have the login", () => cluster.all("2.1"))
  return cluster
}

function leftMs(cluster: Scenario, at: number): number {
  return (cluster.at(at).token()?.expiresAtMs ?? Infinity) - cluster.member(at).wallMs()
}

test("a token that a member with a wrong clock has dated in the future expires in time on the others", async () => {
  const cluster = await loginDatedAhead()
  cluster.member(0).crashMachine()

  await cluster.runFor(11 * MINUTE_MS)
  cluster.member(2).crash()
  cluster.member(2).start()
  await cluster.runFor(MINUTE_MS)

  expect(leftMs(cluster, 1)).toBeLessThan(0)
  expect(leftMs(cluster, 2)).toBeLessThan(0)
  cluster.demand(2)
  await cluster.until("it is refreshed", () => cluster.all("2.2"))
  expect(leftMs(cluster, 2)).toBeGreaterThan(9 * MINUTE_MS)
})

test("a token that is dated in the future does not become valid again when a machine boots alone", async () => {
  const cluster = await loginDatedAhead()
  await cluster.runFor(5_000)
  for (const member of cluster.members) member.crashMachine()
  await cluster.runFor(4 * HOUR_MS)

  cluster.member(2).jumpClock(-6 * HOUR_MS)
  cluster.member(2).start()
  await cluster.runFor(5_000)
  cluster.member(2).crash()
  cluster.member(2).rightClock()
  cluster.member(2).start()
  await cluster.runFor(5_000)

  expect(leftMs(cluster, 2)).toBeLessThan(0)
})

test("a token that is dated in the future is refreshed before it expires", async () => {
  const cluster = await loginDatedAhead()
  cluster.member(0).crashMachine()

  cluster.at(1).used()
  await cluster.runFor(9 * MINUTE_MS)

  expect(cluster.heads()).toEqual(["2.2", "2.2"])
})

test("the local fallback doesn't wait for a date in the future", async () => {
  const cluster = await loginDatedAhead({ policy: { type: "multi-use" } })
  cluster.member(0).crashMachine()
  cluster.member(2).crashMachine()

  cluster.at(1).used()
  await cluster.runFor(10 * MINUTE_MS)

  expect(cluster.heads()).toEqual(["2.2"])
})

test.each([
  ["resend", { stage: "ready", cause: null }],
  ["ask", { stage: "relogin", cause: "stuck" }],
] as const)(
  "the last resort `%s` doesn't wait for a date in the future",
  async (lastResort, status) => {
    const cluster = await loginDatedAhead({ lastResort })
    cluster.member(0).crashMachine()
    cluster.world.setRoute({ requestLost: 1 })
    cluster.demand(1, true)
    await cluster.runFor(MINUTE_MS)

    cluster.world.setRoute({ requestLost: 0 })
    await cluster.runFor((lastResort === "ask" ? 20 : 10) * MINUTE_MS)

    expect(cluster.status(1)).toMatchObject(status)
  },
)

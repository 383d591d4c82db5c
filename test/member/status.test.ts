// What the users of a cluster see while something goes wrong, and how quickly that ends.

import { expect, test } from "vitest"

import { describeStage } from "../../src/core/status/describe.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

/** How long members may still show a problem after the next token is there, in simulated ms. */
const CLEARED_MS = 1_000
const TEN_MINUTES_MS = 600_000

/**
 * Returns the time from the moment when the first member has the next token until no member shows a
 * problem.
 */
async function clearing(cluster: Scenario, currentPair: string): Promise<number> {
  await cluster.until(
    "somebody has the next token",
    () => cluster.heads().includes(currentPair),
    90_000,
  )
  return cluster.until("all are ready", () => cluster.stages().every((one) => one === "ready"))
}

test("every member leaves the stage connecting within a second of the next token", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60 })
  cluster.world.setRoute({ refused: 1 })
  await cluster.expire()
  for (const at of [0, 1, 2]) cluster.demand(at)

  await cluster.until(
    "all show it",
    () => cluster.stages().every((one) => one === "connecting ECONNREFUSED"),
    60_000,
  )
  const attempts = [0, 1, 2].map((at) => cluster.status(at).nextAttemptAt)
  cluster.world.setRoute({ refused: 0 })

  expect(attempts.every((at) => at !== null)).toBe(true)
  expect(await clearing(cluster, "1.2")).toBeLessThanOrEqual(CLEARED_MS)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

test("if only an absent device has the newest token, the login is reported as stuck after ten minutes, with that device's name", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60 })
  cluster.demand(1)
  await cluster.until("the server has answered", () => cluster.world.server.counts.refreshes === 1)
  cluster.member(1).crash()
  await cluster.expire()
  for (const at of [0, 2]) cluster.demand(at)
  await cluster.runFor(20_000)
  expect(cluster.stages()).toEqual(["connecting holder_away", "connecting holder_away"])
  expect(describeStage(cluster.status(0))).toMatchObject({
    title: "Connecting...",
    action: "Open m1.",
  })

  await cluster.runFor(TEN_MINUTES_MS)

  expect(cluster.stages()).toEqual(["relogin stuck", "relogin stuck"])
  expect(describeStage(cluster.status(0)).title).toBe(
    "Log in again to restore the service, or open m1",
  )
  expect(cluster.status(0).nextAttemptAt).toBeNull()

  cluster.member(1).start()

  // The access token that m1 got from the server has expired in the meantime. Opening the device
  // restores the login, and the next use brings a token.
  await cluster.until("the pair is handed in", () => cluster.heads().includes("1.2"))
  const clearedMs = await cluster.until("nobody is asked to log in", () => {
    const stages = cluster.stages()
    return cluster.all("1.2") && stages.every((one) => one === "ready")
  })
  expect(clearedMs).toBeLessThanOrEqual(CLEARED_MS)
  cluster.demand(0)
  expect(await clearing(cluster, "1.3")).toBeLessThanOrEqual(CLEARED_MS)
  expect(cluster.world.server.counts).toMatchObject({ posts: 2, sentTwice: 0 })
})

test("every member reports when a busy server will be asked again", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60 })
  cluster.world.server.setFaults({ throttled: true })
  await cluster.expire()
  cluster.demand(2)
  await cluster.until("they were told", () =>
    cluster.stages().every((one) => one.startsWith("connecting")),
  )

  const waits = [0, 1, 2].map((at) => {
    const { cause, nextAttemptAt: nextAttemptAtMs, since: sinceMs } = cluster.status(at)
    return { cause, waits: (nextAttemptAtMs ?? 0) - sinceMs > 15_000 }
  })

  expect(waits).toEqual([0, 1, 2].map(() => ({ cause: "slow_down", waits: true })))
})

test("two idle devices report that they have a quorum", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  await cluster.runFor(300_000)

  expect(cluster.stages()).toEqual(["ready", "ready"])
  expect(cluster.running.map((one) => one.status().quorum)).toEqual([true, true])
})

test("a member without a quorum reports when it will look for one again", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60 })
  for (const at of [1, 2]) cluster.member(at).crash()
  await cluster.expire()
  cluster.demand(0)
  await cluster.runFor(10_000)

  const { nextAttemptAt: nextAttemptAtMs } = cluster.status(0)

  expect(cluster.stages()).toEqual(["connecting no_quorum"])
  expect(nextAttemptAtMs).toBeGreaterThan(1_800_000_000_000 + cluster.nowMs - 1_000)
})

test("after a recovery with a new login, the status asks for that login and not for the lost device", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1, lifetimeSeconds: 600 })
  cluster.member(0).crashMachine()
  await cluster.runFor(5_000)

  await cluster.finish(cluster.at(1).run("recover", { preview: false, newLogin: true }))
  await cluster.runFor(5_000)
  expect(cluster.status(1)).toMatchObject({ stage: "ready", cause: "login_awaited" })
  expect(cluster.status(1).stopsAt).toBe(cluster.status(1).expiresAt)

  await cluster.runFor(600_000)
  expect(cluster.status(1)).toMatchObject({ stage: "relogin", cause: "login_awaited" })
  await cluster.login(1)
  await cluster.until("it has the new login", () => cluster.status(1).stage === "ready")
})

test("a token's end is shown by the clock as it is set now", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60 })
  const leftMs = (): number => (cluster.status(0).expiresAt ?? 0) - cluster.member(0).wallMs()
  const before = leftMs()

  cluster.member(0).jumpClock(-86_400_000)

  expect(leftMs()).toBe(before)
})

test("a member that starts without a quorum lists every member, and who is unreachable", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.runFor(1_000)
  await cluster.admit(0)
  await cluster.admit(0)
  await cluster.runFor(60_000)
  for (const member of cluster.members) member.crashMachine()

  cluster.member(0).start()
  await cluster.runFor(60_000)

  expect(cluster.status(0)).toMatchObject({
    cause: "no_quorum",
    members: [
      { name: "m0", role: "voter", connected: true },
      { name: "m1", role: "voter", connected: false },
      { name: "m2", role: "voter", connected: false },
    ],
  })
})

test("a lock holder that lost power is shown as away, and the server is never blamed", async () => {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 60 })
  const [holder = 0, other = 0] = [0, 1, 2].filter((at) => cluster.status(at).role !== "leader")
  cluster.world.network.setFaults({ silent: true })
  cluster.world.setRoute({ slowMs: 5_000 })
  await cluster.expire()
  const causes = new Set<string | null>()
  cluster.at(other).subscribe((event) => event.type === "status" && causes.add(event.status.cause))
  cluster.demand(holder)
  await cluster.runFor(1_000)

  cluster.member(holder).crashMachine()
  await cluster.runFor(60_000)

  expect([...causes]).toEqual([null, "holder_away"])
  expect(cluster.status(other).members[holder]).toMatchObject({ connected: false })
})

test("an election that doesn't end is reported", async () => {
  const cluster = await Scenario.loggedIn()
  const causes: (string | null)[] = []
  cluster.at(0).subscribe((event) => event.type === "status" && causes.push(event.status.cause))
  cluster.world.network.setFaults({ loss: 1 })

  cluster.demand(0, true)
  await cluster.runFor(6_000)

  expect(causes.at(-1)).toBe("no_quorum")
})

test.each(["leader", "follower"])(
  "an idle %s that loses its last peer has no quorum, also if the third voter was off before it started",
  async (role) => {
    const cluster = await Scenario.loggedIn()
    for (const member of cluster.members) member.crash()
    for (const at of [0, 1]) cluster.member(at).start()
    await cluster.runFor(10_000)
    const last = cluster.status(0).role === role ? 0 : 1
    expect(cluster.status(last)).toMatchObject({ quorum: true, role })
    const announced: boolean[] = []
    cluster.at(last).subscribe((event) => {
      if (event.type === "status") announced.push(event.status.quorum)
    })

    cluster.member(1 - last).crash()
    await cluster.runFor(5_000)

    expect(cluster.status(last)).toMatchObject({ quorum: false, cause: "no_quorum" })
    expect(announced.at(-1)).toBe(false)
    // Without a quorum a logout takes effect here at once, and doesn't wait for the log.
    await cluster.finish(cluster.at(last).run("logout", {}))
    expect(cluster.at(last).token()).toBeNull()
  },
)

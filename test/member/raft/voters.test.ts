// Invariant: a clean restart or an announced sleep changes the voters only while it lasts. When the
// member is back, any two of three members have a quorum again, including one that was absent.

import { expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000

const voters = (cluster: Scenario, seenBy: number): readonly string[] =>
  cluster
    .status(seenBy)
    .members.filter(({ role }) => role === "voter")
    .map(({ name }) => name)

async function close(cluster: Scenario, at: number): Promise<void> {
  await cluster.finish(cluster.at(at).close())
  cluster.member(at).crash()
}

async function refresh(cluster: Scenario, at: number): Promise<void> {
  const before = cluster.at(at).token()?.generation ?? 0
  cluster.demand(at, true)
  await cluster.until(`m${at} refreshes`, () => (cluster.at(at).token()?.generation ?? 0) > before)
}

/** Three voters, of which `absent` has lost power. */
async function withOneAbsent(absent: number): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ lifetimeSeconds: 7_200, real: false })
  await cluster.runFor(MINUTE_MS)
  cluster.member(absent).crashMachine()
  await cluster.runFor(MINUTE_MS)
  return cluster
}

type Interruption = (cluster: Scenario, second: number, staying: number) => Promise<void>

const INTERRUPTIONS: Readonly<Record<string, Interruption>> = {
  async restarts(cluster, second, staying) {
    await close(cluster, second)
    await refresh(cluster, staying)
    cluster.member(second).start()
  },
  async sleeps(cluster, second, staying) {
    await cluster.finish(cluster.at(second).suspend())
    cluster.member(second).sleep()
    await refresh(cluster, staying)
    await cluster.runFor(MINUTE_MS)
    cluster.member(second).wake()
    cluster.at(second).resume()
  },
  async "runs a command before its service starts"(cluster, second) {
    cluster.member(second).crashMachine()
    await cluster.runFor(MINUTE_MS)
    cluster.member(second).start(true)
    await cluster.runFor(2_000)
    await close(cluster, second)
    cluster.member(second).start()
  },
  async "is off while the sole voter restarts"(cluster, second, staying) {
    await close(cluster, second)
    await close(cluster, staying)
    cluster.member(staying).start()
    await cluster.runFor(MINUTE_MS)
    cluster.member(second).start()
  },
}

const CASES = Object.entries(INTERRUPTIONS).flatMap(([name, interrupt]) =>
  [0, 1, 2].map((absent) => ({ absent, interrupt, name })),
)

test.each(CASES)(
  "two of three have a quorum again after m$absent was absent and a second member $name",
  async ({ absent, interrupt }) => {
    const cluster = await withOneAbsent(absent)
    const [second, staying] = [(absent + 1) % 3, (absent + 2) % 3]

    await interrupt(cluster, second, staying)
    await cluster.runFor(MINUTE_MS)

    expect(voters(cluster, second)).toEqual(["m0", "m1", "m2"])
    cluster.member(staying).crashMachine()
    cluster.member(absent).start()
    await cluster.runFor(MINUTE_MS)
    await refresh(cluster, absent)
    expect(cluster.world.server.counts.sentTwice).toBe(0)
  },
)

test("a member that last saw itself as a learner helps to elect a leader", async () => {
  const cluster = await withOneAbsent(1)
  await close(cluster, 2)
  expect(voters(cluster, 0)).toEqual(["m0"])
  cluster.member(1).start()
  await cluster.runFor(MINUTE_MS)

  cluster.member(0).crashMachine()
  cluster.member(2).start()
  await cluster.runFor(MINUTE_MS)

  await refresh(cluster, 2)
  expect(cluster.world.server.counts.sentTwice).toBe(0)
})

test("a member that has been absent for more than 72 hours regains no vote, even from a new leader", async () => {
  const cluster = await withOneAbsent(2)
  await close(cluster, 1)
  await cluster.runFor(73 * HOUR_MS)
  await close(cluster, 0)

  cluster.member(0).start()
  cluster.member(1).start()
  await cluster.runFor(MINUTE_MS)

  expect(voters(cluster, 1)).toEqual(["m0"])
})

test("a member that never voted gets no vote while it is absent", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 2, real: false })
  cluster.member(2).crashMachine()

  await cluster.runFor(MINUTE_MS)

  expect(voters(cluster, 1)).toEqual(["m0"])
})

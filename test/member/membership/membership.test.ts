// Members that leave, are removed, are away or come back: who votes, who is notified, and that no
// removed member returns by itself.

import { describe, expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const HOUR_MS = 3_600_000
/** A program that has run this long isn't just a command. The others leave their vote to it. */
const STAYING_MS = 10_000

/** Returns the roles of all members as this member sees them, such as `m0 voter`. */
const roles = (cluster: Scenario, seenBy: number): string =>
  cluster
    .status(seenBy)
    .members.map(({ name, role }) => `${name} ${role}`)
    .join(", ")

const isOut = (cluster: Scenario, at: number): boolean => cluster.status(at).cause === "removed"

/**
 * Lets time pass while a caller uses the login now and then, because some changes only happen when
 * there is something to do.
 */
async function pass(cluster: Scenario, ms: number, at = 0): Promise<void> {
  for (const endMs = cluster.nowMs + ms; cluster.nowMs < endMs;) {
    cluster.demand(at, true)
    await cluster.runFor(Math.min(HOUR_MS, endMs - cluster.nowMs))
  }
}

describe("a removed member", () => {
  test("a removed member is told so, has no token, stays silent, and remembers it after a restart", async () => {
    const cluster = await Scenario.loggedIn()
    await cluster.finish(cluster.at(0).remove(cluster.member(2).id, false))

    await cluster.until("it knows", () => isOut(cluster, 2))
    expect(cluster.at(2).token()).toBeNull()
    expect(cluster.status(2)).toMatchObject({ stage: "relogin" })
    await expect(cluster.login(2)).rejects.toMatchObject({ code: "NOT_A_MEMBER", kind: "refused" })

    cluster.member(2).crash()
    cluster.member(2).start()
    expect(isOut(cluster, 2)).toBe(true)
    cluster.demand(0, true)
    await cluster.until("the others go on", () => cluster.at(0).token()?.generation === 2)
    expect(roles(cluster, 0)).not.toContain("m2")
  })

  test("a member that was removed while away is told so when it returns, and cannot readmit itself", async () => {
    const cluster = await Scenario.loggedIn()
    cluster.member(2).crash()
    await cluster.runFor(5_000)
    await cluster.finish(cluster.at(0).remove(cluster.member(2).id, false))
    await cluster.runFor(5_000)
    const { term } = cluster.raft(0)

    cluster.member(2).start()
    await cluster.until("it knows", () => isOut(cluster, 2))

    await cluster.runFor(30_000)
    expect(roles(cluster, 0)).not.toContain("m2")
    expect(cluster.raft(0).term).toBe(term)
  })

  test("a removed leader leads until the others can do without it", async () => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    await cluster.finish(cluster.at(1).remove(cluster.member(0).id, false))

    await cluster.until("it knows", () => isOut(cluster, 0))
    expect(roles(cluster, 1)).toBe("m1 voter")
    cluster.demand(1, true)
    await cluster.until("the other one refreshes", () => cluster.at(1).token()?.generation === 2)
  })
})

describe("a member that leaves", () => {
  test("a member that leaves is done once the others no longer need it", async () => {
    const cluster = await Scenario.loggedIn()
    const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
    const other = leader === 0 ? 1 : 0

    await cluster.finish(cluster.at(leader).leave())

    expect(isOut(cluster, leader)).toBe(true)
    expect(cluster.state(other).keys.at(-1)?.wraps).toHaveLength(2)
    await cluster.until("another leads", () => cluster.status(other).quorum)
    cluster.demand(other, true)
    await cluster.until("the others refresh", () => cluster.at(other).token()?.generation === 2)
  })

  test("the last voter cannot leave until another member can take its vote", async () => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    cluster.member(1).crash()
    await cluster.runFor(5_000)
    await expect(cluster.finish(cluster.at(0).leave())).rejects.toMatchObject({
      code: "LAST_VOTER",
    })

    cluster.member(1).start()
    await cluster.runFor(5_000)
    await cluster.finish(cluster.at(0).leave())
    await expect(cluster.finish(cluster.at(1).leave())).rejects.toThrow(/only device/)
  })

  test("a member that may be sending the refresh token cannot leave", async () => {
    const cluster = await Scenario.loggedIn()
    // `leave` waits a few seconds for the response.
    cluster.world.setRoute({ slowMs: 25_000 })
    cluster.demand(1, true)
    await cluster.until("a lock is open", () => cluster.status(0).holder !== null)
    const holder = cluster.members.findIndex(({ id }) => id === cluster.status(0).holder)

    await expect(cluster.finish(cluster.at(holder).leave())).rejects.toMatchObject({
      code: "HOLDS_TURN",
    })
  })
})

describe("the voters of a cluster", () => {
  test("a cluster has three voters once three devices have stayed for a while", async () => {
    const cluster = await Scenario.loggedIn({ members: 1 })
    await cluster.admit(0)
    await cluster.admit(0)
    expect(roles(cluster, 0)).toBe("m0 voter, m1 learner, m2 learner")

    await pass(cluster, 2 * HOUR_MS)

    expect(roles(cluster, 1)).toBe("m0 voter, m1 voter, m2 voter")
  })

  test("a device that is away for days loses its vote, stays a member, and votes again when it is back", async () => {
    const cluster = await Scenario.loggedIn({ lifetimeSeconds: 7_200 })
    cluster.member(2).crash()

    await pass(cluster, 70 * HOUR_MS)
    expect(roles(cluster, 0)).toBe("m0 voter, m1 voter, m2 voter")
    await pass(cluster, 6 * HOUR_MS)
    expect(roles(cluster, 0)).toMatch(/^m0 (voter, m1 learner|learner, m1 voter), m2 learner$/)

    cluster.member(2).start()
    await pass(cluster, 3 * HOUR_MS)
    expect(roles(cluster, 0)).toBe("m0 voter, m1 voter, m2 voter")
  })

  test("of two devices the one that stays awake has the vote", async () => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    await cluster.runFor(STAYING_MS)

    await cluster.finish(cluster.at(0).suspend())
    cluster.member(0).sleep()

    expect(roles(cluster, 1)).toBe("m0 learner, m1 voter")
    cluster.demand(1, true)
    await cluster.until("it refreshes alone", () => cluster.at(1).token()?.generation === 2)
    await cluster.finish(cluster.at(1).suspend())
    expect(roles(cluster, 1)).toBe("m0 learner, m1 voter")
  })

  // Found when the leader was the member that is away. No member had noticed that, and the leader
  // was notified that another member leaves.
  test.each([0, 1, 2])(
    "three voters become one when m%i is away and another one closes",
    async (away) => {
      const cluster = await Scenario.loggedIn()
      const [sleeps = 0, stays = 0] = [0, 1, 2].filter((at) => at !== away)
      cluster.member(away).crash()
      await cluster.runFor(STAYING_MS)

      await cluster.finish(cluster.at(sleeps).close())

      const expected = [0, 1, 2].map((at) => `m${at} ${at === stays ? "voter" : "learner"}`)
      expect(roles(cluster, stays)).toBe(expected.join(", "))
      cluster.demand(stays, true)
      await cluster.until("it refreshes alone", () => cluster.at(stays).token()?.generation === 2)
    },
  )

  test("three voters stay three when one is away and the connection to another breaks for a moment", async () => {
    const cluster = await Scenario.loggedIn()
    await cluster.runFor(STAYING_MS)
    cluster.world.network.setFaults({ delayMs: [300, 300], noticeMs: [1, 1] })
    const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
    const [away = 0, other = 0] = [0, 1, 2].filter((at) => at !== leader)
    cluster.member(away).crash()
    await cluster.runFor(5_000)

    cluster.world.network.partition([])
    await cluster.runFor(10)
    cluster.world.network.heal()
    await cluster.runFor(5_000)

    expect(roles(cluster, other)).toBe("m0 voter, m1 voter, m2 voter")
    cluster.member(leader).crash()
    cluster.member(away).start()
    cluster.demand(other, true)
    await cluster.until("the two refresh", () => cluster.at(other).token()?.generation === 2)
  })
})

// Found by the simulator, seed 214. The device closed the connection to a leader that it didn't
// know, and never caught up.
test("a device that was away learns about a new leader from the members that it knows", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.member(1).crash()
  const newcomer = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  await cluster.runFor(STAYING_MS)
  await cluster.finish(cluster.at(0).suspend())
  expect(roles(cluster, newcomer)).toBe("m0 learner, m1 learner, m2 voter")
  cluster.at(0).resume()
  cluster.demand(newcomer, true)
  await cluster.until("there is a newer token", () => cluster.all("1.2"))

  cluster.member(1).start()

  await cluster.until("it has that one", () => cluster.running.length === 3 && cluster.all("1.2"))
})

test("a witness votes and stores the log, opens no token, and lets one of two devices refresh", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const phone = await cluster.admit(0)
  const witness = await cluster.admit(0, "witness")
  await pass(cluster, 2 * HOUR_MS)
  expect(roles(cluster, phone)).toBe("m0 voter, m1 voter, m2 voter")
  expect(cluster.at(witness).token()).toBeNull()

  cluster.member(0).crash()
  const generation = cluster.at(phone).token()?.generation ?? 0
  await cluster.runFor(5_000)
  cluster.demand(phone, true)

  await cluster.until(
    "the phone refreshes",
    () => cluster.at(phone).token()?.generation === generation + 1,
  )
  expect(cluster.at(witness).token()).toBeNull()
})

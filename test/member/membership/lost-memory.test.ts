// @module-tag long

// Members that come back with an older disk, or to a changed cluster. The login must survive, and
// one member must be able to refresh it.

import { expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

/** Returns which of three members leads, and the other two. */
function roles(cluster: Scenario): readonly [leader: number, one: number, other: number] {
  const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
  return [leader, (leader + 1) % 3, (leader + 2) % 3]
}

// A leader sends no acknowledgements, so no other member remembered what it had.
test.each(["full", "witness"])(
  "a former leader that restarts from a backup is recognised by a %s member",
  async (capability) => {
    const cluster = await Scenario.loggedIn()
    await cluster.runFor(5_000)
    const [a, c, b] = roles(cluster)
    if (capability === "witness") {
      await cluster.finish(cluster.at(c).renounce())
      await cluster.runFor(5_000)
    }
    const currentPair = cluster.at(a).token()?.generation ?? 0
    const image = cluster.member(a).disk.image()
    cluster.member(b).crash()
    await cluster.runFor(1_000)
    cluster.demand(a, true)
    await cluster.until(
      "it has refreshed",
      () => cluster.at(a).token()?.generation === currentPair + 1,
    )
    await cluster.runFor(5_000)
    cluster.member(a).restore(image)
    cluster.member(a).start()
    // Long enough to reach the member that knows better, and too short for an election.
    await cluster.runFor(300)
    cluster.member(b).start()
    await cluster.runFor(90_000)

    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
    expect(cluster.at(b).token()?.generation).toBe(currentPair + 1)
  },
)

test.each(["sleeps", "leaves"])(
  "a laptop that was closed while the other one %s follows the witness that has the vote now",
  async (how) => {
    const cluster = await Scenario.loggedIn({ members: 1 })
    await cluster.admit(0, "witness")
    const laptop = await cluster.admit(0, "full")
    await cluster.until("it has the token", () => cluster.at(laptop).token()?.generation === 1)
    await cluster.runFor(300_000)
    await cluster.finish(cluster.at(laptop).close())
    cluster.member(laptop).crash()
    await cluster.finish(how === "sleeps" ? cluster.at(0).suspend() : cluster.at(0).leave())
    cluster.member(0).crash()
    await cluster.runFor(60_000)

    cluster.member(laptop).start()
    await cluster.runFor(5_000)
    cluster.demand(laptop, true)

    await cluster.until("it has refreshed", () => cluster.at(laptop).token()?.generation === 2)
    expect(cluster.world.server.counts.sentTwice).toBe(0)
  },
)

test("the only member that holds the login continues after a recovery, if its store was restored", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.admit(0, "witness")
  await cluster.runFor(11_000)
  await cluster.finish(cluster.at(0).suspend())
  cluster.member(0).crash()
  // This is what a process writes if it finds that its store was restored or copied.
  cluster.member(0).disk.openStorage().writeBlob("removed", Uint8Array.of(2))
  cluster.member(0).start()
  await cluster.runFor(5_000)
  expect(cluster.status(0)).toMatchObject({ cause: "restored", leader: null })
  await cluster.finish(cluster.at(0).recover(false))
  await cluster.runFor(5_000)
  cluster.demand(0, true)

  await cluster.until("it has refreshed", () => cluster.at(0).token()?.generation === 2)
  expect(cluster.world.server.counts.sentTwice).toBe(0)
})

test("a member that restarts after a logout asks for a login, although the log is silent", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(5_000)
  await cluster.finish(cluster.at(0).logout())
  await cluster.runFor(60_000)
  const [, ...followers] = roles(cluster)
  for (const follower of followers) {
    cluster.member(follower).crash()
    await cluster.runFor(60_000)
    cluster.member(follower).start()
    await cluster.runFor(600_000)
  }

  expect(cluster.stages()).toEqual(Array.from({ length: 3 }, () => "relogin logged_out"))
})

// The third voter was connected but silent. So the election of the member that needed a leader was
// neither won nor lost. The other voter refused, because its log was longer, but didn't ask for
// votes itself.
test.each([
  [0, 1, 2],
  [1, 0, 2],
  [1, 2, 0],
])(
  "with one of three voters silent, the voter with the longer log is elected (silent, behind, witness: %i, %i, %i)",
  async (lost, behind, witness) => {
    const cluster = await Scenario.loggedIn()
    await cluster.finish(cluster.at(witness).renounce())
    const has = (at: number, generation: number): boolean =>
      cluster.at(at).token()?.generation === generation
    await cluster.until("both refreshed", () => has(lost, 2) && has(behind, 2))
    await cluster.runFor(5_000)
    cluster.member(behind).crash()
    await cluster.runFor(1_000)
    cluster.demand(lost, true)
    await cluster.until("one refreshed", () => has(lost, 3))
    await cluster.runFor(5_000)
    cluster.member(lost).crash()
    cluster.member(lost).disk.openStorage().writeBlob("removed", Uint8Array.of(2))
    cluster.member(lost).start()
    cluster.member(behind).start()
    await cluster.runFor(5_000)
    cluster.demand(behind, true)
    await cluster.until("it was shown the newest", () => has(behind, 3), 120_000)
    cluster.demand(behind, true)

    await cluster.until("it has refreshed", () => has(behind, 4), 120_000)
    expect(cluster.world.server.counts.sentTwice).toBe(0)
  },
)

test("a refresh that an owner-only leader asked for is tried again after a failure", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const reader = await cluster.admit(0, "owner-only")
  await cluster.runFor(11_000)
  await cluster.finish(cluster.at(0).suspend())
  cluster.at(0).resume()
  await cluster.runFor(23_000)
  cluster.world.setRoute({ refused: 1 })
  cluster.demand(reader, true)
  await cluster.runFor(2_150)
  cluster.world.setRoute({ refused: 0 })

  await cluster.until("there is a newer token", () => cluster.heads()[reader] === "1.2", 120_000)
  expect(cluster.world.server.counts.refreshes).toBe(1)
})

// The member had lost its log, but couldn't write that down because its disk was full. So it stayed
// silent. With the leader's vote it would have been a quorum that never decides anything again.
test("a leader that leaves does not hand its vote to a member that acknowledges nothing", async () => {
  const cluster = await Scenario.loggedIn()
  const [leader, silent, other] = roles(cluster)
  const image = cluster.member(silent).disk.image()
  cluster.demand(leader, true)
  await cluster.until("all have the next pair", () => cluster.all("1.2"))
  await cluster.runFor(5_000)
  cluster.member(silent).restore(image)
  cluster.member(silent).disk.fill(true)
  cluster.member(silent).start()
  await cluster.runFor(1_000)

  await cluster.finish(cluster.at(leader).leave())
  await cluster.runFor(60_000)
  cluster.member(silent).disk.fill(false)
  cluster.member(silent).crash()
  cluster.member(silent).start()
  await cluster.runFor(60_000)
  cluster.demand(other, true)

  await cluster.until("it has refreshed", () => cluster.at(other).token()?.generation === 3)
  expect(cluster.world.server.counts.sentTwice).toBe(0)
})

// Only the member that is away could tell it what it has forgotten. With its vote, the third member
// would use the old token again.
test("a member restored from a backup does not vote in a term in which it may have voted", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(5_000)
  const [leader, restored, behind] = roles(cluster)
  const image = cluster.member(restored).disk.image()
  cluster.member(behind).crash()
  await cluster.runFor(1_000)
  cluster.demand(leader, true)
  await cluster.until("two have the next pair", () => cluster.all("1.2"))
  await cluster.runFor(5_000)
  cluster.member(leader).crash()

  cluster.member(restored).restore(image, true)
  cluster.member(restored).start()
  cluster.member(behind).start()
  await cluster.runFor(5_000)
  cluster.demand(behind, true)
  await cluster.runFor(60_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
  cluster.member(leader).start()
  await cluster.until("all have it", () => cluster.all("1.2") && cluster.running.length === 3)
})

test.each([
  ["its machine's note", true],
  ["the other device", false],
])(
  "a member that decided alone and is restored from a backup learns that from %s, and sends no old token",
  async (_, isNoticed) => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    const image = cluster.member(0).disk.image()
    cluster.demand(0, true)
    await cluster.until("both have the next pair", () => cluster.all("1.2"))
    await cluster.runFor(5_000)

    cluster.member(0).restore(image, isNoticed)
    cluster.member(0).start()
    cluster.at(0).demand({ epoch: 1, generation: 1, force: true })
    await cluster.runFor(60_000)

    expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
    expect(cluster.stages()).toEqual([expect.stringMatching(/ restored$/), "ready no_quorum"])
    await cluster.finish(cluster.at(1).recover(false))
    await cluster.until("both are back", () => cluster.running.length === 2 && cluster.all("1.2"))
    cluster.demand(0, true)
    await cluster.until("both have the next pair", () => cluster.all("1.3"))
  },
)

/** Two devices. The first one decides alone, and is off while its disk goes to another place. */
async function movedDisk(isOld: boolean, sleeps = false): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  const [moved, other] = [cluster.member(0), cluster.member(1)]
  const image = moved.disk.image()
  if (isOld) {
    cluster.demand(0, true)
    await cluster.until("both have the next pair", () => cluster.all("1.2"))
  }
  await cluster.runFor(5_000)
  if (sleeps) other.crash()
  moved.restore(isOld ? image : moved.disk.image(), false, true)
  moved.start()
  return cluster
}

test("a device that was only moved goes on as soon as the other one has confirmed that", async () => {
  const cluster = await movedDisk(false)
  await cluster.until("it leads again", () => cluster.status(0).cause === null)
  cluster.demand(0, true)

  await cluster.until("it has refreshed", () => cluster.all("1.2"))
  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

// After a crash the other device has forgotten what the first one had acknowledged to it.
test.each([false, true])(
  "a device whose old disk lies in another place is told so by the other one, and sends no old token (after a crash: %s)",
  async (hasCrashed) => {
    const cluster = await movedDisk(true, hasCrashed)
    if (hasCrashed) cluster.member(1).start()
    await cluster.runFor(40_000)
    cluster.at(0).demand({ epoch: 1, generation: 1, force: true })
    await cluster.runFor(300_000)

    expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
    expect(cluster.status(0)).toMatchObject({ cause: "restored", quorum: false })
    await cluster.finish(cluster.at(1).recover(false))
    await cluster.until("both are back", () => cluster.running.length === 2 && cluster.all("1.2"))
  },
)

test.each([false, true])(
  "a moved device that reaches no other one sends nothing before the user agrees (restarted: %s)",
  async (isRestarted) => {
    const cluster = await movedDisk(false, true)
    await cluster.runFor(20_000)
    const consent = cluster.finish(cluster.at(0).takeOver(false))
    await expect(consent).rejects.toMatchObject({ code: "NO_QUORUM" })
    await cluster.runFor(20_000)
    if (isRestarted) {
      cluster.member(0).crash()
      cluster.member(0).start()
    }
    cluster.at(0).demand({ epoch: 1, generation: 1, force: true })
    await cluster.runFor(300_000)
    expect(cluster.world.server.counts.posts).toBe(0)
    expect(cluster.status(0)).toMatchObject({ cause: "restored", restoredFrom: expect.any(Number) })
    expect(await cluster.finish(cluster.at(0).takeOver(true))).toMatchObject({ type: "risky" })

    await cluster.finish(cluster.at(0).takeOver(false))

    await cluster.until("it has refreshed", () => cluster.heads()[0] === "1.2")
    expect(cluster.status(0).restoredFrom).toBeUndefined()
    cluster.member(1).start()
    await cluster.until("both have it", () => cluster.running.length === 2 && cluster.all("1.2"))
    cluster.demand(0, true)
    await cluster.until("and the next one", () => cluster.all("1.3"))
    expect(cluster.world.server.counts).toMatchObject({ posts: 2, revoked: 0 })
  },
)

function voters(cluster: Scenario): number {
  return cluster.status(0).members.filter(({ role }) => role === "voter").length
}

test("a member whose backup is older than its cluster sends no old token, and the others continue", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.runFor(1_000)
  const image = cluster.member(0).disk.image()
  const others = [await cluster.admit(0), await cluster.admit(0)]
  await cluster.until("all vote", () => voters(cluster) === 3, 900_000)
  cluster.demand(0, true)
  await cluster.until("all have the next pair", () => cluster.all("1.2"))
  await cluster.runFor(5_000)

  cluster.member(0).restore(image, true)
  cluster.member(0).start()
  cluster.at(0).demand({ epoch: 1, generation: 1, force: true })
  await cluster.runFor(60_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
  cluster.demand(others[0] ?? -1, true)
  await cluster.until("they have refreshed", () =>
    others.every((at) => cluster.at(at).token()?.generation === 3),
  )
})

// The cluster had the same leader all the time. So as soon as the restored member leads alone, its
// term is one higher than the cluster's.
test("a member whose old backup says that it decides alone learns from one device that this is over, and sends no old token", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  const image = cluster.member(0).disk.image()
  await cluster.admit(0)
  await cluster.until("all vote", () => voters(cluster) === 3, 900_000)
  cluster.demand(0, true)
  await cluster.until("all have the next pair", () => cluster.all("1.2"))
  await cluster.runFor(5_000)

  cluster.member(0).restore(image)
  cluster.member(0).start()
  await cluster.until("it has its old token", () => cluster.heads()[0] === "1.1")
  cluster.at(0).demand({ epoch: 1, generation: 1, force: true })
  await cluster.runFor(60_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
  expect(cluster.all("1.2")).toBe(true)
})

// The laptop may only read tokens, so it isn't believed. But because of its higher term, the
// restored member has to be elected again before it hears from the phone.
test("a member whose old backup says that it decides alone believes the device that answers last, and sends no old token", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  const [restored, phone] = [0, 1]
  const laptop = await cluster.admit(restored, "owner-only")
  const image = cluster.member(restored).disk.image()
  await cluster.until("all vote", () => voters(cluster) === 3, 900_000)
  for (const asleep of [restored, laptop]) {
    await cluster.finish(cluster.at(asleep).suspend())
    cluster.member(asleep).sleep()
    await cluster.runFor(5_000)
  }
  for (const asleep of [restored, laptop]) {
    cluster.member(asleep).wake()
    cluster.at(asleep).resume()
  }
  await cluster.runFor(5_000)
  expect(cluster.status(0).leader).toBe(cluster.member(phone).id)
  cluster.demand(restored, true)
  await cluster.until("all have the next pair", () => cluster.all("1.2"))
  await cluster.runFor(5_000)

  cluster.member(restored).restore(image)
  const idOf = (at: number): string => cluster.member(at).id
  cluster.world.network.partition([[idOf(phone)], [idOf(restored), idOf(laptop)]])
  cluster.member(restored).start()
  await cluster.until("it has its old token", () => cluster.heads()[restored] === "1.1")
  cluster.at(restored).demand({ epoch: 1, generation: 1, force: true })
  await cluster.runFor(500)
  cluster.world.network.heal()
  await cluster.runFor(60_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

test.each(["confirm", "strict"] as const)(
  "the only device doesn't repeat a request after its disk was restored to a time when the response was missing: %s",
  async (type) => {
    const cluster = await Scenario.loggedIn({ members: 1, policy: { type }, lastResort: "resend" })
    cluster.world.setRoute({ requestLost: 1 })
    cluster.demand(0, true)
    await cluster.until("in doubt", () => cluster.stages()[0] === "ready in_doubt", 200_000)
    const image = cluster.member(0).disk.image()
    cluster.world.setRoute({ requestLost: 0 })
    await cluster.until("it has the next pair", () => cluster.all("1.2"), 900_000)
    await cluster.runFor(200_000)
    cluster.demand(0, true)
    await cluster.until("and one more", () => cluster.all("1.3"), 900_000)

    cluster.member(0).restore(image, true)
    cluster.member(0).start()
    for (let tries = 0; tries < 40; tries += 1) {
      if (tries === 2) cluster.member(0).crash()
      cluster.member(0).start()
      await cluster.runFor(20_000)
      cluster.demand(0, true)
    }

    expect(cluster.world.server.counts).toMatchObject({ revoked: 0, rejected: 0 })
  },
)

// Found by the simulator, seed 296. The member got no response, and was then rejected forever.
test("a member that lost its log while there was no quorum is admitted again as soon as there is one", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(5_000)
  const [, away, lost] = roles(cluster)
  cluster.member(away).crash()
  cluster.member(lost).crash()
  cluster.member(lost).disk.openStorage().writeBlob("removed", Uint8Array.of(2))
  cluster.member(lost).start()
  // By then it has given up its first two requests, and all three are in the log.
  await cluster.runFor(80_000)

  cluster.member(away).start()

  const isBack = (): boolean => cluster.member(lost).id.endsWith(".2")
  const tookMs = await cluster.until("it is back", isBack)
  expect(tookMs).toBeLessThan(10_000)
})

test("the only device refreshes without waiting for others", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  cluster.member(0).crash()
  cluster.member(0).start()
  await cluster.until("it has its token", () => cluster.all("1.1"))
  cluster.demand(0, true)

  expect(await cluster.until("it has refreshed", () => cluster.all("1.2"))).toBeLessThan(500)
})

test("a member that is closed while it waits for what the others remember sends nothing afterwards", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.member(1).crash()
  cluster.member(0).crashMachine()
  cluster.member(0).start()
  await cluster.until("it has its token", () => cluster.heads()[0] === "1.1")
  cluster.demand(0, true)
  await cluster.runFor(500)

  await cluster.finish(cluster.at(0).close())
  await cluster.runFor(10_000)

  expect(cluster.world.server.counts.posts).toBe(0)
})

test("a member that decides alone refreshes after a second although no other device answers", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.member(1).crash()
  cluster.member(0).crashMachine()
  cluster.member(0).start()
  await cluster.until("it has its token", () => cluster.heads()[0] === "1.1")
  cluster.demand(0, true)

  const tookMs = await cluster.until("it has refreshed", () => cluster.all("1.2"))
  expect(tookMs).toBeGreaterThan(900)
  expect(tookMs).toBeLessThan(1_500)
})

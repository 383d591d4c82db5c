// How a logout spreads without a quorum. The members are real, and their world is simulated.

import { describe, expect, test, vi } from "vitest"

import { TODAY } from "../../cluster/simulate/world/member-release.ts"
import type { LogoutNotice, Transport } from "../../src/core/ports/transport.ts"
import type { Identity } from "../../src/core/ports/crypto.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"
import { CLUSTER } from "../../cluster/simulate/world/world.ts"
import { releasedMembers } from "../released/released-member.ts"

const releases = await releasedMembers()

function confirmedAt(cluster: Scenario, at: number): readonly string[] {
  return cluster.status(at).members.flatMap(({ loggedOut, name }) => (loggedOut ? [name] : []))
}

/** The only voter, m0, is off. The others run. */
async function withoutVoter(options: ScenarioOptions = {}): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, ...options })
  cluster.world.network.setFaults({ silent: false })
  // Commands get no vote.
  for (const _ of [1, 2, 3]) {
    const member = cluster.member(await cluster.admit(0))
    member.crash()
    member.start(true)
  }
  await cluster.until("all have the login", () => cluster.all("1.1"))
  await cluster.runFor(5_000)
  cluster.member(0).crash()
  await cluster.runFor(20_000)
  return cluster
}

test("a logout reaches the connected devices without a quorum, and they confirm it", async () => {
  const cluster = await withoutVoter()

  await cluster.finish(cluster.at(1).logout())

  expect(cluster.heads()).toEqual(["-", "-", "-"])
  expect(cluster.status(1).quorum).toBe(false)
  expect(confirmedAt(cluster, 1)).toEqual(["m2", "m3"])
})

test("a device passes a logout on after a restart, and commits it while its author is off", async () => {
  const cluster = await withoutVoter()
  cluster.member(3).crash()
  await cluster.finish(cluster.at(1).logout())
  cluster.member(1).crash()
  cluster.member(2).crash()

  for (const at of [2, 3]) cluster.member(at).start()
  await cluster.runFor(20_000)
  expect(confirmedAt(cluster, 2)).toEqual(["m3"])
  cluster.member(0).start()

  await cluster.until("the log has it", () => cluster.state(0).epoch === 2)
  await cluster.runFor(5_000)
  await cluster.login(0)
  cluster.member(1).start()
  await cluster.runFor(60_000)
  // The author can't tell that this login followed its logout.
  expect(cluster.heads()).toEqual(["3.1", "-", "3.1", "3.1"])
})

/** m1 is cut off from the only voter, m0. */
async function apart(): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.world.network.partition([])
  await cluster.runFor(60_000)
  return cluster
}

async function meet(cluster: Scenario): Promise<void> {
  cluster.world.network.heal()
  cluster.member(1).crash()
  cluster.member(1).start()
  await cluster.runFor(60_000)
}

describe.each([
  ["before", ["login", "logout"]],
  ["after", ["logout", "login"]],
] as const)("a login that another device made %s a logout that it didn't hear of", (_, steps) => {
  async function met(): Promise<Scenario> {
    const cluster = await apart()
    for (const step of steps)
      await (step === "login" ? cluster.login(0) : cluster.finish(cluster.at(1).logout()))
    await meet(cluster)
    return cluster
  }

  test("goes on there, and doesn't log this device in, even after a refresh and a restart", async () => {
    const cluster = await met()
    expect(cluster.heads()).toEqual(["2.1", "-"])

    cluster.demand(0, true)
    await cluster.runFor(5_000)
    await meet(cluster)

    expect(cluster.heads()).toEqual(["2.2", "-"])
    expect(cluster.stages()).toEqual(["ready", "relogin logged_out"])
  })

  test.each([0, 1])("is followed by a login on m%i that serves both", async (at) => {
    const cluster = await met()

    await cluster.login(at)
    await cluster.runFor(5_000)

    expect(cluster.heads()).toEqual(["3.1", "3.1"])
  })

  test("ends with a second logout", async () => {
    const cluster = await met()

    await cluster.finish(cluster.at(1).logout())

    expect(cluster.heads()).toEqual(["-", "-"])
  })
})

test("a logout on a device that is logged out already withholds a login that it has missed", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  await cluster.finish(cluster.at(0).logout())
  cluster.world.network.partition([])
  await cluster.login(0)

  await cluster.finish(cluster.at(1).logout())
  await meet(cluster)

  expect(cluster.heads()).toEqual(["3.1", "-"])
})

test("a device that has the others' admissions only on its disk withholds a login that it has missed", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.runFor(60_000)
  for (const _ of [1, 2]) await cluster.admit(0)
  const voters = (): number =>
    cluster.status(1).members.filter((one) => one.role === "voter").length
  await cluster.until("all three vote", () => voters() === 3)
  cluster.member(0).crash()
  await cluster.login(1)
  cluster.world.network.partition([])
  cluster.member(0).start()

  await cluster.finish(cluster.at(0).logout())
  await meet(cluster)

  expect(cluster.heads()).toEqual(["-", "2.1", "2.1"])
})

test.each(["full", "owner-only"] as const)(
  "a new %s member that logs out before it has the log withholds the login, but not the next one",
  async (capability) => {
    const cluster = await Scenario.loggedIn({ members: 1 })
    await cluster.admit(0, capability)
    cluster.world.network.partition([])
    expect(cluster.status(1).epoch).toBe(0)

    await cluster.finish(cluster.at(1).logout())
    cluster.member(1).crash()
    cluster.member(1).start()
    await meet(cluster)
    expect(cluster.heads()).toEqual(["1.1", "-"])

    await cluster.login(0)
    await cluster.runFor(5_000)
    expect(cluster.heads()).toEqual(["2.1", "2.1"])
  },
)

test("a new witness that logs out before it has the log asks for no login", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.admit(0, "witness")
  cluster.world.network.partition([])

  await cluster.finish(cluster.at(1).logout())
  await meet(cluster)

  expect(cluster.status(1)).toMatchObject({ stage: "ready", cause: null, epoch: 1 })
})

test.each([
  ["has missed a login", false],
  ["has missed a login and restarted", true],
])("a read-only member that %s withholds it after a logout", async (_, restarts) => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.finish(cluster.at(0).logout())
  await cluster.admit(0, "owner-only")
  await cluster.until("it has the log", () => cluster.status(1).members.length === 2)
  cluster.world.network.partition([])
  if (restarts) {
    cluster.member(1).crash()
    cluster.member(1).start()
  }
  await cluster.login(0)

  await cluster.finish(cluster.at(1).logout())

  await meet(cluster)
  expect(cluster.heads()).toEqual(["3.1", "-"])
  await cluster.login(0)
  await cluster.until("both have the next login", () => cluster.all("4.1"))
})

test("a new member whose disk is full doesn't report a logout that a restart would undo", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.admit(0)
  cluster.world.network.partition([])
  cluster.member(1).disk.fill(true)

  await expect(cluster.finish(cluster.at(1).logout())).rejects.toMatchObject({ kind: "store" })
})

test("a new member whose logout has filled its disk stops when a snapshot arrives", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.runFor(5_000)
  await cluster.admit(0)
  // It has saved the leader's term, but has no log yet.
  await cluster.until("it has a leader", () => cluster.status(1).leaderSeenAt !== null)
  expect(cluster.status(1).epoch).toBe(0)
  cluster.member(1).disk.fill(true)
  await expect(cluster.at(1).logout()).rejects.toMatchObject({ kind: "store" })

  await cluster.runFor(1_000)

  expect(cluster.status(1).cause).toBe("store_full")
})

test("a device that logged out with a quorum gets the next login, although it was off meanwhile", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  await cluster.finish(cluster.at(1).logout())
  cluster.member(1).crash()

  await cluster.login(0)
  cluster.member(1).start()
  await cluster.runFor(60_000)

  expect(cluster.heads()).toEqual(["3.1", "3.1"])
})

test.each([0, 1])(
  "a logout on m%i takes effect at once, and isn't confirmed by a peer that sleeps unnoticed",
  async (at) => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    await cluster.runFor(60_000)
    cluster.member(1 - at).sleep()
    expect(cluster.status(at).quorum).toBe(true)

    const logout = cluster.at(at).logout()
    expect(cluster.at(at).token()).toBe(null)
    await cluster.runFor(20_000)
    await cluster.finish(logout)
    expect(confirmedAt(cluster, at)).toEqual([])

    cluster.member(1 - at).wake()
    await cluster.until("it confirms", () => confirmedAt(cluster, at).length === 1)
    expect(cluster.heads()).toEqual(["-", "-"])
  },
)

test("a command on the only voter waits for its peer to connect and confirm", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  cluster.member(0).crash()
  cluster.world.network.partition([])
  cluster.member(0).start(true)
  await cluster.until("it has its token", () => cluster.all("1.1"))

  const logout = cluster.at(0).logout()
  cluster.world.network.heal()
  await cluster.finish(logout)

  expect(confirmedAt(cluster, 0)).toEqual(["m1"])
})

test("a device that has logged out doesn't refresh, even where it needs no quorum for that", async () => {
  const cluster = await withoutVoter({ policy: { type: "multi-use" } })
  cluster.demand(1, true)

  await cluster.finish(cluster.at(1).logout())
  await cluster.runFor(3_600_000)

  expect(cluster.world.server.counts.posts).toBe(0)
})

test.for(releases)("a device with $version stays, and confirms through the log", async (old) => {
  let started = 0
  const programs = [TODAY]
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1, programs })
  programs[0] = { ...old, coordinator: (options) => ((started += 1), old.coordinator(options)) }
  cluster.member(1).crash()
  cluster.member(1).start()
  await cluster.runFor(20_000)

  await cluster.finish(cluster.at(0).logout())

  expect(started).toBe(1)
  expect(confirmedAt(cluster, 0)).toEqual(["m1"])
  await cluster.login(0)
  await cluster.until("both have the next login", () => cluster.all("3.1"))
})

test("a device that restarts doesn't report a logout that a login on its disk has followed", async () => {
  // A storage witness that leads announces the commit index that it has saved, which may be old.
  const commit = { last: 0, limit: Infinity }
  const coordinator: typeof TODAY.coordinator = (options) => {
    const send = options.transport.send.bind(options.transport)
    options.transport.send = (to, sent) => {
      if (sent.type !== "raft" || sent.message.type !== "append") return send(to, sent)
      commit.last = Math.min(sent.message.commit, commit.limit)
      return send(to, { ...sent, message: { ...sent.message, commit: commit.last } })
    }
    return TODAY.coordinator(options)
  }
  const programs = [{ ...TODAY, coordinator }]
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1, programs })
  // The second logout puts an entry between the snapshot and the login.
  for (const _ of [1, 2]) {
    await cluster.finish(cluster.at(0).logout())
    await cluster.runFor(5_000)
  }
  const beforeLogin = commit.last
  await cluster.login(0)
  await cluster.until("both have the login", () => cluster.all("3.1"))
  cluster.member(1).crash()
  commit.limit = beforeLogin

  cluster.member(1).start()
  await cluster.until("it has a leader", () => cluster.status(1).quorum)
  await cluster.runFor(500)

  expect(cluster.status(1)).toMatchObject({ epoch: 2, stage: "connecting", cause: "starting" })
})

/** A cluster in which the test can sign and send in the name of any member. */
async function withSenders() {
  const senders = new Map<string, { identity: Identity; transport: Transport }>()
  const coordinator = vi.fn<typeof TODAY.coordinator>((options) => {
    senders.set(options.self, options)
    return TODAY.coordinator(options)
  })
  const cluster = await Scenario.loggedIn({ members: 1, programs: [{ ...TODAY, coordinator }] })
  const send = async (from: number, named: number, epoch: number): Promise<void> => {
    const { identity, transport } = senders.get(cluster.member(from).id)!
    const by = cluster.member(named).id
    const text = `quorate logout 1\n${JSON.stringify([CLUSTER, by, epoch, false, 1])}`
    const signature = identity.sign(Buffer.from(text))
    const notice: LogoutNotice = { type: "logout", by, epoch, revokes: false, atMs: 1, signature }
    await cluster.runFor(5_000)
    transport.send(cluster.member(0).id, notice)
    await cluster.runFor(5_000)
  }
  return { cluster, send }
}

test.each(["witness", "owner-only"] as const)(
  "a %s member can't log the others out, in its own name or in that of a full member",
  async (capability) => {
    const { cluster, send } = await withSenders()
    const [other, full] = [await cluster.admit(0, capability), await cluster.admit(0)]

    await send(other, other, 1)
    await send(other, full, 1)
    expect(cluster.heads()[0]).toBe("1.1")

    await send(full, full, 1)
    expect(cluster.heads()[0]).toBe("-")
  },
)

test("a notice ends no later login, whichever epoch it names", async () => {
  const { cluster, send } = await withSenders()
  const full = await cluster.admit(0)
  await send(full, full, 1_000)
  await cluster.login(0)

  await send(full, full, 1)

  expect(cluster.heads()).toEqual(["3.1", "3.1"])
})

describe("a recovery from an older log uses epochs again", () => {
  /** Only m1 runs afterwards, with the log of epoch 1. */
  async function recoverAfter(steps: (cluster: Scenario) => Promise<void>): Promise<Scenario> {
    const cluster = await withoutVoter()
    for (const at of [1, 3]) cluster.member(at).crash()
    cluster.member(0).start()
    await cluster.runFor(5_000)
    await steps(cluster)
    for (const member of cluster.members) member.crash()
    cluster.member(1).start()
    await cluster.finish(cluster.at(1).recover(false))
    await cluster.runFor(5_000)
    return cluster
  }

  test("and an earlier logout ends the old login, but no new one", async () => {
    const cluster = await recoverAfter(async (before) => {
      for (const _ of [2, 3]) await before.login(0)
      await before.finish(before.at(0).logout())
    })
    cluster.member(0).start()
    await cluster.runFor(60_000)
    expect(cluster.heads()).toEqual(["-", "-"])

    await cluster.login(1)
    await cluster.runFor(5_000)

    expect(cluster.heads()).toEqual(["3.1", "3.1"])
  })

  test("and an earlier logout doesn't end a login that was made before the device returns", async () => {
    const cluster = await recoverAfter(async (before) => {
      for (const _ of [1, 2]) await before.finish(before.at(0).logout())
    })
    await cluster.login(1)

    cluster.member(0).start()
    await cluster.runFor(60_000)

    expect(cluster.heads()).toEqual(["2.1", "2.1"])
  })

  test("and a device brings back the login that followed its logout", async () => {
    const cluster = await recoverAfter(async (before) => {
      await before.finish(before.at(0).logout())
      await before.login(0)
    })

    cluster.member(0).start()
    await cluster.runFor(60_000)

    expect(cluster.heads()).toEqual(["3.1", "3.1"])
  })

  /** m1 has recovered a log without a login. m0 is back, and knows that m2's login has ended. */
  async function recoverLoggedOut(): Promise<Scenario> {
    const cluster = await withoutVoter()
    cluster.member(0).start()
    await cluster.runFor(5_000)
    await cluster.finish(cluster.at(0).logout())
    await cluster.runFor(5_000)
    cluster.member(1).crash()
    await cluster.login(0)
    await cluster.runFor(5_000)
    cluster.member(2).crash()
    await cluster.finish(cluster.at(0).logout())
    await cluster.runFor(5_000)
    for (const member of cluster.members) member.crash()
    cluster.member(1).start()
    await cluster.finish(cluster.at(1).recover(false))
    cluster.member(0).start()
    await cluster.runFor(60_000)
    return cluster
  }

  test("and a logout ends a login that another device brings back later", async () => {
    const cluster = await recoverLoggedOut()

    cluster.member(2).start()
    await cluster.runFor(60_000)

    expect(cluster.heads()).toEqual(["-", "-", "-"])
    await cluster.login(1)
    await cluster.runFor(5_000)
    expect(cluster.heads()).toEqual(["5.1", "5.1", "5.1"])
  })

  test("and a device that waits for such a login doesn't end a new one", async () => {
    const cluster = await recoverLoggedOut()
    cluster.member(0).crash()
    await cluster.login(1)

    cluster.member(0).start()
    await cluster.runFor(60_000)
    cluster.demand(0, true)
    await cluster.runFor(10_000)

    expect(cluster.heads()).toEqual(["3.2", "3.2"])
  })

  test.each([
    { isReplaced: false, epoch: 3 },
    { isReplaced: true, epoch: 2 },
  ])("and a device withholds no new login, beginning at $epoch", async ({ epoch, isReplaced }) => {
    const cluster = await recoverAfter(async (before) => {
      before.world.network.partition([])
      for (const _ of [2, 3]) await before.login(0)
      await before.finish(before.at(2).logout())
      before.world.network.heal()
      await before.until("it is ordered", () => before.state(2).epoch === 3, 120_000)
      await before.runFor(5_000)
    })
    if (isReplaced) await cluster.login(1)
    cluster.member(2).start()
    await cluster.runFor(60_000)
    cluster.member(2).crash()
    cluster.member(2).start()
    await cluster.runFor(20_000)
    expect(cluster.heads()).toEqual([`${epoch}.1`, isReplaced ? "2.1" : "-"])

    await cluster.login(1)
    await cluster.runFor(5_000)

    expect(cluster.heads()).toEqual([`${epoch + 1}.1`, `${epoch + 1}.1`])
  })
})

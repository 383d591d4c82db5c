// The quorum is lost forever. One member continues from its disk, and members that come back later
// start again.

import { describe, expect, test } from "vitest"

import { randomIntBelow, seededRandom } from "../../../src/core/base/random.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import type { RecoverPreview } from "../../../src/core/ports/commands.ts"
import { verifyAuditLog } from "../../../src/admin/audit.ts"
import { CLUSTER } from "../../../cluster/simulate/world/world.ts"
import { Scenario, type ScenarioOptions } from "../../../cluster/simulate/scenario/scenario.ts"

const NOTHING_LOST = { sentTwice: 0, revoked: 0, rejected: 0 }

async function recover(cluster: Scenario, at: number, preview = false): Promise<RecoverPreview> {
  const told = cluster.at(at).recover(preview)
  await cluster.finish(told)
  return told
}

async function recovered(cluster: Scenario, at: number): Promise<void> {
  expect(await recover(cluster, at)).toMatchObject({ type: "possible" })
  const isLeader = (): boolean => cluster.member(at).coordinator?.status().role === "leader"
  await cluster.until("it decides alone", isLeader)
}

/** Members 1 and 2 are lost. */
async function survivor(options: ScenarioOptions = {}): Promise<Scenario> {
  const cluster = await Scenario.loggedIn(options)
  await cluster.runFor(1_000)
  crash(cluster, 1, 2)
  await cluster.runFor(5_000)
  return cluster
}

function crash(cluster: Scenario, ...members: readonly number[]): void {
  for (const at of members) cluster.member(at).crash()
}

const partition = (cluster: Scenario, ...groups: readonly (readonly number[])[]): void =>
  cluster.world.network.partition(groups.map((group) => group.map((at) => cluster.member(at).id)))

/**
 * Checks that all members run, agree, and have this pair, and that the server has issued no newer
 * one.
 */
async function converged(cluster: Scenario, currentPair: string): Promise<void> {
  const { length } = cluster.members
  const one = (): boolean =>
    cluster.running.length === length && new Set(cluster.running.map(leaderOf)).size === 1
  await cluster.until("all agree", () => one() && cluster.all(currentPair), 120_000)
  await cluster.runFor(60_000)
  expect(cluster.heads()).toEqual(Array.from({ length }, () => currentPair))
}

const leaderOf = (member: Scenario["running"][number]): string | null => member.status().leader

test("after two of three members are lost the third one can continue, and a returning one follows it", async () => {
  const cluster = await survivor()
  expect(await recover(cluster, 0, true)).toMatchObject({ type: "possible", holder: null })
  cluster.demand(0, true)
  await cluster.runFor(10_000)
  expect(cluster.heads()).toEqual(["1.1"])

  await recovered(cluster, 0)
  cluster.demand(0, true)
  await cluster.until("it refreshes alone", () => cluster.all("1.2"))
  cluster.member(1).start()
  cluster.member(2).start()

  await converged(cluster, "1.2")
  expect(cluster.status(0).members.map(({ role }) => role)).toEqual(["voter", "voter", "voter"])
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, ...NOTHING_LOST })
  const { broken, lines } = verifyAuditLog(cluster.state(2), CLUSTER, nodeCrypto)
  expect(broken).toBeNull()
  expect(lines.filter(({ what }) => what === "recover")).toMatchObject([
    { by: cluster.member(0).id, epoch: 1, generation: 1 },
  ])
})

test("tokens that the other members committed meanwhile are adopted after a recovery when one of them returns", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  partition(cluster, [0], [1, 2])
  for (const currentPair of ["1.2", "1.3", "1.4"]) {
    cluster.demand(1, true)
    await cluster.until("they refresh", () =>
      cluster
        .heads()
        .slice(1)
        .every((one) => one === currentPair),
    )
  }
  await cluster.runFor(1_000)
  crash(cluster, 1, 2)
  cluster.world.network.heal()
  await cluster.runFor(1_000)
  await recovered(cluster, 0)
  expect(cluster.heads()).toEqual(["1.1"])

  cluster.member(2).start()
  await cluster.until("the newest pair is everybody's", () => cluster.all("1.4"))
  cluster.member(1).start()

  await converged(cluster, "1.4")
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 3, ...NOTHING_LOST })
})

test("after a recovery the open refresh lock of a lost member is in doubt, and its response is used when it returns", async () => {
  const cluster = await Scenario.loggedIn({ lastResort: "resend" })
  await cluster.runFor(1_000)
  cluster.demand(1, true)
  await cluster.until("it was sent", () => cluster.world.server.counts.posts === 1)
  crash(cluster, 1, 2)
  await cluster.runFor(5_000)
  expect(await recover(cluster, 0, true)).toMatchObject({ holder: cluster.member(1).id })
  await recovered(cluster, 0)
  cluster.demand(0, true)
  await cluster.runFor(400_000)
  expect(cluster.world.server.counts).toMatchObject({ posts: 1 })
  expect(cluster.stages()).toEqual(["ready in_doubt"])

  cluster.member(1).start()
  cluster.member(2).start()

  await converged(cluster, "1.2")
  expect(cluster.world.server.counts).toMatchObject({ posts: 1, ...NOTHING_LOST })
})

test("when two members recover at once, one wins and the other joins it with its tokens", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  partition(cluster, [0], [1], [2])
  await cluster.runFor(1_000)
  await Promise.all([recover(cluster, 0), recover(cluster, 1)])
  await cluster.runFor(5_000)
  const names = [0, 1].map((at) => Number(cluster.member(at).id.split(".")[1]))
  expect(new Set(names).size).toBe(2)
  const loser = (names[0] ?? 0) < (names[1] ?? 0) ? 0 : 1
  cluster.demand(loser, true)
  await cluster.until("it refreshes", () => cluster.heads()[loser] === "1.2")

  cluster.world.network.heal()

  await converged(cluster, "1.2")
  expect(cluster.status(loser).leader).toBe(cluster.member(1 - loser).id)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, ...NOTHING_LOST })
})

describe("a recovery is rejected", () => {
  test("a recovery is needless while a quorum answers", async () => {
    const cluster = await Scenario.loggedIn()
    crash(cluster, 2)
    await cluster.runFor(1_000)

    expect(await recover(cluster, 0)).toMatchObject({ type: "needless" })
    await cluster.runFor(1_000)
    expect(cluster.member(0).id).toMatch(/\.1$/)
  })

  test("a recovery is rejected where another member has a newer log, and that member is named", async () => {
    const cluster = await Scenario.loggedIn({ members: 5 })
    await cluster.runFor(1_000)
    partition(cluster, [0], [1, 2, 3, 4])
    cluster.demand(1, true)
    await cluster.until("they refresh", () => cluster.heads()[1] === "1.2")
    await cluster.runFor(1_000)
    // A leader would inform the other member at once.
    const leader = cluster.members.findIndex(({ id }) => id === cluster.status(1).leader)
    const other = leader === 1 ? 2 : 1
    crash(cluster, ...[1, 2, 3, 4].filter((at) => at !== other))
    cluster.world.network.heal()
    await cluster.runFor(5_000)

    const told = await recover(cluster, 0)

    expect(told).toMatchObject({ type: "elsewhere", best: cluster.member(other).id })
    expect(told.survivors.map(({ generation }) => generation)).toEqual([1, 2])
    expect(await recover(cluster, other, true)).toMatchObject({ type: "possible" })
  })
})

describe("a member that recovered the cluster and then restarts from an older backup", () => {
  async function restored(): Promise<Scenario> {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    await cluster.runFor(1_000)
    const backup = cluster.member(0).disk.image()
    cluster.demand(0, true)
    await cluster.until("both have the next pair", () => cluster.all("1.2"))
    await cluster.runFor(1_000)
    cluster.member(0).restore(backup)
    cluster.member(0).start()
    await cluster.until("it notices", () => cluster.stages()[0] === "ready restored")
    return cluster
  }

  test("a recovered member that restarts from an older backup is admitted again by the other member", async () => {
    const cluster = await restored()
    expect(await recover(cluster, 0)).toMatchObject({
      type: "elsewhere",
      best: cluster.member(1).id,
    })

    await recovered(cluster, 1)

    await converged(cluster, "1.2")
    expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, ...NOTHING_LOST })
  })

  test("a recovered member that restarts from an older backup recovers again if the other member is lost", async () => {
    const cluster = await restored()
    crash(cluster, 1)
    await cluster.runFor(5_000)

    await recovered(cluster, 0)
    expect(cluster.heads()).toEqual(["1.1"])
    cluster.member(1).start()

    await converged(cluster, "1.2")
  })
})

test("a recovery at any moment sends no refresh token twice and loses no pair", async () => {
  for (let seed = 1; seed <= 15; seed += 1) {
    const random = seededRandom(seed)
    const cluster = await Scenario.loggedIn({ real: false })
    const some = (): number => randomIntBelow(random, 3)
    const survivor = some()
    for (let act = 0; act < 6; act += 1) {
      if (random() < 0.3)
        partition(
          cluster,
          [survivor],
          [0, 1, 2].filter((at) => at !== survivor),
        )
      if (random() < 0.2) cluster.world.network.heal()
      cluster.demand(some(), true)
      await cluster.runFor(random() * 400)
    }
    crash(cluster, ...[0, 1, 2].filter((at) => at !== survivor))
    await cluster.runFor(random() * 5_000)
    cluster.world.network.heal()
    await recovered(cluster, survivor)
    for (const member of cluster.members) {
      member.start()
      await cluster.runFor(random() * 5_000)
    }
    await cluster.until(
      `seed ${seed}: all agree`,
      () => new Set(cluster.heads()).size === 1 && cluster.running.every(leaderOf),
      120_000,
    )
    const { refreshes, ...counts } = cluster.world.server.counts
    expect({ seed, ...counts }).toMatchObject({ seed, ...NOTHING_LOST })
    expect({ seed, heads: cluster.heads()[0] }).toEqual({ seed, heads: `1.${refreshes + 1}` })
  }
})

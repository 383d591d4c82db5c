// A profile keeps its logouts if 0.8.0, which has no logout record, and today's program take turns.

import { describe, expect, test } from "vitest"

import { type MemberRelease, TODAY } from "../../cluster/simulate/world/member-release.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { releasedMembers } from "./released-member.ts"

const OLD = (await releasedMembers()).find(({ version }) => version === "0.8.0")!

/** m0 is the only voter. */
async function twoDevices() {
  const programs = [TODAY]
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1, programs })
  await cluster.runFor(60_000)
  const open = async (at: number, program: MemberRelease): Promise<void> => {
    programs[0] = program
    cluster.member(at).crash()
    cluster.member(at).start()
    await cluster.runFor(60_000)
  }
  const logOut = (at: number): Promise<void> => cluster.finish(cluster.at(at).logout())
  return { cluster, logOut, network: cluster.world.network, open }
}

describe.each([
  ["0.8.0", "today's program", OLD, TODAY],
  ["today's program", "0.8.0", TODAY, OLD],
])("%s logs out, and %s opens the profile", (_, __, first, second) => {
  test("an offline logout holds, reaches the log, and ends no later login", async () => {
    const { cluster, logOut, network, open } = await twoDevices()
    // The record then has an earlier logout.
    await logOut(1)
    await cluster.login(0)
    await open(1, first)
    network.partition([])
    await logOut(1)

    for (const program of [second, first, second]) {
      await open(1, program)
      expect(cluster.heads()).toEqual(["3.1", "-"])
    }
    network.heal()
    await open(1, second)
    expect(cluster.state(0)).toMatchObject({ epoch: 4, pair: null })

    await cluster.login(0)
    await open(1, first)
    expect(cluster.heads()).toEqual(["5.1", "5.1"])
  })

  test("a missed login stays withheld, and the next one is served", async () => {
    const { cluster, logOut, network, open } = await twoDevices()
    await open(1, first)
    network.partition([])
    await cluster.login(0)
    await logOut(1)
    network.heal()

    for (const program of [second, first]) {
      await open(1, program)
      expect(cluster.heads()).toEqual(["2.1", "-"])
    }
    await cluster.login(0)
    await open(1, second)
    expect(cluster.heads()).toEqual(["3.1", "3.1"])
  })
})

test.each([
  ["0.8.0", OLD],
  ["today's program", TODAY],
])("logouts of %s from before a recovery end no later login", async (_, first) => {
  const { cluster, logOut, open } = await twoDevices()
  cluster.member(1).crash()
  await open(0, first)
  await logOut(0)
  await logOut(0)
  cluster.member(0).crash()
  await open(1, TODAY)
  await cluster.finish(cluster.at(1).recover(false))
  await cluster.runFor(5_000)
  await cluster.login(1)

  for (const program of [TODAY, OLD, TODAY]) {
    await open(0, program)
    expect(cluster.heads()).toEqual(["2.1", "2.1"])
  }
})

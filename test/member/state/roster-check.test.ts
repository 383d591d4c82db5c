// In a hardened cluster the members that may refresh vouch for all devices, their keys and the
// server. Snapshots aren't signed, and a witness that leads may send one. It must not be able to
// add a device or keys of its own.

import { expect, test } from "vitest"

import type { ClusterState, MemberInfo } from "../../../src/core/refresh/types.ts"
import type { WireMessage } from "../../../src/core/ports/transport.ts"
import { encodeState } from "../../../src/io/wire/entries.ts"
import { speakFor, sendAs } from "../../helpers/liar.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const THEIRS = "b".repeat(43)

/** Makes a cluster of two devices and a witness. */
async function witnessed(isHardened: boolean): Promise<{ cluster: Scenario; witness: number }> {
  const cluster = await Scenario.loggedIn({ members: 2, hasAbsentFounder: !isHardened })
  const witness = await cluster.admit(0, "witness")
  await cluster.runFor(5_000)
  return { cluster, witness }
}

/** Returns a message with a state far ahead of the true one. */
function snapshotOf(cluster: Scenario, at: number, state: ClusterState): WireMessage {
  const term = cluster.raft(at).term + 1
  const config = { voters: [cluster.member(at).id], learners: [] }
  const snapshot = { index: 1_000, term, config, data: encodeState(state) }
  return { type: "raft", message: { type: "snapshot", term, snapshot } }
}

function withDevice(state: ClusterState): ClusterState {
  const [known] = state.members
  const device = { ...known, id: `${THEIRS}.0`, name: "theirs" } as MemberInfo
  return { ...state, members: [...state.members, device] }
}

function withKeys(state: ClusterState): ClusterState {
  const keys = state.keys.map((set) => ({
    ...set,
    wraps: set.wraps.map((wrap) => ({ ...wrap, refresh: new Uint8Array(80).fill(7) })),
  }))
  return { ...state, keys }
}

/**
 * A witness is connected only to member 0, and sends it a forged state. @returns the true state,
 * the forged one, and the state that member 0 then has.
 */
async function forged(
  forge: (state: ClusterState) => ClusterState,
  isHardened: boolean,
): Promise<readonly ClusterState[]> {
  const { cluster, witness } = await witnessed(isHardened)
  cluster.member(1).crash()
  const liar = await speakFor(cluster, witness)
  const before = cluster.state(0)
  const lie = forge(before)
  sendAs(cluster, liar, snapshotOf(cluster, 0, lie))
  await cluster.runFor(5_000)
  return [before, lie, cluster.state(0)]
}

const LIES = [
  ["a device", withDevice],
  ["keys", withKeys],
] as const

test.each(LIES)(
  "a witness that adds %s of its own is rejected once the cluster is hardened",
  async (_, forge) => {
    const [before, , after] = await forged(forge, true)

    expect(after).toMatchObject({ keys: before?.keys, members: before?.members })
  },
)

test.each(LIES)("a witness that adds %s of its own is believed before", async (_, forge) => {
  const [, lie, after] = await forged(forge, false)

  expect(after).toMatchObject({ keys: lie?.keys, members: lie?.members })
})

test.each([
  ["does not believe", true],
  ["believes at first, before the cluster is hardened,", false],
])("a new device %s what a witness alone says of the members", async (_, isHardened) => {
  const cluster = await Scenario.loggedIn({ hasAbsentFounder: !isHardened })
  await cluster.finish(cluster.at(2).renounce())
  await cluster.runFor(5_000)
  const newcomer = cluster.world.arrive()
  const admitted = cluster.at(0).admit(newcomer.newcomer)
  await cluster.finish(admitted)
  newcomer.enter(await admitted)
  const forged = withDevice(cluster.state(0))
  for (const at of [0, 1]) cluster.member(at).crash()
  const liar = await speakFor(cluster, 2)
  newcomer.start()
  await cluster.runFor(1_000)

  sendAs(cluster, liar, snapshotOf(cluster, newcomer.at, forged))
  await cluster.runFor(5_000)

  expect(cluster.state(newcomer.at).members).toEqual(isHardened ? [] : forged.members)
})

test("a device that was away learns from a lone witness which devices were admitted meanwhile", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.finish(cluster.at(2).renounce())
  await cluster.runFor(5_000)
  cluster.member(1).crash()
  // This device leaves again at once. If it stayed, it would get the vote of the one that is away.
  cluster.member(await cluster.admit(0)).crash()
  await cluster.runFor(5_000)
  cluster.demand(0, true)
  await cluster.until("there is a newer token", () => cluster.at(0).token()?.generation === 3)
  // The log is compacted, so the member that comes back gets a snapshot.
  await cluster.runFor(5_000)
  const { members } = cluster.state(0)
  cluster.member(0).crash()

  cluster.member(1).start()

  await cluster.until("it has the newer token", () => cluster.at(1).token()?.generation === 3)
  expect(members).toHaveLength(4)
  expect(cluster.state(1).members).toEqual(members)
  expect(cluster.status(1).distrusted).toBeUndefined()
})

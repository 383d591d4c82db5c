// Members that may not end the login send messages that would do so: that another member was
// removed, has lost its log, or has the wrong time. They aren't believed (attack 9). A member that
// was away and doesn't know the leader waits for a member that it knows.

import { beforeEach, describe, expect, test } from "vitest"

import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import type { Capability } from "../../../src/core/refresh/types.ts"
import type { Transport, WireMessage } from "../../../src/core/ports/transport.ts"
import { CLUSTER } from "../../../cluster/simulate/world/world.ts"
import { encodeAdmission } from "../../../src/io/wire/admission.ts"
import { encodeState } from "../../../src/io/wire/entries.ts"
import { speakFor, sendAs } from "../../helpers/liar.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

/** Higher than any honest value, but not rejected by the message format. */
const FAR = 2 ** 40
const NO_STANDING = { type: "standing", incarnation: 0, term: 0, index: 0, decided: null } as const

/**
 * The lying member is gone, the others are restarted, and a caller needs the next token. @returns
 * the tokens that they then have.
 */
async function later(cluster: Scenario, liar: Transport): Promise<readonly string[]> {
  await cluster.runFor(5_000)
  await liar.close()
  for (const member of cluster.members.filter(({ running }) => running)) {
    member.crash()
    member.start()
  }
  await cluster.runFor(5_000)
  cluster.demand(0, true)
  await cluster.runFor(20_000)
  return cluster.heads()
}

/** A message with a log that is longer than the true one, and in which no user is logged in. */
function emptied(cluster: Scenario): WireMessage {
  const voters = [0, 1, 2].map((at) => cluster.member(at).id).toSorted()
  const data = encodeState({ ...cluster.state(0), epoch: 7, pair: null })
  const term = cluster.raft(0).term + 5
  const snapshot = { index: 1_000, term, config: { voters, learners: [] }, data }
  return { type: "raft", message: { type: "snapshot", term, snapshot } }
}

describe.each<Capability>(["witness", "owner-only"])("a learner that is %s", (capability) => {
  let cluster: Scenario
  let liar: Transport

  beforeEach(async () => {
    cluster = await Scenario.loggedIn()
    const at = await cluster.admit(0, capability)
    await cluster.runFor(5_000)
    liar = await speakFor(cluster, at)
  })

  test("a learner with limited rights cannot remove the other members", async () => {
    const others = [0, 1, 2].map((at) => cluster.member(at).id)
    liar.approve([], others)

    expect(await later(cluster, liar)).toEqual(["1.2", "1.2", "1.2"])
  })

  test.each([
    ["that the cluster went on without them", { ...NO_STANDING, incarnation: FAR }],
    ["that their disks were put back", { ...NO_STANDING, term: FAR, index: FAR }],
  ])("a learner with limited rights cannot make the others believe %s", async (_, standing) => {
    sendAs(cluster, liar, standing)

    expect(await later(cluster, liar)).toEqual(["1.2", "1.2", "1.2"])
  })

  test("a learner with limited rights cannot replace another member's log", async () => {
    sendAs(cluster, liar, emptied(cluster))

    expect(await later(cluster, liar)).toEqual(["1.2", "1.2", "1.2"])
  })

  test("a learner with limited rights cannot change another member's clock", async () => {
    const { expiresAt: expiresAtMs } = cluster.status(0)
    sendAs(cluster, liar, { type: "newest", epoch: 1, generation: 1, serverMs: 1_900_000_000_000 })
    await cluster.runFor(1_000)

    expect(cluster.status(0).expiresAt).toBe(expiresAtMs)
  })

  test("a learner with limited rights cannot keep a new device out of the cluster", async () => {
    const newcomer = cluster.world.arrive()
    const admitted = cluster.at(0).admit(newcomer.newcomer)
    await cluster.finish(admitted)
    newcomer.enter(await admitted)
    await liar.close()
    const { id } = newcomer
    liar = cluster.world.network.transport(cluster.member(3).id)
    const lie = emptied(cluster)
    await liar.start({ message: () => {}, peer: (to, up) => up && to === id && liar.send(to, lie) })
    newcomer.start()

    expect(await later(cluster, liar)).toEqual(["1.2", "1.2", "1.2", "1.2"])
  })
})

test("a witness cannot remove the only device that holds the login", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const liar = await speakFor(cluster, await cluster.admit(0, "witness"))
  liar.approve([], [cluster.member(0).id])

  expect(await later(cluster, liar)).toEqual(["1.2"])
})

test("a member that waits to be readmitted accepts no other cluster's log", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  const witness = await cluster.admit(0, "witness")
  await cluster.runFor(1_000)
  const backup = cluster.member(0).disk.image()
  cluster.demand(0, true)
  await cluster.until("both have the next pair", () => cluster.at(1).token()?.generation === 2)
  await cluster.runFor(1_000)
  cluster.member(0).restore(backup)
  cluster.member(0).start()
  await cluster.until("it notices", () => cluster.stages()[0] === "ready restored")
  const { id, newcomer } = cluster.member(0)
  const founder = { ...newcomer, addresses: [], role: "voter" } as const
  const admission = encodeAdmission({
    member: `${publicKeyFromMemberId(id)}.9`,
    incarnation: FAR,
    founders: { clusterId: CLUSTER, members: [founder] },
    contacts: [],
  })

  for (const at of [witness, 1]) {
    const liar = await speakFor(cluster, at)
    sendAs(cluster, liar, { type: "returned", admission })
    await cluster.runFor(2_000)
    await liar.close()
  }

  expect(cluster.member(0).id).toBe(id)
  expect(cluster.stages()).toEqual(["ready restored"])
})

// According to its disk, no other member could have removed it without its own vote.
test("a member that decided alone, was removed and restarts from a backup learns of its removal from a device that it knows", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  await cluster.runFor(1_000)
  const backup = cluster.member(0).disk.image()
  await cluster.finish(cluster.at(1).remove(cluster.member(0).id, false))
  await cluster.until("it knows", () => cluster.status(0).cause === "removed")

  cluster.member(0).restore(backup)
  cluster.member(0).start()
  expect(cluster.status(0).cause).not.toBe("removed")

  await cluster.until("it knows again", () => cluster.status(0).cause === "removed")
})

test("a device is believed although it cannot be known whether the entry that admitted it was committed", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  const newcomer = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  cluster.member(0).crash()
  await cluster.runFor(5_000)
  await cluster.finish(cluster.at(newcomer).remove(cluster.member(0).id, false))
  await cluster.runFor(5_000)
  for (const at of [1, 2]) cluster.member(at).crash()
  await cluster.runFor(5_000)

  cluster.member(0).start()
  const { entries = [] } = cluster.member(0).disk.content.persisted ?? {}
  expect(entries.some(({ type }) => type === "app")).toBe(true)
  expect(cluster.status(0).leader).toBeNull()

  await cluster.until("it knows", () => cluster.status(0).cause === "removed")
})

test("any member can tell another one that it has left", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  for (const capability of ["full", "witness", "owner-only"] as const)
    await cluster.admit(0, capability)
  await cluster.runFor(5_000)
  // On any other day, this member would be believed.
  cluster.member(1).crash()
  await cluster.until("it is missed", () => cluster.status(0).members[1]?.connected === false)

  await cluster.finish(cluster.at(0).leave())

  expect(cluster.status(0).cause).toBe("removed")
})

test.each([
  ["that came", false],
  ["that got the vote", true],
])(
  "a witness %s while a device was away is followed when another device names it",
  async (_, isKnown) => {
    const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
    if (isKnown) await cluster.admit(0, "witness")
    await cluster.runFor(1_000)
    cluster.member(1).crash()
    if (!isKnown) await cluster.admit(0, "witness")
    // Members don't leave their vote to one that has only just started.
    await cluster.runFor(11_000)
    await cluster.finish(cluster.at(0).suspend())
    const voters = cluster.status(0).members.filter(({ role }) => role === "voter")
    expect(voters.map(({ name }) => name)).toEqual(["m2"])
    cluster.at(0).resume()
    cluster.demand(0, true)
    await cluster.until("there is a newer token", () => cluster.at(0).token()?.generation === 2)

    cluster.member(1).start()

    await cluster.until("it has that one", () => cluster.at(1).token()?.generation === 2)
  },
)

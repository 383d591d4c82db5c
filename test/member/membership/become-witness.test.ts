import { expect, test } from "vitest"

import { HOUR_MS, MINUTE_MS, Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const keyOfHead = (cluster: Scenario, at: number) => cluster.state(at).pair?.refreshBox.key

test("a member that becomes a witness keeps only tokens that are out of use", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const witness = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))

  await cluster.finish(cluster.at(witness).renounce())

  // The leader is the only member that may refresh. A member that may not refresh asks it to.
  await cluster.until("the other one refreshed", () => cluster.heads()[0] === "1.2")
  expect(cluster.heads()[witness]).toBe("-")
})

test.for([false, true])(
  "the only full member refreshes alone after the leader has become a witness (storage: %s)",
  async (hasStorageWitness) => {
    const home = await Scenario.withDevices({ invited: ["full"], hasStorageWitness })
    const [witness, user] = [home.device(0), home.device(1)]
    expect(witness.status().leader).toBe(witness.member.id)
    await home.finish(witness.application.session.becomeWitness())
    await home.runFor(MINUTE_MS)

    // It doesn't wait for a successor to its vote either.
    const closingFromMs = home.nowMs
    await home.finish(user.shutDown())
    expect(home.nowMs - closingFromMs).toBeLessThan(1_000)
    await home.finish(witness.shutDown())
    await home.runFor(3 * HOUR_MS)
    await home.finish(user.start())
    home.connect()

    await expect(home.getToken(user)).resolves.toMatchObject({ generation: 3 })
  },
)

test("when the leader is a witness, another member makes the new keys after a removal", async () => {
  const cluster = await Scenario.loggedIn()
  const witness = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
  const [leaves, stays] = [0, 1, 2].filter((at) => at !== witness) as [number, number]

  await cluster.finish(cluster.at(witness).renounce())
  await cluster.until("they refreshed", () =>
    [leaves, stays].every((at) => cluster.at(at).token()?.generation === 2),
  )
  expect(cluster.status(stays).leader).toBe(cluster.member(witness).id)
  expect(keyOfHead(cluster, witness)).toBe(3)

  await cluster.finish(cluster.at(leaves).leave())
  cluster.demand(stays)
  await cluster.until("it refreshed", () => cluster.at(stays).token()?.generation === 3)
  await cluster.until("the witness has a pair under them", () => keyOfHead(cluster, witness) === 4)
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 2, sentTwice: 0 })
})

test("a pair that a member received without a quorum is in the log before the member becomes a witness", async () => {
  const policy = { type: "multi-use" } as const
  const cluster = await Scenario.loggedIn({ policy, lifetimeSeconds: 120 })
  const [alone = "", ...others] = cluster.members.map(({ id }) => id)
  cluster.world.network.partition([[alone], others])
  await cluster.runFor(5_000)
  for (const generation of [2, 3, 4]) {
    cluster.demand(0, true)
    await cluster.until(
      "it refreshed",
      () => cluster.at(0).token()?.generation === generation,
      60_000,
    )
  }
  const token = cluster.at(0).token()?.accessToken

  const renounced = cluster.at(0).renounce()
  cluster.world.network.heal()
  await cluster.until("the others have it", () => cluster.at(1).token()?.accessToken === token)
  await cluster.finish(renounced)

  expect(cluster.status(0).members[0]).toMatchObject({ capability: "witness" })
})

test.each([0, 1])(
  "an owner-only member gets a new token from the other laptop while laptop %i is away",
  async (away) => {
    const cluster = await Scenario.loggedIn({ members: 2 })
    const witness = await cluster.admit(0, "witness")
    const reader = await cluster.admit(0, "owner-only")
    await cluster.runFor(2 * 3_600_000)
    await cluster.finish(cluster.at(away).suspend())
    cluster.member(away).crash()
    await cluster.runFor(5_000)
    const before = cluster.at(reader).token()?.generation ?? 0

    cluster.demand(reader, true)

    await cluster.until(
      "it has a newer one",
      () => cluster.at(reader).token()?.generation === before + 1,
    )
    expect(cluster.at(witness).token()).toBeNull()
  },
)

// A machine that loses power closes no connection. The others notice its silence, and then check
// their links.

import { expect, test } from "vitest"

import type { MemberId } from "../../../src/core/refresh/types.ts"
import { losing } from "../../helpers/lossy-release.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

test("a member whose leader has stopped answering checks the connections that are still open", async () => {
  const cluster = new Scenario()
  const { network } = cluster.world
  const asked = new Set<MemberId>()
  const transport = network.transport.bind(network)
  network.transport = (self, options) => {
    const made = transport(self, options)
    return { ...made, kick: () => (asked.add(self), made.kick()) }
  }
  for (const member of cluster.members) member.start()
  const leaders = (): Set<MemberId | null> =>
    new Set(cluster.running.map((one) => one.status().leader))
  await cluster.until("all have a leader", () => leaders().size === 1 && !leaders().has(null))
  const [leader] = leaders()
  expect(asked.size).toBe(0)

  cluster.members.find(({ id }) => id === leader)?.sleep()
  // As long as no member needs the leader, its absence goes unnoticed.
  const [other] = cluster.running
  void other?.configure(cluster.settings(), null)
  await cluster.until(
    "somebody else leads",
    () => ![...leaders()].some((one) => one === leader || one === null),
  )

  expect(asked).toEqual(new Set(cluster.members.map(({ id }) => id).filter((id) => id !== leader)))
})

test("an idle member catches up if its leader has gone, and it doesn't know the new one", async () => {
  let deaf: MemberId | null = null
  const programs = [losing((to) => to === deaf)]
  const options = { members: 1, learners: 2, lifetimeSeconds: 7_200, programs }
  const cluster = await Scenario.loggedIn(options)
  await cluster.runFor(60_000)
  deaf = cluster.member(1).id
  const newcomer = await cluster.admit(0)
  await cluster.runFor(15 * 60_000)
  cluster.member(2).crash()
  await cluster.runFor(60_000)
  await cluster.finish(cluster.at(0).suspend())
  await cluster.runFor(60_000)
  cluster.member(2).start()
  await cluster.runFor(5 * 60_000)
  expect(cluster.status(2).leader).toBe(cluster.member(newcomer).id)
  cluster.member(0).sleep()
  deaf = null

  cluster.demand(newcomer, true)
  await cluster.runFor(30_000)

  expect(cluster.heads()).toEqual(["1.2", "1.2", "1.2"])
})

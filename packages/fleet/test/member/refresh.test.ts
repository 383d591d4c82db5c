// @module-tag smoke

import { expect, test } from "vitest"
import { tokenFor } from "../../../../src/core/ports/coordinator.ts"
import { apiOf } from "../../../../cluster/simulate/world/server.ts"
import { Fleet } from "./fleet.ts"

test("all processes of a fleet have the new token after one refresh", async () => {
  const fleet = new Fleet({ processes: 3 })
  await fleet.logIn()

  fleet.need(1)
  await fleet.runFor(1_000)

  expect(fleet.generations()).toEqual([2, 2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
})

test("processes that ask for a new token at once cost one refresh", async () => {
  const fleet = new Fleet({ processes: 5 })
  await fleet.logIn()

  for (let at = 0; at < 5; at += 1) fleet.need(at)
  await fleet.runFor(2_000)

  expect(fleet.generations()).toEqual([2, 2, 2, 2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
})

test("processes of a fleet that need tokens for two APIs make one request for each, and all have both", async () => {
  const targets = [{ resource: "https://notes.example" }, { resource: "https://photos.example" }]
  const fleet = new Fleet({ processes: 3 })
  await fleet.logIn({ targets, terms: { parameters: [] } })

  targets.forEach((target, at) =>
    fleet.login(at + 1).demand({ epoch: 1, generation: 0, force: false, target }),
  )
  await fleet.runFor(5_000)

  const apis = fleet.world.processes.map(({ login }) =>
    targets.map((target) => apiOf(tokenFor(login?.token() ?? null, target)?.accessToken ?? "")),
  )
  const named = targets.map(({ resource }) => resource)
  expect(apis).toEqual([named, named, named])
  expect(fleet.world.server.counts).toMatchObject({ posts: 2, sentTwice: 0 })
})

test("at an idempotent server, a lost request of a login with two APIs isn't taken over", async () => {
  const target = { resource: "https://notes.example" }
  const fleet = new Fleet({ processes: 2, policy: { type: "idempotent" } })
  await fleet.logIn({ targets: [target], terms: { parameters: [] } })
  fleet.world.server.setFaults({ failsAfterCommit: true })
  fleet.login(0).demand({ epoch: 1, generation: 0, force: false, target })
  await fleet.runFor(5_000)

  fleet.need(1, true)
  await fleet.runFor(60_000)

  expect(fleet.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
  const preview = fleet.login(1).run("take-over", { preview: true })
  await fleet.runFor(1_000)
  expect(await preview).toMatchObject({ type: "risky" })
})

test("a process of a fleet renews the token of a second API before it ends, if a caller has used it", async () => {
  const target = { resource: "https://notes.example" }
  const fleet = new Fleet({ processes: 3 })
  await fleet.logIn({ targets: [target], terms: { parameters: [] } })
  fleet.login(1).demand({ epoch: 1, generation: 0, force: false, target })
  await fleet.runFor(5_000)
  const generation = (): number => tokenFor(fleet.login(2).token() ?? null, target)?.generation ?? 0
  const first = generation()
  expect(first).toBeGreaterThan(0)

  fleet.login(1).used(target)
  await fleet.runFor(500_000)

  expect(generation()).toBeGreaterThan(first)
  expect(fleet.world.server.counts).toMatchObject({ sentTwice: 0 })
})

test("where the server rejects one process because of its network, a process in another network refreshes at once", async () => {
  const fleet = new Fleet({ processes: 2 })
  await fleet.logIn()
  fleet.world.server.setFaults({ refusedPlaces: ["cafe1"] })
  fleet.process(0).network = "cafe1"

  fleet.need(0)
  await fleet.runFor(5_000)
  expect(fleet.generations()).toEqual([1, 1])
  expect(fleet.world.server.counts.posts).toBe(1)

  fleet.need(0)
  fleet.need(1)
  await fleet.runFor(5_000)
  expect(fleet.generations()).toEqual([2, 2])
  expect(fleet.world.server.counts).toMatchObject({ posts: 2, sentTwice: 0 })
})

test("a fleet whose server rejected an early refresh asks again only when the token has ended", async () => {
  const fleet = new Fleet({ processes: 2 })
  await fleet.logIn()
  fleet.world.server.setFaults({ refusesEarly: true })

  for (let times = 0; times < 5; times += 1) {
    fleet.need(times % 2, true)
    await fleet.runFor(60_000)
  }
  expect(fleet.generations()).toEqual([1, 1])
  expect(fleet.world.server.counts.posts).toBe(1)

  await fleet.runFor(302_000)
  expect(fleet.generations()).toEqual([2, 2])

  fleet.need(1, true)
  await fleet.runFor(60_000)
  expect(fleet.world.server.counts.posts).toBe(2)
})

test("subscribers of a fleet's login hear that it has stopped in their process", async () => {
  const fleet = new Fleet({ processes: 2 })
  await fleet.logIn()
  const stages: string[] = []
  fleet.login(0).subscribe((event) => {
    if (event.type === "status") stages.push(`${event.status.stage} ${event.status.cause}`)
  })

  fleet.login(0).stop(new Error("the journal can't be written"))
  await fleet.runFor(1_000)

  expect(stages.at(-1)).toMatch(/store_failed/)
  expect(fleet.stages()[1]).toBe("ready")
})

test("a process whose caller waits while the login is in doubt finds the new login, although the notice was lost", async () => {
  const fleet = new Fleet({ processes: 2 })
  await fleet.logIn()
  fleet.world.server.setFaults({ failsAfterCommit: true })
  fleet.need(0)
  fleet.need(1)
  await fleet.runFor(700_000)
  expect(fleet.stages()).toEqual(["connecting in_doubt", "connecting in_doubt"])

  fleet.world.server.setFaults({ failsAfterCommit: false })
  fleet.world.setStore({ noticeLost: 1 })
  await fleet.logIn()
  await fleet.runFor(60_000)

  expect(fleet.process(1).login?.token()?.epoch).toBe(2)
})

// One login has tokens for several APIs and is used on several devices. The tests are simulated,
// because clocks and crashes matter.

import { expect, test } from "vitest"
import type { TokenTarget } from "../../src/core/oauth/targets.ts"
import { tokenFor } from "../../src/core/ports/coordinator.ts"
import { LOST_TARGETS, runLostTarget } from "../../cluster/simulate/lost-targets.ts"
import { apiOf } from "../../cluster/simulate/world/server.ts"
import {
  IGNORE_ALL,
  type Sending,
  type SimulatedMember,
} from "../../cluster/simulate/world/watch.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"

const NOTES = { resource: "https://notes.example" }
const PHOTOS = { resource: "https://photos.example" }
const MINUTE_MS = 60_000

async function loggedIn(options: ScenarioOptions = {}): Promise<Scenario> {
  const cluster = await Scenario.loggedIn(options)
  await cluster.login(0, { targets: [NOTES, PHOTOS] })
  await cluster.until("all have the login", () => cluster.all("2.1"))
  return cluster
}

/** A caller at this member needs a newer token for the API than the member has. */
function ask(cluster: Scenario, at: number, target: TokenTarget): void {
  const coordinator = cluster.at(at)
  const generation = tokenFor(coordinator.token(), target)?.generation ?? 0
  coordinator.demand({ epoch: 2, generation, force: false, target })
}

const has = (cluster: Scenario, target: TokenTarget): boolean =>
  cluster.running.every((one) => apiOf(tokenFor(one.token(), target)?.accessToken ?? "") !== null)

test("devices that need tokens for two APIs at the same time cause two requests, one after the other", async () => {
  const cluster = await loggedIn()

  ask(cluster, 0, NOTES)
  ask(cluster, 1, PHOTOS)
  ask(cluster, 2, NOTES)
  await cluster.until("all have both", () => has(cluster, NOTES) && has(cluster, PHOTOS))
  await cluster.runFor(MINUTE_MS)

  expect(cluster.heads()).toEqual(["2.3", "2.3", "2.3"])
  expect(cluster.world.server.counts).toMatchObject({ posts: 2, sentTwice: 0, revoked: 0 })
})

test("a token that is used for an API is refreshed once before it expires, and no timer remains after that", async () => {
  const cluster = await loggedIn({ members: 1, lifetimeSeconds: 600 })
  ask(cluster, 0, NOTES)
  await cluster.until("it has the token", () => has(cluster, NOTES))
  const first = tokenFor(cluster.at(0).token(), NOTES)
  await cluster.runFor(MINUTE_MS)

  cluster.at(0).used(NOTES)
  await cluster.runFor(9 * MINUTE_MS - 1_000)

  const next = tokenFor(cluster.at(0).token(), NOTES)
  expect(next?.generation).toBeGreaterThan(first?.generation ?? Infinity)
  expect(next?.expiresAtMs).toBeGreaterThan(first?.expiresAtMs ?? Infinity)
  const { posts } = cluster.world.server.counts
  await cluster.runFor(30 * MINUTE_MS)
  expect(cluster.world.server.counts.posts - posts).toBeLessThanOrEqual(1)
})

test("if an application dies during a request for one API, the next process gets that API's token", async () => {
  const cluster = await loggedIn({ members: 1 })
  const member = cluster.member(0)
  member.dieInNextPost(() => member.crash(), 20)

  ask(cluster, 0, NOTES)
  await cluster.until("it has died", () => !member.running)
  await cluster.runFor(MINUTE_MS)
  member.start()
  await cluster.until("it has the token", () => has(cluster, NOTES))

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
})

test("a member that takes over a lost request repeats it exactly, whatever its own callers need", async () => {
  const sent: (string | null | undefined)[] = []
  const leaves = ({ api }: Sending): void => void sent.push(api)
  const cluster = await loggedIn({
    policy: { type: "multi-use" },
    watch: { ...IGNORE_ALL, leaves },
  })
  const member = cluster.member(1)
  member.dieInNextPost(() => member.crashMachine(), 20)

  ask(cluster, 1, NOTES)
  await cluster.until("it has died", () => !member.running)
  ask(cluster, 0, PHOTOS)
  await cluster.until(
    "the others have both",
    () => has(cluster, NOTES) && has(cluster, PHOTOS),
    300_000,
  )

  expect(sent.slice(0, 3)).toEqual([NOTES.resource, NOTES.resource, PHOTOS.resource])
  expect(cluster.world.server.counts.revoked).toBe(0)
})

test.each(LOST_TARGETS)("the holder's successor asks for the same API: %j", async (lost) => {
  await expect(runLostTarget(lost)).resolves.toBeUndefined()
})

/**
 * The second of two refreshes begins before the members store the snapshot after the first one. So
 * the snapshot contains the second refresh lock, and no log has an entry for it. The member that
 * sends the request with the number `deadly` dies before it gets the response.
 */
async function lostInARow(deadly: number) {
  const sent: (string | null | undefined)[] = []
  const leaves = ({ api }: Sending): void => {
    sent.push(api)
    // The server uses up the refresh token, but answers that it has failed.
    cluster.world.server.setFaults({ failsAfterCommit: sent.length === 2 && deadly > 2 })
  }
  const cluster = await loggedIn({
    lifetimeSeconds: 3_600,
    policy: { type: "multi-use" },
    watch: { ...IGNORE_ALL, leaves: (one) => leaves(one) },
  })
  await cluster.runFor(12 * MINUTE_MS)
  ask(cluster, 0, NOTES)
  ask(cluster, 0, PHOTOS)
  await cluster.until("the one before has left", () => sent.length === deadly - 1)
  const dead: SimulatedMember[] = []
  for (const member of cluster.members)
    member.dieInNextPost(() => {
      if (dead.push(member) === 1) member.crashMachine()
    }, 25)
  await cluster.until("who sends it dies", () => dead.length > 0, 10 * MINUTE_MS)
  await cluster.runFor(500)
  return { cluster, sent, dead: dead[0]?.id ?? "" }
}

async function startAnew(cluster: Scenario): Promise<void> {
  const running = cluster.members.filter((member) => member.running)
  for (const member of running) member.crash()
  for (const member of running) member.start()
  await cluster.until("there is a leader", () =>
    cluster.running.every((one) => one.status().leader !== null),
  )
}

test("after a restart, members repeat a lost request even if only their snapshot contains its refresh lock", async () => {
  const { cluster, sent } = await lostInARow(3)

  await startAnew(cluster)
  for (const { at, running } of cluster.members) if (running) ask(cluster, at, PHOTOS)
  await cluster.until("the others have that, too", () => has(cluster, PHOTOS), 10 * MINUTE_MS)

  expect(sent).toEqual([NOTES, PHOTOS, PHOTOS, PHOTOS].map(({ resource }) => resource))
  expect(cluster.world.server.counts.revoked).toBe(0)
})

test("a lost request whose refresh lock only a snapshot contains is repeated even if its sender was removed", async () => {
  const { cluster, sent, dead } = await lostInARow(2)

  await startAnew(cluster)
  await cluster.finish(cluster.running[0]?.remove(dead, true) ?? Promise.reject())
  for (const { at, running } of cluster.members) if (running) ask(cluster, at, NOTES)
  await cluster.until("the others have photos, too", () => has(cluster, PHOTOS), 10 * MINUTE_MS)

  expect(sent.slice(0, 3)).toEqual([NOTES, PHOTOS, PHOTOS].map(({ resource }) => resource))
  expect(cluster.world.server.counts.revoked).toBe(0)
})

test("if the sender of a lost request is removed, the next member repeats the request", async () => {
  const sent: (string | null | undefined)[] = []
  const leaves = ({ api }: Sending): void => void sent.push(api)
  const cluster = await loggedIn({
    policy: { type: "multi-use" },
    watch: { ...IGNORE_ALL, leaves },
  })
  const [, holder] = cluster.members
  holder?.dieInNextPost(() => holder.crashMachine(), 20)
  ask(cluster, 1, NOTES)
  await cluster.until("it has died", () => holder?.running === false)

  await cluster.finish(cluster.at(0).remove(holder?.id ?? "", true))
  ask(cluster, 2, PHOTOS)
  await cluster.until("the others have that, too", () => has(cluster, PHOTOS), 300_000)

  expect(sent.slice(0, 3)).toEqual([NOTES.resource, NOTES.resource, PHOTOS.resource])
  expect(cluster.world.server.counts.revoked).toBe(0)
})

test("a request for a token from before a new login does not refresh the new login", async () => {
  const cluster = await loggedIn({ members: 1 })
  for (const _ of [1, 2, 3]) {
    cluster.demand(0)
    await cluster.runFor(MINUTE_MS)
  }
  cluster.world.server.setFaults({ unavailable: true })
  cluster.demand(0)
  await cluster.runFor(5_000)
  cluster.world.server.setFaults({ unavailable: false })

  await cluster.login(0, { targets: [NOTES, PHOTOS] })
  await cluster.runFor(5 * MINUTE_MS)

  expect(cluster.heads()).toEqual(["3.1"])
})

test("a device that may not refresh gets a token for each API through a device that may", async () => {
  const cluster = await loggedIn({ members: 1 })
  const at = await cluster.admit(0, "owner-only")
  await cluster.until("it has the login", () => cluster.all("2.1"))

  ask(cluster, at, NOTES)
  await cluster.until("both have the token", () => has(cluster, NOTES))
  await cluster.runFor(10 * MINUTE_MS)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
})

test("a lost request isn't resent after a takeover has sent the token for another API", async () => {
  const sent: (string | null | undefined)[] = []
  const leaves = ({ api }: Sending): void => void sent.push(api)
  const cluster = await loggedIn({
    lastResort: "resend",
    lifetimeSeconds: 300,
    watch: { ...IGNORE_ALL, leaves },
  })
  const { network } = cluster.world
  await cluster.runFor(5_000)
  cluster.world.setRoute({ requestLost: 1 })
  ask(cluster, 1, NOTES)
  await cluster.until("it has left", () => sent.length === 1)
  const member = cluster.member(1)
  member.crashCourier()
  await cluster.runFor(5_000)
  network.partition(cluster.members.map(({ id }) => [id]))
  member.crash()
  member.start()
  await cluster.runFor(10_000)
  await cluster.finish(cluster.at(1).takeOver(false))
  await cluster.until("the takeover has left", () => sent.length === 2)
  member.crashCourier()
  network.heal()

  for (let minutes = 0; minutes < 10; minutes += 1) {
    ask(cluster, 1, NOTES)
    await cluster.runFor(MINUTE_MS)
  }

  expect(sent).toEqual([NOTES.resource, null])
})

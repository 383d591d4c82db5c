// Members that have lost their log: each way to notice it, and how they come back under a new ID.

import { expect, test } from "vitest"

import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import {
  StaleDiskGuard,
  type StaleDiskGuardOptions,
} from "../../../src/member/membership/old-disk.ts"
import { Rejoin, type RejoinOptions } from "../../../src/member/membership/rejoin.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const incarnations = (cluster: Scenario, seenBy: number): readonly string[] =>
  cluster.status(seenBy).members.map(({ id, name, role }) => `${name}.${id.split(".")[1]} ${role}`)

test("a member that restarts from an older backup is recognised by what it had acknowledged, and gets the log again", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  const backup = cluster.member(2).disk.image()
  cluster.demand(0, true)
  await cluster.until("all have the next pair", () => cluster.all("1.2"))
  await cluster.runFor(1_000)

  cluster.member(2).restore(backup)
  cluster.member(2).start()

  await cluster.until("it is somebody new", () => cluster.member(2).id.endsWith(".2"))
  await cluster.until(
    "it has the newest pair",
    () => cluster.heads().length === 3 && cluster.all("1.2"),
  )
  await cluster.runFor(15_000)
  expect(incarnations(cluster, 0)).toEqual(["m0.1 voter", "m1.1 voter", "m2.2 voter"])
  cluster.demand(2, true)
  await cluster.until("it refreshes with the others", () => cluster.all("1.3"))
  expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0 })
})

test("the open refresh lock of a member that restarts from a backup is in doubt, and its token is not sent again", async () => {
  const cluster = await Scenario.loggedIn({ lastResort: "resend", lifetimeSeconds: 300 })
  await cluster.runFor(1_000)
  const holder = cluster.members.findIndex(({ id }) => id !== cluster.status(0).leader)
  const backup = cluster.member(holder).disk.image()
  cluster.demand(holder, true)
  await cluster.until("the token was sent", () => cluster.world.server.counts.posts === 1)

  cluster.member(holder).restore(backup)
  cluster.member(holder).start()
  await cluster.until("it is somebody new", () => cluster.member(holder).id.endsWith(".2"))
  await cluster.runFor(600_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0 })
  expect(cluster.stages()).toEqual(Array.from({ length: 3 }, () => "connecting in_doubt"))
})

test("a member that keeps claiming to have lost its disk is readmitted only now and then, and can be removed", async () => {
  const cluster = await Scenario.loggedIn()
  const at = await cluster.admit(0, "witness")
  await cluster.runFor(5_000)
  const { id } = cluster.member(at)
  cluster.member(at).crash()
  const transport = cluster.world.network.transport(id)
  await transport.start({ message: () => {}, peer: () => {} })
  await cluster.runFor(1_000)
  const incarnation = (): number => Number(cluster.status(1).members.at(-1)?.id.split(".")[1])

  for (let times = 0; times < 50; times += 1) {
    transport.send(cluster.member(0).id, { type: "return" })
    await cluster.runFor(50)
  }
  expect(incarnation()).toBe(2)
  await cluster.runFor(60_000)
  transport.send(cluster.member(0).id, { type: "return" })
  await cluster.until("it is let in again", () => incarnation() === 3)

  await cluster.finish(cluster.at(1).remove(cluster.status(1).members.at(-1)?.id ?? "", false))
  expect(cluster.status(1).members).toHaveLength(3)
})

// The disk may or may not have the admission. That is only known after the store was opened again.
test.each([true, false])(
  "a member whose disk rejected its admission doesn't ask for another one, and is back after a restart (written: %s)",
  async (written) => {
    const cluster = await Scenario.loggedIn()
    await cluster.runFor(1_000)
    const member = cluster.member(2)
    const backup = member.disk.image()
    cluster.demand(0, true)
    await cluster.until("all have the next pair", () => cluster.all("1.2"))
    await cluster.runFor(1_000)
    member.restore(backup)
    member.start()
    await cluster.until("it has noted that its log is lost", () => {
      return member.disk.content.blobs.get("removed")?.[0] === 2
    })
    member.disk.plan(1, { type: "io-error", written })

    await cluster.runFor(300_000)
    expect(member.broken).toBe(true)
    expect(incarnations(cluster, 0)).toContainEqual(expect.stringMatching(/^m2\.2 /))
    member.crash()
    member.start()

    await cluster.until(
      "it is back",
      () => cluster.running.length === 3 && cluster.all("1.2"),
      90_000,
    )
    cluster.demand(2, true)
    await cluster.until("it refreshes with the others", () => cluster.all("1.3"))
    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0 })
  },
)

test("a member that lost its log believes that it was removed 70 s after it last asked to be admitted, and not before", () => {
  const scheduler = virtualScheduler()
  let connected = ["other.1"]
  const members = [{ id: "other.1", capability: "full" }]
  const options = {
    self: "own.1",
    clock: memberClock(scheduler),
    runner: { close: () => {}, status: {} },
    storage: { readBlob: () => Uint8Array.of(2), writeBlob: () => {} },
    views: { written: () => ({ state: { members } }) },
    peers: { connected: () => connected },
    transport: { send: () => {} },
    trust: { believes: () => true },
    logLost: () => {},
  } as unknown as RejoinOptions & StaleDiskGuardOptions
  const rejoin = new Rejoin({ ...options, oldDisk: new StaleDiskGuard(options) })
  rejoin.startRejoin()

  // The member asks every 35 s. The member that admitted it rejects its old ID, and the response
  // may still be on its way.
  scheduler.runFor(1_000_000)
  expect(rejoin.mayBeReadmitted).toBe(true)

  connected = []
  scheduler.runFor(70_000)
  expect(rejoin.mayBeReadmitted).toBe(false)
})

test("a member that is closed while it waits to be admitted again asks no other member any more", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  const member = cluster.member(2)
  const backup = member.disk.image()
  cluster.demand(0, true)
  await cluster.until("all have the next pair", () => cluster.all("1.2"))
  member.restore(backup)
  member.start()
  await cluster.until("it has noted that its log is lost", () => {
    return member.disk.content.blobs.get("removed")?.[0] === 2
  })
  cluster.member(0).sleep()
  cluster.member(1).sleep()

  void cluster.at(2).close()
  await cluster.runFor(60_000)
  cluster.member(0).crash()
  cluster.member(1).crash()
  await cluster.runFor(3_600_000)

  expect(cluster.world.scheduler.pending).toBe(0)
})

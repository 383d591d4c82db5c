// A device has read in the storage, or in its own log, that its token was used, and can't apply
// that. No consent lets it, or a peer that asks it, send the token.
// @module-tag long

import { describe, expect, test } from "vitest"

import { type DevicesOptions, HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import type { SimulatedStorage } from "../../cluster/simulate/world/witness-storage.ts"
import { StorageError } from "../../src/core/ports/witness-storage.ts"
import { advise } from "../../src/core/status/advice.ts"
import { Apart } from "./storage-household.ts"

const MINUTE_MS = 60_000
const EAGER = { fallback: "eager" } as const

const TROUBLES = {
  "refuses writes": (storage: SimulatedStorage) => {
    storage.refusal = (call) => (call === "write" ? new StorageError("denied") : null)
  },
  "takes minutes to write": (storage: SimulatedStorage) => {
    storage.writeMs = 4 * MINUTE_MS
  },
}

function repair(storage: SimulatedStorage): void {
  storage.refusal = () => null
  storage.writeMs = null
}

async function paired(options: Partial<DevicesOptions> = {}): Promise<Apart> {
  const home = await Scenario.withDevices({
    invited: ["full"],
    hasStorageWitness: true,
    ...options,
  })
  return new Apart(home)
}

/** The desk has refreshed and is off. The laptop has started since the storage's trouble began. */
async function behind(
  options: Partial<DevicesOptions> = {},
  trouble: keyof typeof TROUBLES = "refuses writes",
): Promise<Apart> {
  const apart = await paired(options)
  await apart.leaveLaptopBehind()
  TROUBLES[trouble](apart.storage)
  await apart.open(apart.laptop)
  return apart
}

const postsOf = ({ home }: Apart): number => home.world.server.counts.posts
const takeOver = (apart: Apart, preview: boolean): Promise<unknown> =>
  apart.run(apart.laptop, "take-over", { preview })

describe.for(Object.keys(TROUBLES) as (keyof typeof TROUBLES)[])("a storage that %s", (trouble) => {
  test.for([
    ["eager", EAGER],
    ["eager at a server that rejects a reuse", { ...EAGER, policy: { type: "reject" } }],
    ["a takeover", {}],
  ] as const)("%s sends nothing, and gets a token when it works again", async ([, options]) => {
    const apart = await behind(options, trouble)
    const posts = postsOf(apart)

    for (const preview of [true, false])
      await expect(takeOver(apart, preview)).rejects.toMatchObject({ code: "NO_QUORUM" })
    expect(await apart.getsToken(apart.laptop, 2 * MINUTE_MS)).toBe(false)
    expect(postsOf(apart)).toBe(posts)

    repair(apart.storage)
    expect(await apart.getsToken(apart.laptop, 5 * MINUTE_MS)).toBe(true)
    expect(await apart.visits(apart.desk, apart.laptop)).toEqual([true, true])
    expect(apart.harm).toEqual([])
  })
})

test("the error and the status name the storage's problem", async () => {
  const apart = await behind(EAGER)

  await expect(takeOver(apart, true)).rejects.toThrow(
    /another device has refreshed.*the storage denies access/,
  )
  await apart.getsToken(apart.laptop, MINUTE_MS)
  expect(apart.laptop.status()).toMatchObject({ stage: "connecting", cause: "no_quorum" })
  expect(advise(apart.laptop.status()).steps[0]).toEqual({ type: "fix-storage", problem: "denied" })
})

test.for([EAGER, {}])("a recovery continues with the storage's token (%j)", async (options) => {
  const apart = await behind(options)
  await apart.getsToken(apart.laptop)

  expect(await apart.run(apart.laptop, "recover", { preview: false })).toMatchObject({
    type: "possible",
  })

  await apart.home.runFor(5_000)
  expect(await apart.getsToken(apart.laptop, 5 * MINUTE_MS)).toBe(true)
  expect(apart.harm).toEqual([])
})

test("a consent from before the read doesn't cover the token either", async () => {
  const apart = await paired()
  const { laptop, storage } = apart
  await apart.leaveLaptopBehind()
  const posts = postsOf(apart)
  laptop.member.offline = true
  await apart.open(laptop)
  expect(await takeOver(apart, false)).toMatchObject({ type: "risky" })

  TROUBLES["refuses writes"](storage)
  laptop.member.offline = false

  expect(await apart.getsToken(laptop, 3 * MINUTE_MS)).toBe(false)
  expect(postsOf(apart)).toBe(posts)
})

test("a holder that was overruled gets no takeover under its own lock, and is offered none", async () => {
  const apart = await paired()
  const { desk, home, laptop, storage } = apart
  await apart.meetUnderDesk()
  home.world.server.setFaults({ outage: { status: 502 } })
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.runUntil(() => laptop.status().inDoubtSince !== null, home.nowMs + MINUTE_MS)
  storage.unreachableFrom.add(laptop.member)
  laptop.place = "away"
  home.connect()
  home.world.server.setFaults({ outage: null })
  await home.runFor(2 * HOUR_MS)
  await apart.run(desk, "take-over", { preview: false })
  expect(await apart.getsToken(desk)).toBe(true)
  apart.off(desk)
  const posts = postsOf(apart)
  await apart.getsToken(laptop)
  expect(laptop.status().takeoverAdvised).toBe(true)

  TROUBLES["refuses writes"](storage)
  storage.unreachableFrom.clear()

  await takeOver(apart, false)
  expect(await apart.getsToken(laptop, 3 * MINUTE_MS)).toBe(false)
  await expect(takeOver(apart, false)).rejects.toMatchObject({ code: "NO_QUORUM" })
  expect(laptop.status().takeoverAdvised).toBeUndefined()
  expect(postsOf(apart)).toBe(posts)
})

test("a device without a vote heeds the storage too", async () => {
  const apart = await paired({ ...EAGER, invited: ["full", "full"] })
  const { desk, home } = apart
  await apart.meet()
  const third = home.devices.find((one) => one.status().role === "learner")!
  const voter = third === desk ? apart.laptop : desk
  apart.part()
  expect(await apart.visits(voter)).toEqual([true])

  expect(await apart.visits(third)).toEqual([false])
  expect(apart.harm).toEqual([])
})

test("a server that allows reuse still gets the token", async () => {
  const apart = await behind({ policy: { type: "multi-use" } })

  expect(await takeOver(apart, true)).toEqual({ type: "safe" })
  expect(await apart.getsToken(apart.laptop)).toBe(true)
})

describe("a follower that has written a newer pair, and lost the quorum before its commit", () => {
  async function leftAlone(options = {}): Promise<{ cluster: Scenario; at: number }> {
    const cluster = await Scenario.loggedIn({ ...options, real: false })
    const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
    const at = (leader + 1) % 3
    cluster.demand(leader)
    await cluster.until("it has the entry", () => cluster.state(at).pair?.generation === 2)
    for (const other of cluster.members) if (other.at !== at) other.crash()
    await cluster.runFor(2 * HOUR_MS)
    expect(cluster.at(at).token()?.generation).toBe(1)
    return { cluster, at }
  }

  test.for([EAGER, {}])("sends nothing until another member is back (%j)", async (options) => {
    const { at, cluster } = await leftAlone(options)
    const { counts } = cluster.world.server

    const takeover = cluster.finish(cluster.at(at).takeOver(false))
    await expect(takeover).rejects.toThrow(/another device has refreshed.*needs a quorum/)
    cluster.demand(at)
    await cluster.runFor(MINUTE_MS)
    expect(counts.posts).toBe(1)

    for (const member of cluster.members) member.start()
    await cluster.until("all have that pair", () => cluster.all("1.2"), 2 * MINUTE_MS)
    cluster.demand(at)
    await cluster.until("all have a new token", () => cluster.all("1.3"), 2 * MINUTE_MS)
  })
})

describe("a device without the entry, beside a follower that has written it", () => {
  /** Of five members, two are no quorum. */
  async function leftTogether(options = {}): Promise<{ cluster: Scenario; at: number }> {
    const cluster = await Scenario.loggedIn({ ...options, members: 5, real: false })
    await cluster.runFor(MINUTE_MS)
    const leader = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
    const at = (leader + 2) % 5
    cluster.member(at).crash()
    cluster.demand(leader)
    // The first follower that writes the entry can't know of its commit.
    const first = (): number =>
      cluster.members.findIndex(
        (one) => one.at !== leader && cluster.state(one).pair?.generation === 2,
      )
    await cluster.until("a follower has the entry", () => first() >= 0)
    const follower = first()
    for (const other of cluster.members) if (other.at !== follower && other.at !== at) other.crash()
    await cluster.runFor(2 * HOUR_MS)
    expect(cluster.at(follower).token()?.generation).toBe(1)
    cluster.member(at).start()
    await cluster.runFor(30_000)
    return { cluster, at }
  }

  test("sends no used token in a takeover", async () => {
    const { at, cluster } = await leftTogether()

    await cluster.finish(cluster.at(at).takeOver(false))
    await cluster.runFor(MINUTE_MS)

    expect(cluster.world.server.counts.posts).toBe(1)
    expect(cluster.at(at).token()?.generation).toBe(2)
    for (const member of cluster.members) member.start()
    cluster.demand(at)
    await cluster.until("all have a new token", () => cluster.all("1.3"), 2 * MINUTE_MS)
    expect(cluster.world.server.counts.sentTwice).toBe(0)
  })

  test("continues from the follower's pair with `eager`", async () => {
    const { at, cluster } = await leftTogether(EAGER)

    cluster.demand(at)
    await cluster.runFor(MINUTE_MS)

    expect(cluster.world.server.counts).toMatchObject({ posts: 2, sentTwice: 0 })
    for (const member of cluster.members) member.start()
    await cluster.until("all have its pair", () => cluster.all("1.3"), 2 * MINUTE_MS)
  })
})

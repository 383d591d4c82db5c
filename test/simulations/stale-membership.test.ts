// Membership commands on a device whose state is old, or that race with another device.

import { describe, expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { errorCodeOrNull } from "../../src/core/base/errors.ts"
import type { Session } from "../../src/session/contracts/types.ts"
import { Apart } from "./storage-household.ts"

const sessionOf = (device: Device): Session => device.application.session
const outcomeOf = (call: Promise<unknown>): Promise<string | null> =>
  call.then(() => "success", errorCodeOrNull)

describe("leave", () => {
  test.each([0, 60_000])(
    "a computer without a vote isn't stranded if both voters leave %i ms apart",
    async (apartMs) => {
      const apart = await Apart.paired({ count: 3 })
      const { desk, home, laptop } = apart
      await apart.open(desk)
      await apart.open(laptop)

      const first = outcomeOf(sessionOf(desk).leave())
      await home.runFor(apartMs)
      const outcomes = await home.finish(Promise.all([first, outcomeOf(sessionOf(laptop).leave())]))
      apart.part()

      const remaining = home.devices.find((_, at) => outcomes[at] !== "success")!
      expect(outcomes).toContain("success")
      expect(await apart.visits(remaining)).toEqual([true])
      expect(apart.harm).toEqual([])
    },
  )

  test("of two members that leave at once, one stays for the absent third", async () => {
    const home = await Scenario.withDevices({ invited: ["full", "full"] })
    home.devices[2]!.losePower()
    home.connect()
    await home.runFor(60_000)

    const calls = home.devices.slice(0, 2).map((one) => outcomeOf(sessionOf(one).leave()))

    expect(new Set(await home.finish(Promise.all(calls)))).toEqual(
      new Set(["success", "LAST_VOTER"]),
    )
  })

  test("commits a pair that only this device has first", async () => {
    const apart = await Apart.paired()
    const { desk, home, laptop, storage } = apart
    await home.runFor(2 * HOUR_MS)
    storage.unreachableFrom.add(laptop.member)
    await apart.open(laptop)
    home.world.setRoute({ slowMs: 12_000 })
    const { posts } = home.world.server.counts
    await home.finish(sessionOf(laptop).takeOver())
    await home.runUntil(() => home.world.server.counts.posts > posts, home.nowMs + 60_000)
    storage.unreachableFrom.clear()

    await home.finish(sessionOf(laptop).leave())
    apart.off(laptop)

    expect(await apart.visits(desk)).toEqual([true])
    expect(apart.harm).toEqual([])
  })

  test("waits for its own refresh at a slow storage", async () => {
    const apart = await Apart.paired()
    const { desk, home, laptop, storage } = apart
    await apart.open(laptop)
    storage.callMs = 3_000
    home.world.setRoute({ slowMs: 8_000 })
    void outcomeOf(sessionOf(laptop).getToken({ mode: "force" }))
    await home.runUntil(() => laptop.status().holder !== null, home.nowMs + 60_000)

    await home.finish(sessionOf(laptop).leave())
    apart.off(laptop)

    storage.callMs = 100
    expect(await apart.visits(desk)).toEqual([true])
  })
})

test("the removal of the only voter ends when its vote has moved", async () => {
  const home = await Scenario.withDevices({ invited: ["full"] })
  const voter = home.devices.find((one) => one.status().role === "leader")!
  const other = home.devices.find((one) => one !== voter)!

  await home.finish(sessionOf(other).removeMember(voter.member.id))
  voter.losePower()
  home.connect()
  await home.runFor(2 * HOUR_MS)

  expect(await outcomeOf(home.getToken(other))).toBe("success")
})

describe("a device that begins a refresh during its removal keeps its vote", () => {
  test.each(["apart", "connected"])("%s", async (how) => {
    const apart = await Apart.paired({ count: 3, optsIn: true })
    const { desk, home, storage } = apart
    const third = home.devices[2]!
    if (how === "connected") await apart.meet()
    else for (const device of [desk, third]) await apart.open(device)
    storage.callMs = 1_000
    home.world.setRoute({ slowMs: 20_000 })

    const removal = outcomeOf(sessionOf(desk).removeMember(third.member.id))
    await home.runFor(500)
    const refresh = outcomeOf(sessionOf(third).getToken({ mode: "force", timeoutMs: 60_000 }))

    expect(await home.finish(removal)).toBe("HOLDS_TURN")
    expect(apart.votersOf(desk)).toEqual(["m0", "m1", "m2", "storage"])
    third.place = "elsewhere"
    home.connect()
    expect(await home.finish(refresh)).toBe("success")
  })
})

describe("recover", () => {
  test("is needless if the storage has just returned", async () => {
    const apart = await Apart.paired()
    const { desk, home, laptop, storage } = apart
    await apart.visits(desk)
    storage.unreachableFrom.add(laptop.member)
    await apart.open(laptop)
    await home.runFor(600_000)
    storage.unreachableFrom.clear()

    expect(await home.finish(sessionOf(laptop).recover())).toMatchObject({ type: "needless" })
  })

  test.each(["has no vote", "was restored"])(
    "continues with the storage's newer pair on a computer that %s",
    async (how) => {
      const apart = await Apart.paired({ count: how === "has no vote" ? 3 : 2 })
      const { desk, home } = apart
      const last = home.devices.at(-1)!
      const image = last.member.disk.image()
      await apart.visits(last, desk)
      if (how === "was restored") last.member.restore(image, true)
      await home.runFor(2 * HOUR_MS)
      await apart.open(last)

      const recovery = await home.finish(sessionOf(last).recover())
      await home.runFor(5_000)

      expect(recovery).toMatchObject({ type: "possible", holder: null })
      expect(await apart.visits(last)).toEqual([true])
      expect(apart.harm).toEqual([])
    },
  )

  test("works while a read of the storage hangs", async () => {
    const apart = await Apart.paired()
    const { desk, home, storage } = apart
    // After a change of the URL, a read waits for two timeouts.
    storage.callMs = 40_000
    storage.unreachableFrom.add(desk.member)
    await apart.on(desk)

    expect(await home.finish(sessionOf(desk).recover())).toMatchObject({ type: "possible" })
  })

  test.each([false, true])(
    "awaits the new login after a removal, lock held: %s",
    async (isHeld) => {
      const apart = await Apart.paired()
      const { desk, home, laptop, storage } = apart
      const { counts } = home.world.server
      await apart.open(laptop)
      const before = counts.posts
      if (isHeld)
        sessionOf(laptop)
          .getToken({ mode: "force" })
          .catch(() => {})
      await home.runUntil(() => counts.posts > before, home.nowMs + 60_000)
      apart.off(laptop)
      await apart.open(desk)
      storage.unreachableFrom.add(desk.member)
      apart.off(desk)
      await apart.open(desk)

      await home.finish(sessionOf(desk).recover({ newLogin: true, keep: [] }))
      await home.runFor(2 * HOUR_MS)

      expect(await apart.getsToken(desk)).toBe(false)
      expect(desk.status().cause).toBe("login_awaited")
      expect(counts.posts).toBe(before + Number(isHeld))
      expect(apart.harm).toEqual([])
    },
  )

  test("awaits the new login on a leader that couldn't commit its lock", async () => {
    const home = await Scenario.withDevices({ invited: ["full", "full"] })
    const leader = home.devices.find((one) => one.status().role === "leader")!
    const other = home.devices.find((one) => one !== leader)!
    leader.place = "elsewhere"
    home.connect()
    await outcomeOf(home.getToken(leader, { mode: "force" }))
    await home.getToken(other, { mode: "force" })

    await home.finish(sessionOf(leader).recover({ newLogin: true }))
    await home.runFor(2 * HOUR_MS)

    expect(await outcomeOf(home.getToken(leader))).toBe("LOGIN_REQUIRED")
    expect(home.world.server.counts).toMatchObject({ revoked: 0, sentTwice: 0 })
    expect(leader.status().cause).toBe("login_awaited")
    await home.login(leader)
    expect(await outcomeOf(home.getToken(leader, { mode: "force" }))).toBe("success")
  })

  test("keeps the response to its own request while it awaits the new login", async () => {
    const apart = await Apart.paired()
    const { desk, home, storage } = apart
    await apart.open(desk)
    home.world.setRoute({ slowMs: 8_000 })
    const { posts } = home.world.server.counts
    void outcomeOf(sessionOf(desk).getToken({ mode: "force" }))
    await home.runUntil(() => home.world.server.counts.posts > posts, home.nowMs + 60_000)
    storage.unreachableFrom.add(desk.member)

    const recovery = await home.finish(sessionOf(desk).recover({ newLogin: true }))

    expect(recovery.type).toBe("possible")
    expect(await apart.visits(desk)).toEqual([true])
    expect(apart.harm).toEqual([])
  })

  test.each([{}, { keep: [] }])("holds a token that another recovery used: %j", async (options) => {
    const apart = await Apart.paired({ count: 3 })
    const { desk, home } = apart
    const third = home.devices[2]!
    await apart.open(third)
    await home.finish(sessionOf(third).recover())
    await apart.visits(third)
    await apart.open(desk)

    await home.finish(sessionOf(desk).recover(options))
    await home.runFor(HOUR_MS)
    const { reads } = apart.storage.counts
    await home.runFor(HOUR_MS)
    expect(apart.storage.counts.reads).toBe(reads)

    expect(await apart.getsToken(desk)).toBe(false)
    expect(desk.status().cause).toBe("login_awaited")
    apart.off(desk)
    expect(await apart.visits(desk)).toEqual([false])
    expect(apart.harm).toEqual([])
  })
})

// Two computers share a storage witness and can't reach each other. The desk runs and is idle while
// the laptop acts, so its state is hours old although it reports a quorum.
// @module-tag long

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { endpoint } from "../../cluster/simulate/world/endpoint.ts"
import { StorageError } from "../../src/core/ports/witness-storage.ts"
import { CONFIRM_OPTIONAL_MS } from "../../src/core/refresh/timings.ts"
import { Apart } from "./storage-household.ts"

async function idleDesk(): Promise<Apart> {
  const apart = await Apart.paired()
  await apart.open(apart.desk)
  await apart.open(apart.laptop)
  return apart
}

async function laptopLeaves(apart: Apart): Promise<void> {
  apart.off(apart.laptop)
  await apart.home.runFor(HOUR_MS / 2)
}

async function grantExpires(apart: Apart): Promise<void> {
  const { desk, home, laptop } = apart
  home.world.server.revoke(1)
  await home.runFor(2 * HOUR_MS)
  for (const device of [desk, laptop]) {
    await expect(home.getToken(device)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
    await home.runFor(60_000)
  }
}

async function deskLogsOut(apart: Apart): Promise<void> {
  await apart.run(apart.desk, "logout", {})
  await apart.home.runFor(60_000)
}

/** The laptop gets a new pair, and goes off before the storage has it. */
async function laptopLeavesWithLock(apart: Apart): Promise<void> {
  const { home, laptop, storage } = apart
  const { counts } = home.world.server
  const before = counts.refreshes
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  while (counts.refreshes === before) await home.runFor(5)
  storage.fault = () => "request lost"
  await home.runFor(500)
  apart.off(laptop)
  storage.fault = () => null
  await home.runFor(60_000)
}

async function timeOf({ home }: Apart, work: () => Promise<unknown>): Promise<number> {
  const startMs = home.nowMs
  await work()
  return home.nowMs - startMs
}

function failStorage({ storage }: Apart): void {
  storage.refusal = () => new StorageError("unreachable")
}

describe("before a device reports that a login is needed", () => {
  test("a call that can't wait starts the look for the next call", async () => {
    const apart = await idleDesk()
    const { desk, home, laptop } = apart
    await deskLogsOut(apart)
    await home.login(laptop)
    await laptopLeaves(apart)
    const { session } = desk.application

    expect(() => session.peekToken()).toThrow(expect.objectContaining({ code: "LOGIN_REQUIRED" }))
    await home.runFor(5_000)
    expect(session.peekToken().epoch).toBe(3)
  })

  test("it only reads, at most every 5 s, and not while nobody asks", async () => {
    const apart = await idleDesk()
    const { desk, home, storage } = apart
    await grantExpires(apart)
    const before = { ...storage.counts }

    for (const endMs = home.nowMs + 60_000; home.nowMs < endMs; await home.runFor(100))
      await expect(home.getToken(desk)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
    const reads = storage.counts.reads - before.reads
    expect(reads).toBeGreaterThan(1)
    expect(reads).toBeLessThanOrEqual(12)
    await home.runFor(HOUR_MS)
    expect(storage.counts).toEqual({ ...before, reads: before.reads + reads })
  })

  test("a storage that hangs delays only the first caller, by 5 s", async () => {
    const apart = await idleDesk()
    const { desk, home, storage } = apart
    await deskLogsOut(apart)
    storage.callMs = 60_000
    const ask = (): Promise<void> =>
      expect(home.getToken(desk)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })

    expect(await timeOf(apart, ask)).toBe(5_000)
    expect(await timeOf(apart, ask)).toBe(0)
  })
})

describe("a login", () => {
  test("follows one that the device hadn't heard of, and its confirmation writes nothing", async () => {
    const apart = await idleDesk()
    const { desk, home, laptop, storage } = apart
    await home.login(laptop)
    await laptopLeaves(apart)
    const { writes } = storage.counts

    await home.login(desk)

    expect(await home.getToken(desk)).toMatchObject({ epoch: 3 })
    expect(storage.counts.writes - writes).toBe(1)
  })

  test("opens no page if the storage turns out to be unreachable", async () => {
    const apart = await idleDesk()
    const { desk, home } = apart
    const authorizes = vi.spyOn(home, "userAuthorizes")
    failStorage(apart)

    await expect(
      home.finish(desk.application.session.login({ progress: () => {} })),
    ).rejects.toMatchObject({
      code: "NO_QUORUM",
    })
    expect(authorizes).not.toHaveBeenCalled()
  })

  test("keeps its tokens while it can't be confirmed, and follows the login that turns up", async () => {
    const apart = await idleDesk()
    const { desk, home, laptop, storage } = apart
    const { server } = home.world
    const minted = server.mint(home.nowMs)
    const authorizes = vi.spyOn(home, "userAuthorizes").mockImplementation(() => {
      failStorage(apart)
      return minted
    })
    const login = desk.application.session.login({ progress: () => {} })
    await home.runFor(1_500)
    await home.login(laptop)
    await home.runFor(2 * 60_000)
    expect(authorizes).toHaveBeenCalledOnce()

    storage.refusal = () => null

    expect(await home.finish(login)).toMatchObject({ accessToken: minted.accessToken, epoch: 3 })
    expect(server.isCurrent(minted.refreshToken)).toBe(true)
  })

  test("is answered within 30 s, however late its confirmation comes", async () => {
    const apart = await idleDesk()
    const { desk, home, storage } = apart
    storage.callMs = 25_000
    const logIn = (): Promise<void> =>
      expect(home.login(desk)).rejects.toMatchObject({ code: "NO_QUORUM" })

    expect(await timeOf(apart, logIn)).toBe(30_000)
  })
})

describe("a revocation", () => {
  /** Call this first, because a member copies the endpoint when it starts. */
  function revokedTokens(): readonly unknown[] {
    const spy = vi.spyOn(endpoint, "revoke")
    onTestFinished(() => spy.mockRestore())
    return spy.mock.calls
  }

  async function laptopRefreshes(apart: Apart): Promise<unknown> {
    await apart.home.getToken(apart.laptop, { mode: "force" })
    await apart.home.runFor(10_000)
    await laptopLeaves(apart)
    return expect.arrayContaining([apart.home.world.server.currentOf(1)])
  }

  test.for([1_000, 3_000])("names the newest token, with storage calls of %i ms", async (ms) => {
    const revoked = revokedTokens()
    const apart = await idleDesk()
    const newest = await laptopRefreshes(apart)
    apart.storage.callMs = ms

    expect(await apart.run(apart.desk, "revoke", {})).toBe(true)
    expect(revoked).toContainEqual(newest)
  })

  test("names a token that only the device's journal has, before it returns", async () => {
    const revoked = revokedTokens()
    const apart = await idleDesk()
    await laptopLeavesWithLock(apart)
    const newest = apart.home.world.server.currentOf(1)
    await apart.on(apart.laptop)

    expect(await apart.run(apart.laptop, "revoke", {})).toBe(true)
    expect(revoked).toContainEqual(expect.arrayContaining([newest]))
  })

  test("without the storage is sent at once, and the newest token follows later", async () => {
    const revoked = revokedTokens()
    const apart = await idleDesk()
    const { desk, home, storage } = apart
    const newest = await laptopRefreshes(apart)
    failStorage(apart)

    expect(await timeOf(apart, () => apart.run(desk, "revoke", {}))).toBeLessThan(6_000)
    expect(revoked).toHaveLength(1)
    storage.refusal = () => null
    await home.runFor(HOUR_MS)
    expect(revoked).toEqual([expect.anything(), newest])
  })
})

test.for(["logout", "revoke"] as const)(
  "a %s also ends the login that only a slow storage knew",
  async (command) => {
    const apart = await idleDesk()
    const { desk, home, laptop, storage } = apart
    await home.login(laptop)
    await laptopLeaves(apart)
    storage.callMs = 3_000

    await apart.run(desk, command, {})

    expect(desk.status()).toMatchObject({ epoch: 3, generation: 0 })
  },
)

describe("catchUp", () => {
  const catchUp = ({ desk, home }: Apart): Promise<boolean> =>
    home.finish(desk.application.session.catchUp())

  test("brings a logout that only the storage has", async () => {
    const apart = await idleDesk()
    await apart.run(apart.laptop, "logout", {})
    await apart.home.runFor(10_000)
    apart.off(apart.laptop)
    const { shared } = apart.desk.application
    expect(shared.token()).not.toBeNull()

    expect(await catchUp(apart)).toBe(true)
    expect(shared.token()).toBeNull()
  })

  test("writes nothing, says early that the storage is away, and notices its return", async () => {
    const apart = await idleDesk()
    const { clock } = apart.desk.application.shared
    const { counts, refusal } = apart.storage
    await catchUp(apart)
    const { writes } = counts
    expect(await catchUp(apart)).toBe(true)
    expect(counts.writes).toBe(writes)

    failStorage(apart)
    const startMs = clock.nowMs()
    expect(await catchUp(apart)).toBe(false)
    expect(clock.nowMs() - startMs).toBeLessThan(3_000)

    apart.storage.refusal = refusal
    expect(await catchUp(apart)).toBe(true)
  })
})

describe("a takeover", () => {
  test("has a preview that shows the lock that only the storage knew", async () => {
    const apart = await idleDesk()
    await laptopLeavesWithLock(apart)
    const { writes } = apart.storage.counts

    expect(await apart.run(apart.desk, "take-over", { preview: true })).toMatchObject({
      type: "risky",
      holder: apart.laptop.member.id,
    })
    expect(apart.storage.counts.writes).toBe(writes)
  })

  test.for([
    { hasPreview: true, isKnown: false },
    { hasPreview: true, isKnown: true },
    { hasPreview: false, isKnown: false },
  ])("replaces no lock that the user hasn't seen: %o", async ({ hasPreview, isKnown }) => {
    const apart = await idleDesk()
    const { desk, home } = apart
    if (hasPreview) await apart.run(desk, "take-over", { preview: true })
    await laptopLeavesWithLock(apart)
    if (isKnown) await home.finish(desk.application.shared.readNews())

    await expect(apart.run(desk, "take-over", { preview: false })).rejects.toMatchObject({
      code: "HOLDS_TURN",
    })
    await home.runFor(300_000)
    expect(apart.harm).toEqual([])

    // The user has seen it now.
    await apart.run(desk, "take-over", { preview: false })
    await home.runFor(60_000)
    expect(home.world.server.counts.sentTwice).toBe(1)
  })

  test("that was called safe doesn't go ahead without a quorum", async () => {
    const apart = await idleDesk()
    const { desk, home } = apart
    await apart.run(desk, "take-over", { preview: true })
    failStorage(apart)

    await expect(apart.run(desk, "take-over", { preview: false })).rejects.toMatchObject({
      code: "NO_QUORUM",
    })
    await home.runFor(60_000)
    expect(home.world.server.counts.refreshes).toBe(0)
  })

  test.for(["fails", "hangs"])("and its preview work at once if the storage %s", async (how) => {
    const apart = await Apart.paired()
    const { desk, home, storage } = apart
    if (how === "fails") failStorage(apart)
    else storage.callMs = 120_000
    await apart.open(desk)
    const risk = { type: "risky", because: "no_quorum", holder: null }

    for (const preview of [true, false]) {
      const run = (): Promise<void> =>
        expect(apart.run(desk, "take-over", { preview })).resolves.toEqual(risk)
      // A user's command tries a failed storage once more.
      expect(await timeOf(apart, run)).toBeLessThanOrEqual(how === "fails" ? storage.callMs : 0)
    }
    // The request follows one more attempt to reach a quorum.
    await home.runFor(how === "fails" ? 5_000 : CONFIRM_OPTIONAL_MS + 1_000)
    expect(home.world.server.counts.refreshes).toBe(1)
  })
})

test("a removal finds a device that has joined while this one was idle", async () => {
  const apart = await idleDesk()
  const { desk, home, laptop } = apart
  const { member } = await home.invite(laptop, "owner-only")
  await home.runFor(60_000)
  await laptopLeaves(apart)
  expect(desk.status().members).toHaveLength(3)

  await apart.run(desk, "remove", { member: member.id, holderIsGone: false })

  expect(desk.status().members).toHaveLength(3)
})

describe("a device that catches up", () => {
  test.for(["idle", "off"])("hands out only the newest token, after it was %s", async (was) => {
    const apart = await idleDesk()
    const { desk, home, laptop } = apart
    const { accessToken: rejected } = await home.getToken(desk)
    if (was === "off") apart.off(desk)
    for (let refreshes = 0; refreshes < 3; refreshes += 1) {
      await home.getToken(laptop, { mode: "force" })
      await home.runFor(10_000)
    }
    await apart.on(desk)
    const generations: unknown[] = []
    desk.application.session.subscribe((event) => {
      if (event.type === "token") generations.push(event.token?.generation)
    })

    expect(await home.getToken(desk, { rejected })).toMatchObject({ generation: 4 })
    expect(generations).toEqual([4])
  })

  test("doesn't ask for a login because of a logout on the way", async () => {
    const apart = await idleDesk()
    const { desk, home, laptop } = apart
    const { accessToken: rejected } = await home.getToken(desk)
    await apart.run(laptop, "logout", {})
    await home.runFor(10_000)
    await home.login(laptop)
    const stages: string[] = []
    desk.application.shared.subscribe((event) => {
      if (event.type === "status") stages.push(event.status.stage)
    })

    expect(await home.getToken(desk, { rejected })).toMatchObject({ epoch: 3 })
    expect(stages).not.toContain("relogin")
  })

  test("names a leader only when it has applied that leader's log", async () => {
    const apart = await idleDesk()
    const { desk, home, laptop } = apart
    apart.off(desk)
    await home.getToken(laptop, { mode: "force" })
    await home.runFor(10_000)
    await apart.on(desk)

    while (desk.status().leader === null) await home.world.step()
    expect(desk.status()).toMatchObject({ generation: 2, quorum: true })
  })

  test("from a peer reports a quorum only with that peer's newest token", async () => {
    const cluster = await Scenario.loggedIn()
    const away = cluster.members.findIndex(({ id }) => id !== cluster.status(0).leader)
    const other = (away + 1) % 3
    cluster.member(away).crash()
    for (const generation of [2, 3]) {
      cluster.demand(other, true)
      await cluster.until("it has refreshed", () => cluster.all(`1.${generation}`))
    }
    cluster.member(away).start()
    const generations: unknown[] = []
    cluster.at(away).subscribe((event) => {
      if (event.type === "token") generations.push(event.token?.generation)
    })

    await cluster.until("it has a quorum", () => cluster.status(away).quorum)
    expect(generations).toEqual([3])
  })
})

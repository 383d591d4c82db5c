// @module-tag long

import { describe, expect, test, vi } from "vitest"
import {
  randomBetween,
  randomIntBelow,
  type Random,
  seededRandom,
} from "../../../src/core/base/random.ts"
import { loginAnswer, providerSettings } from "../../../cluster/simulate/story/login.ts"
import { IGNORE_ALL, type SimulatedMember } from "../../../cluster/simulate/world/watch.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import type { World } from "../../../cluster/simulate/world/world.ts"

/** On a busy machine, simulating three members takes seconds. */
vi.setConfig({ testTimeout: 60_000 })

const START = 1_800_000_000_000
const MINUTE = 60_000
const HOUR = 60 * MINUTE
const LIFE = 2 * MINUTE

/**
 * Waits for promises that settle one after the other at the same simulated time. An idle world has
 * no event that would run them.
 */
async function settled(): Promise<void> {
  for (let tick = 0; tick < 24; tick += 1) await Promise.resolve()
}

/**
 * A cluster whose applications use the token every few seconds, and the requests that the server
 * got from it.
 */
class Account {
  readonly world: World
  readonly random: Random
  /** The simulated times at which the server handled refreshes. */
  readonly posts: number[] = []
  /** Tokens that callers got although the server would reject them. */
  readonly stale: string[] = []
  readonly #mintedMs = new Map<string, number>()
  readonly #bootedMs = new Map<SimulatedMember, number>()
  readonly idle = new Set<SimulatedMember>()
  #usedMs = 0

  constructor(members: number, seed: number) {
    this.random = seededRandom(seed)
    this.world = new Scenario({
      random: this.random,
      members,
      lastResort: "ask",
      lifetimeSeconds: LIFE / 1_000,
      watch: {
        ...IGNORE_ALL,
        judged: () => {
          this.posts.push(this.nowMs)
          this.#mintedMs.set(this.world.server.currentOf(1), this.nowMs)
        },
      },
    }).world
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs
  }

  member(at: number): SimulatedMember {
    return this.world.members[at] as SimulatedMember
  }

  /**
   * Logs in at a member whose wall clock is wrong by `skewMs`, 5 s after all members have started.
   */
  async begin(at = 0, skewMs = 0, clockOffsetMs?: number): Promise<this> {
    for (const member of this.world.members) member.start()
    await this.world.runUntil(5_000)
    const minted = this.world.server.mint()
    this.#mintedMs.set(minted.refreshToken, this.nowMs)
    const { coordinator } = this.member(at)
    const tokens = loginAnswer(minted, LIFE / 1_000)
    const settings = providerSettings({ type: "strict" })
    const login = { tokens, issuedAtMs: START + this.nowMs + skewMs, clockOffsetMs }
    void coordinator?.configure(settings, null).then(() => coordinator.login(login))
    await settled()
    // At each member a caller waits for the token, because the clock may first be checked when the
    // token arrives.
    while ((this.world.scheduler.nextAtMs() ?? Infinity) < 10_000) {
      await this.world.step()
      for (const member of this.world.members) this.use(member)
    }
    await this.world.runUntil(10_000)
    return this
  }

  /** The member's clock is wrong by `skewMs` after the restart, too. */
  reboot(member: SimulatedMember, skewMs: number): void {
    member.crashMachine()
    member.jumpClock(skewMs)
    this.#bootedMs.set(member, this.nowMs)
    member.start()
  }

  /** All running members use the token every 3 s, and ask for another one when it has expired. */
  async run(forMs: number): Promise<void> {
    const endMs = this.nowMs + forMs
    while (this.nowMs < endMs) {
      const next = this.world.scheduler.nextAtMs() ?? Infinity
      await (next < Math.min(endMs, this.#usedMs + 3_000)
        ? this.world.step()
        : this.world.runUntil(Math.min(endMs, this.#usedMs + 3_000)))
      if (this.nowMs < this.#usedMs + 3_000) continue
      this.#usedMs = this.nowMs
      for (const member of this.world.members) if (!this.idle.has(member)) this.use(member)
      // Let the requests start at this moment, before the simulated time continues.
      await settled()
    }
  }

  use(member: SimulatedMember): void {
    const token = member.coordinator?.token() ?? null
    if (token === null) return
    const uptimeMs = this.nowMs - (this.#bootedMs.get(member) ?? 0)
    if (uptimeMs >= token.endsAtUptimeMs) {
      return member.coordinator?.demand({
        epoch: token.epoch,
        generation: token.generation,
        force: false,
      })
    }
    member.coordinator?.used()
    const ageMs =
      this.nowMs - (this.#mintedMs.get(token.accessToken.split("-of-").at(-1) ?? "") ?? -Infinity)
    // Allow a second, because the server's `Date` header has only whole seconds.
    if (ageMs > LIFE + 1_000) this.stale.push(`${token.accessToken} after ${ageMs} ms`)
  }

  /**
   * Returns what breaks the rule: one refresh in each lifetime of a token that is always in use,
   * and none before 60 % of it.
   *
   * @param disputes how often clocks have disagreed. Each time may cost one early refresh.
   */
  problems(disputes = 0): readonly string[] {
    // Allow half a second in both directions, because the server's `Date` header has only whole
    // seconds.
    const lives = this.posts.map((atMs, at) => atMs - (this.posts[at - 1] ?? 5_000))
    const early = lives.filter((ms) => ms < 0.6 * LIFE - 1_500).map((ms) => `early: after ${ms} ms`)
    // After a jump, as after a sleep, the refresh may wait for the next caller.
    const lateMs = LIFE + (disputes > 0 ? 4_500 : 1_500)
    const late = lives.filter((ms) => ms > lateMs).map((ms) => `late: after ${ms} ms`)
    const { rejected, revoked, sentTwice } = this.world.server.counts
    const bad = rejected + revoked + sentTwice > 0 ? ["the server was sent a spent token"] : []
    return [...early.slice(disputes), ...late, ...bad, ...this.stale]
  }
}

describe("a clock that is wrong by an hour", () => {
  test.each([
    ["fast, and the login is made at a right one", 0, [0, HOUR, 0]],
    ["fast, and the login is made there", 1, [0, HOUR, 0]],
    ["slow, and the login is made at a right one", 0, [0, -HOUR, 0]],
    ["slow, and the login is made there", 1, [0, -HOUR, 0]],
    ["fast here and slow there, with the login at either", 2, [0, HOUR, -HOUR]],
  ] as const)(
    "members refresh once per lifetime, never early, if a clock is %s",
    async (_, at, skews) => {
      const account = new Account(3, 1)
      skews.forEach((skew, index) => account.member(index).jumpClock(skew))
      await account.begin(at, skews[at])

      await account.run(10 * LIFE)

      expect(account.posts.length).toBeGreaterThanOrEqual(10)
      expect(account.problems()).toEqual([])
    },
  )

  test.each([HOUR, -HOUR])(
    "a restarted single machine whose clock is wrong by %s ms refreshes once per lifetime, never early",
    async (skew) => {
      const account = new Account(1, 2)
      account.member(0).jumpClock(skew)
      await account.begin(0, skew)
      await account.run(LIFE)

      for (let round = 0; round < 12; round += 1) {
        account.reboot(account.member(0), skew)
        await account.run(0.7 * LIFE)
      }

      expect(account.problems()).toEqual([])
    },
  )
})

describe("a machine that boots with a wrong clock", () => {
  // A board without a battery for its clock starts with the time at which it was shut down. If a
  // machine has two operating systems, one may leave the other a clock that is ahead.
  test.each([
    [-3 * HOUR, false],
    [-3 * HOUR, true],
    [3 * HOUR, false],
  ])(
    "a machine whose clock is %s ms ahead until it is set gives out no ended token afterwards (restarted programs: %s)",
    async (skew, isRestarted) => {
      const account = await new Account(1, 13).begin()
      const member = account.member(0)
      await account.run(LIFE)
      member.crashMachine()
      await account.world.runUntil(account.nowMs + 3 * HOUR)

      account.reboot(member, skew)
      await account.world.runUntil(account.nowMs + 5_000)
      if (isRestarted) await member.coordinator?.close()
      if (isRestarted) member.crash()
      member.rightClock()
      if (isRestarted) member.start()
      await account.run(3 * LIFE)

      expect(account.stale).toEqual([])
      expect(account.posts.length).toBeGreaterThanOrEqual(4)
    },
  )

  test.each([1, 2, 3, 4])(
    "machines that boot with any clock and are set right later give out no ended token, and send none twice (seed %s)",
    async (seed) => {
      const account = await new Account(1 + (seed % 2) * 2, seed).begin()
      const { idle } = account
      const draw = seededRandom(1_000 + seed)

      for (let boots = 0; boots < 6; boots += 1) {
        const member = account.member(randomIntBelow(draw, account.world.members.length))
        member.crashMachine()
        await account.run(randomBetween(draw, 0, 3 * LIFE))
        idle.add(member)
        account.reboot(member, randomBetween(draw, -10 * LIFE, 10 * LIFE))
        await account.run(randomBetween(draw, 1_000, LIFE))
        if (draw() < 0.5) member.crash()
        member.rightClock()
        member.start()
        idle.delete(member)
        await account.run(randomBetween(draw, 1_000, 2 * LIFE))
      }

      expect(account.stale).toEqual([])
      expect(account.world.server.counts).toMatchObject({ rejected: 0, revoked: 0, sentTwice: 0 })
    },
  )

  test("a login that was made with a clock that is four hours ahead is refreshed in time after a restart with the right one", async () => {
    const account = new Account(1, 14)
    const member = account.member(0)
    member.jumpClock(4 * HOUR)
    await account.begin(0, 4 * HOUR)

    account.reboot(member, 0)
    await account.run(2 * LIFE)

    expect(account.posts.length).toBeGreaterThanOrEqual(1)
  })

  test("a login whose response told the server's time gives out no ended token after the clock was set right", async () => {
    const account = new Account(1, 14)
    const member = account.member(0)
    member.jumpClock(4 * HOUR)
    await account.begin(0, 4 * HOUR, -4 * HOUR)

    account.reboot(member, 0)
    await account.run(2 * LIFE)

    expect(account.problems()).toEqual([])
  })

  test("a pause that the server asked for is not over early when the clock of a machine that has booted is set forward", async () => {
    const account = await new Account(1, 15).begin()
    const { posts } = account
    account.reboot(account.member(0), -3 * HOUR)
    account.world.server.setFaults({ throttled: true, retryAfterSeconds: 75 })
    while (posts.length === 0) await account.run(1_000)

    account.member(0).rightClock()
    await account.run(LIFE)

    const [first = 0, second = 0] = posts
    expect(second - first).toBeGreaterThanOrEqual(75_000)
  })
})

describe("a wall clock that jumps by four hours", () => {
  test.each([1, 2, 3, 4])(
    "members whose wall clocks jump at any moment refresh early at most once per forward jump (seed %s)",
    async (seed) => {
      const account = await new Account(3, seed).begin()
      let forward = 0

      for (let jumps = 0; jumps < 50; jumps += 1) {
        const sign = account.random() < 0.5 ? 1 : -1
        if (sign > 0) forward += 1
        account.member(randomIntBelow(account.random, 3)).jumpClock(sign * 4 * HOUR)
        await account.run(randomBetween(account.random, 100, LIFE / 5))
      }

      expect(account.posts.length).toBeGreaterThanOrEqual(4)
      expect(account.problems(forward)).toEqual([])
    },
  )

  test.each([4 * HOUR, -4 * HOUR])(
    "a wall clock that jumps by %s ms during a restart costs at most one refresh per forward jump",
    async (jump) => {
      const account = await new Account(1, 5).begin()
      const member = account.member(0)

      for (let round = 0; round < 12; round += 1) {
        await account.run(0.4 * LIFE)
        member.crash()
        member.jumpClock(round % 2 === 0 ? jump : -jump)
        member.start()
      }

      expect(account.problems(6)).toEqual([])
    },
  )

  test.each([4 * HOUR, -4 * HOUR])(
    "a wall clock that jumps by %s ms during a refresh costs at most one more",
    async (jump) => {
      const account = await new Account(3, 6).begin()
      while (!account.world.members.some(({ carrying }) => carrying)) await account.run(1)

      for (const member of account.world.members) member.jumpClock(jump)
      await account.run(4 * LIFE)

      expect(account.problems(jump > 0 ? 1 : 0)).toEqual([])
    },
  )

  test.each([4 * HOUR, -4 * HOUR])(
    "a wall clock that jumps by %s ms does not end a wait after a doubt early",
    async (jump) => {
      const account = await new Account(1, 7).begin()
      account.world.setRoute({ replyLost: 1 })
      const member = account.member(0)
      const inDoubt = (): boolean => member.coordinator?.status().cause === "in_doubt"
      while (!inDoubt()) await account.run(1_000)

      member.jumpClock(jump)
      await account.run(3 * LIFE)

      expect(account.posts.length).toBe(1)
      expect(account.stale).toEqual([])
    },
  )
})

test("a wait that the server asked for ends after a restart of the machine, also where only commands run", async () => {
  const account = await new Account(1, 9).begin()
  const member = account.member(0)
  account.world.server.setFaults({ throttled: true, retryAfterSeconds: 75 })
  await account.run(LIFE)
  account.world.server.setFaults({ throttled: false })
  const before = account.posts.length
  expect(member.coordinator?.status().nextAttemptAt).not.toBeNull()

  account.reboot(member, 0)
  for (let commands = 0; commands < 10; commands += 1) {
    await account.run(9_000)
    await member.coordinator?.close()
    member.crash()
    member.start()
  }

  expect(account.posts.length).toBe(before + 1)
})

describe("a sleep that is longer than the token's life", () => {
  test("a machine that slept for longer than the token's life refreshes once, when the token is used again", async () => {
    const account = await new Account(1, 8).begin()
    const member = account.member(0)
    await account.run(LIFE)
    const before = account.posts.length

    member.sleep()
    await account.run(8 * HOUR)
    expect(account.posts.length).toBe(before)
    member.wake()
    await account.run(10_000)

    expect(account.posts.length).toBe(before + 1)
    expect(member.coordinator?.status().stage).toBe("ready")
    expect(account.stale).toEqual([])
  })

  test("a sleep is noticed within 5 s, and the token that ended is refreshed two minutes later", async () => {
    const account = await new Account(1, 9).begin()
    const member = account.member(0)
    const stages: string[] = []
    member.coordinator?.subscribe((event) => {
      if (event.type === "status") stages.push(`${event.status.stage} ${event.status.cause}`)
    })
    account.idle.add(member)
    account.world.scheduler.runFor(1_000)

    member.sleep()
    await account.run(8 * HOUR)
    stages.length = 0
    member.wake()
    await account.run(119_000)
    expect(stages).toEqual([])
    await account.run(6_000)

    expect(stages[0]).toMatch(/^refreshing/)
  })

  test("a member that slept while others were awake sends no refresh, and takes their token", async () => {
    const account = await new Account(3, 10).begin()
    await account.run(LIFE)

    for (let round = 0; round < 6; round += 1) {
      const sleeper = account.member(round % 3)
      sleeper.sleep()
      await account.run(2 * LIFE)
      sleeper.wake()
      await account.run(LIFE / 2)
    }

    expect(account.problems()).toEqual([])
  })

  test("a cluster whose members all slept and wake up together refreshes once", async () => {
    const account = await new Account(3, 11).begin()
    await account.run(LIFE)
    const before = account.posts.length

    for (const member of account.world.members) member.sleep()
    await account.run(8 * HOUR)
    for (const member of account.world.members) member.wake()
    await account.run(30_000)

    expect(account.posts.length).toBe(before + 1)
    expect(account.stale).toEqual([])
    const generations = account.world.members.map((m) => m.coordinator?.token()?.generation)
    expect(new Set(generations).size).toBe(1)
  })

  test("a machine whose wall clock was set during its sleep refreshes once", async () => {
    const account = await new Account(1, 12).begin()
    const member = account.member(0)
    await account.run(LIFE)
    const before = account.posts.length

    member.sleep()
    await account.run(4 * HOUR)
    // The clock shows the time from before the shutdown.
    member.jumpClock(-4 * HOUR)
    member.wake()
    await account.run(10_000)

    expect(account.posts.length).toBe(before + 1)
    expect(account.stale).toEqual([])
  })
})

// When callers get a pair that the store has failed to save, in virtual time. Real processes are in
// ../short-jobs.ts.

import { expect, test } from "vitest"

import type { FleetWorldOptions } from "../../../../cluster/simulate/fleet/world.ts"
import { seededRandom } from "../../../../src/core/base/random.ts"
import { TokenSession } from "../../../../src/session/features/tokens/tokens.ts"
import type { GetTokenOptions } from "../../../../src/session/contracts/types.ts"
import { Fleet } from "./fleet.ts"

const MULTI_USE = { policy: { type: "multi-use" } } as const

/** One process without a spool, whose refresh is due and whose server needs a moment. */
class Job extends Fleet {
  readonly session: TokenSession
  /** What each call has ended with: a generation, or the name of an error. */
  readonly results: unknown[] = []

  constructor(options: Partial<FleetWorldOptions>) {
    super({ hasSpool: false, processes: 1, ...options })
    const coordinator = this.login(0)
    const { clock, unsavedPair } = coordinator
    this.session = new TokenSession({ coordinator, clock, withholding: unsavedPair })
  }

  static async loggedIn(options: Partial<FleetWorldOptions> = {}): Promise<Job> {
    const job = new Job(options)
    await job.logIn()
    await job.runFor(700_000)
    job.world.setRoute({ slowMs: 500 })
    return job
  }

  call(options: GetTokenOptions = {}): void {
    this.session.getToken(options).then(
      ({ generation }) => this.results.push(generation),
      (error: Error) => this.results.push(error.name),
    )
  }

  async untilRequest(): Promise<void> {
    await this.world.runFor(5_000, () => this.world.server.counts.posts === 1)
  }

  async fillStoreDuringRefresh(): Promise<void> {
    await this.untilRequest()
    this.world.isStoreFull = true
  }

  /** Ends the process at once, and returns the generation that the next one finds. */
  async savedGeneration(): Promise<number | null | undefined> {
    this.process(0).crash()
    this.process(0).start()
    await this.runFor(1_000)
    return this.generations()[0]
  }
}

test.each([
  [25, {}, {}],
  [25, { failFast: true }, {}],
  [25, {}, MULTI_USE],
  [400, { timeoutMs: 600_000 }, {}],
])("a call outlasts %i s of rejected writes, with %j and %j", async (seconds, call, options) => {
  const job = await Job.loggedIn(options)
  job.call({ timeoutMs: 60_000, ...call })
  await job.fillStoreDuringRefresh()

  await job.runFor(seconds * 1_000)

  expect(job.results).toEqual([])
  expect(job.session.status().cause).toBe("store_refused")
  expect(job.world.refusals).toBeLessThan(5 + seconds / 4)
  job.world.isStoreFull = false
  await job.world.runFor(10_000, () => job.results.length > 0)
  expect(job.results).toEqual([2])
  expect(await job.savedGeneration()).toBe(2)
  expect(job.world.server.counts.posts).toBe(1)
})

test.each([1, 2, 3, 4, 5])("the backoff leaves time for a last write (seed %i)", async (seed) => {
  const job = await Job.loggedIn({ random: seededRandom(seed) })
  const endsMs = job.world.scheduler.nowMs + 30_000
  job.call()
  await job.fillStoreDuringRefresh()
  await job.world.runUntil(endsMs - 1_100)

  job.world.isStoreFull = false
  await job.world.runFor(10_000, () => job.results.length > 0)

  expect(job.results).toEqual([2])
  expect(await job.savedGeneration()).toBe(2)
})

test.each([2_000, 45_000])(
  "a call gets the unsaved token at its timeout of %i ms, and later calls don't wait",
  async (timeoutMs) => {
    const job = await Job.loggedIn()
    const endsMs = job.world.scheduler.nowMs + timeoutMs
    job.call({ timeoutMs })
    await job.fillStoreDuringRefresh()

    await job.world.runUntil(endsMs - 1)
    expect(job.results).toEqual([])
    await job.runFor(2)
    expect(job.results).toEqual([2])

    for (let call = 0; call < 20; call += 1) {
      await job.runFor(1_000)
      expect(job.session.peekToken().generation).toBe(2)
    }
    job.world.isStoreFull = false
    await job.runFor(10_000)
    expect(await job.savedGeneration()).toBe(2)
    expect(job.world.server.counts.posts).toBe(1)
  },
)

test("the next pair is withheld again", async () => {
  const job = await Job.loggedIn()
  job.call({ timeoutMs: 2_000 })
  await job.fillStoreDuringRefresh()
  await job.runFor(5_000)
  job.world.isStoreFull = false
  await job.runFor(70_000)

  job.call({ mode: "force" })
  await job.world.runFor(5_000, () => job.world.server.counts.posts === 2)
  job.world.isStoreFull = true
  await job.runFor(25_000)

  expect(job.results).toEqual([2])
})

test("an aborted call fails, and the next one gets the unsaved token", async () => {
  const job = await Job.loggedIn()
  const caller = new AbortController()
  job.call({ signal: caller.signal })
  await job.fillStoreDuringRefresh()
  await job.runFor(2_000)

  caller.abort()
  await job.runFor(0)
  job.call()
  await job.runFor(0)

  expect(job.results).toEqual(["AbortError", 2])
})

test("an aborted call doesn't end the wait of another", async () => {
  const job = await Job.loggedIn()
  const caller = new AbortController()
  job.call({ signal: caller.signal })
  job.call()
  await job.fillStoreDuringRefresh()
  await job.runFor(2_000)

  caller.abort()
  await job.runFor(10_000)

  expect(job.results).toEqual(["AbortError"])
  await job.runFor(30_000)
  expect(job.results).toEqual(["AbortError", 2])
})

test("overlapping calls that are aborted after 10 s get the token after the default timeout", async () => {
  const job = await Job.loggedIn()
  const callers: AbortController[] = []
  job.need(0)
  await job.fillStoreDuringRefresh()

  for (let second = 0; second <= 31; second += 1) {
    expect(job.results).not.toContain(2)
    const caller = new AbortController()
    job.call({ signal: caller.signal })
    callers.push(caller)
    callers.at(-11)?.abort(new DOMException("too slow", "TimeoutError"))
    await job.runFor(1_000)
  }

  expect(job.results.slice(-10)).toEqual(Array(10).fill(2))
})

test("if no call waits, the token is withheld for the default timeout", async () => {
  const job = await Job.loggedIn()
  job.need(0)
  await job.fillStoreDuringRefresh()

  await job.runFor(29_000)
  expect(job.generations()).toEqual([1])
  await job.runFor(3_000)
  expect(job.generations()).toEqual([2])
})

test("a spooled token isn't withheld", async () => {
  const job = await Job.loggedIn({ hasSpool: true })
  job.call({ timeoutMs: 600_000 })
  await job.fillStoreDuringRefresh()

  await job.runFor(25_000)

  expect(job.results).toEqual([2])
})

test.each([0, 5_000])(
  "a token isn't withheld from a store that is away, after %i ms of rejected writes",
  async (fullMs) => {
    const job = await Job.loggedIn()
    job.call({ timeoutMs: 600_000 })
    await job.fillStoreDuringRefresh()
    await job.runFor(fullMs)

    job.process(0).reaches = false
    await job.runFor(15_000)

    expect(job.results).toEqual([2])
  },
)

test("a reusable refresh token is refreshed without a lock, and its pair isn't withheld", async () => {
  const job = await Job.loggedIn(MULTI_USE)
  job.world.isStoreFull = true

  job.call({ timeoutMs: 600_000 })
  await job.runFor(25_000)

  expect(job.results).toEqual([2])
})

test("a closing process saves its only copy after another has reported the refresh as in doubt", async () => {
  const job = await Job.loggedIn({ processes: 2 })
  job.need(0)
  await job.untilRequest()
  job.process(0).reaches = false
  job.need(1)
  await job.runFor(160_000)
  job.world.isStoreFull = true
  job.process(0).reaches = true
  await job.runFor(10_000)
  expect(job.login(0).status().inDoubtSince).not.toBeNull()

  void job.login(0).close()
  await job.runFor(20_000)
  job.world.isStoreFull = false
  await job.runFor(10_000)

  expect(job.generations()[1]).toBe(2)
})

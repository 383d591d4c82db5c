// The production code runs in a simulated world, where each seed chooses its own faults.
// `npm run simulate` runs many more seeds.

import { expect, test } from "vitest"

import { type Coverage, coverageLines, noCoverage } from "../../cluster/simulate/coverage.ts"
import { mixedReleases } from "../../cluster/simulate/releases.ts"
import { runSeeds } from "../../cluster/simulate/pool.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { shrink } from "../../cluster/simulate/shrink.ts"
import { unreached } from "../../cluster/simulate/story/reach.ts"
import { runSeed } from "../../cluster/simulate/story/story.ts"
import { type Counts, observerWith } from "../../cluster/simulate/story/tally.ts"
import { TODAY } from "../../cluster/simulate/world/member-release.ts"
import { StorageError } from "../../src/core/ports/witness-storage.ts"
import { Apart } from "./storage-household.ts"

const repeat = (seed: number, isMixed = false): string =>
  `npm run simulate -- --replay ${seed}${isMixed ? " --mixed" : ""}`

/**
 * Runs seeds until enough has happened in `counting` of them, or until one breaks a rule. Then
 * `broken` says what led to it.
 */
async function simulated(
  counting: number,
  isMixed = false,
  from = 1,
): Promise<{ readonly coverage: Coverage; readonly broken: readonly string[] }> {
  // In some seeds too little happens, so they do not count. The other processors run other tests.
  const seeds = Math.ceil(counting * 1.5)
  const { coverage, violations } = await runSeeds({ from, seeds, counting, workers: 1, isMixed })
  const broken = violations.map(({ seed, trace, violations: what }) =>
    [repeat(seed, isMixed), ...trace, ...what].join("\n"),
  )
  return { coverage, broken }
}

/** Reaches the verdict `needs-lock`, which few seeds do. */
async function loseQuorumBeforeResend(): Promise<Counts> {
  const observer = observerWith()
  const cluster = await Scenario.loggedIn({ observer, real: false })
  cluster.world.server.setFaults({ outage: { status: 500 } })
  cluster.demand(0)
  await cluster.until("the resend is due", () => "verdict ask-quorum" in observer.reached)
  cluster.world.network.partition([])
  await cluster.until("it is withdrawn", () => "verdict needs-lock" in observer.reached, 30_000)
  return observer.reached
}

/** Reaches the verdict `spent-in-log`, which needs a storage witness. */
async function readNewerPairInStorage(): Promise<Counts> {
  const observer = observerWith()
  const options = { fallback: "eager", hasStorageWitness: true, observer } as const
  const apart = new Apart(await Scenario.withDevices({ ...options, invited: ["full"] }))
  await apart.leaveLaptopBehind()
  apart.storage.refusal = (call) => (call === "write" ? new StorageError("denied") : null)
  await apart.visits(apart.laptop)
  return observer.reached
}

test("12 seeds keep every rule", { tags: "long" }, async () => {
  expect((await simulated(12, false, 101)).broken).toEqual([])
})

test(
  "60 seeds keep every rule, and reach every verdict, entry and cause",
  { tags: "full" },
  async () => {
    const { broken, coverage } = await simulated(60, false, 101)
    const rare = { ...(await loseQuorumBeforeResend()), ...(await readNewerPairInStorage()) }

    expect(broken).toEqual([])
    expect(unreached({ ...coverage.reached, ...rare })).toEqual([])
    // These stories are storms, but a user who logs in all the time would hide lost logins.
    const { logins = Infinity, stories = 0 } = coverage.judged
    expect(logins).toBeLessThan(8 * stories)
    expect(coverage.days["days"]).toBe(stories)
    expect(coverage.counting).toBeGreaterThanOrEqual(60)
  },
)

test("clusters whose members switch between today's program and released ones keep every rule: 3 seeds", async () => {
  const programs = await mixedReleases()
  for (const seed of [1, 2, 3]) {
    const { violations } = await runSeed(seed, undefined, programs)
    expect(violations, repeat(seed, true)).toEqual([])
  }
})

test(
  "clusters whose members switch between today's program and released ones keep every rule: 60 seeds",
  { tags: "full" },
  async () => {
    const { broken, coverage } = await simulated(60, true)

    expect(broken).toEqual([])
    expect(coverage.counting).toBeGreaterThanOrEqual(60)
  },
)

test("a simulated application keeps a valid token when its wall clock is set", async () => {
  // The clock of m2 is four hours slow when its process dates the tokens, and is then set right.
  const steps = [47, 53, 55, 56, 62, 65]
  const { violations } = await runSeed(788_976_381, undefined, undefined, steps)

  expect(violations).toEqual([])
})

test("a holder keeps resending after a power failure that follows its worker's death at the claim", async () => {
  // The worker dies between the write and the sync, and the first resend gets no response.
  const steps = [122, 123, 124, 140, 146, 154, 310]
  const { violations } = await runSeed(97_404_119, undefined, undefined, steps)

  expect(violations).toEqual([])
})

test("a removal lets a cluster harden itself even if its write was reported as failed", async () => {
  // In this step the voter's disk fails once, at the entry that removes the absent founder.
  const { violations } = await runSeed(732_000_325, undefined, await mixedReleases(), [18])

  expect(violations).toEqual([])
})

test("a run lists every exception, also one that it has not used", () => {
  const lines = coverageLines({ ...noCoverage(), exceptions: { eager: 3 } })

  expect(lines).toContainEqual(expect.stringMatching(/^ +3 {2}eager /))
  expect(lines).toContainEqual(expect.stringMatching(/^ +0 {2}lost response /))
})

test(
  "the simulator always tells the same story for a seed, in whatever order the seeds run",
  { tags: "full" },
  async () => {
    const seeds = Array.from({ length: 4 }, (_, at) => 20 + at)
    const hashes = new Map<number, string>()
    for (const seed of seeds) hashes.set(seed, (await runSeed(seed)).hash)

    for (const seed of seeds.toReversed()) expect((await runSeed(seed)).hash).toBe(hashes.get(seed))

    expect(new Set(hashes.values()).size).toBe(seeds.length)
  },
)

test(
  "a failing seed is shrunk to a few steps, which replay its violation",
  { tags: "full" },
  async () => {
    // This program shows its access token in the log when it is told to log out.
    const leaky: typeof TODAY = {
      ...TODAY,
      coordinator(options) {
        const coordinator = TODAY.coordinator(options)
        const logout = (): Promise<void> => {
          options.log?.info("logging out", { token: coordinator.token()?.accessToken })
          return coordinator.run("logout", {})
        }
        return Object.assign(coordinator, { logout })
      },
    }
    const run = (seed: number, only?: readonly number[]) => runSeed(seed, undefined, [leaky], only)
    let failing = await run(1)
    while (failing.violations.length === 0 && failing.seed < 30)
      failing = await run(failing.seed + 1)

    const { seed, steps, violations } = await shrink(failing, (only) => run(failing.seed, only))

    expect(violations).toEqual([expect.stringContaining("a token shows in the log")])
    expect(steps.length).toBeLessThanOrEqual(5)
    expect(steps.at(-1)?.what).toContain("logs out")
    const only = steps.map(({ number }) => number)
    expect((await run(seed, only)).violations).toEqual(violations)
  },
)

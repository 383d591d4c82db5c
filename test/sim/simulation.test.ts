// The production code runs in a simulated world, where each seed chooses its own faults.
// `npm run simulate` runs many more seeds.

import { expect, test } from "vitest"

import { mixedPrograms } from "../../cluster/simulate/programs.ts"
import { runSeeds } from "../../cluster/simulate/pool.ts"
import { runSeed } from "../../cluster/simulate/story/story.ts"

const repeat = (seed: number, isMixed = false): string =>
  `npm run simulate -- --replay ${seed}${isMixed ? " --mixed" : ""}`

/**
 * Runs seeds until enough has happened in `counting` of them, or until one breaks a rule. Then
 * `broken` says what led to it.
 */
async function simulated(
  counting: number,
  isMixed = false,
): Promise<{ readonly counted: number; readonly broken: readonly string[] }> {
  // In some seeds too little happens, so they do not count.
  const seeds = Math.ceil(counting * 1.15)
  const { coverage, violations } = await runSeeds({ from: 1, seeds, counting, workers: 2, isMixed })
  const broken = violations.map(({ seed, trace, violations: what }) =>
    [repeat(seed, isMixed), ...trace, ...what].join("\n"),
  )
  return { counted: coverage.counting, broken }
}

test("clusters with random faults never send a token twice and never lose a login: 30 seeds", async () => {
  const { broken, counted } = await simulated(30)

  expect(broken).toEqual([])
  expect(counted).toBeGreaterThanOrEqual(30)
})

test(
  "clusters with random faults never send a token twice and never lose a login: 60 seeds",
  { tags: "long" },
  async () => {
    const { broken, counted } = await simulated(60)

    expect(broken).toEqual([])
    expect(counted).toBeGreaterThanOrEqual(60)
  },
)

test("clusters whose members switch between today's program and released ones keep every rule: 3 seeds", async () => {
  const programs = await mixedPrograms()
  for (const seed of [1, 2, 3]) {
    const { violations } = await runSeed(seed, undefined, programs)
    expect(violations, repeat(seed, true)).toEqual([])
  }
})

test(
  "clusters whose members switch between today's program and released ones keep every rule: 60 seeds",
  { tags: "long" },
  async () => {
    const { broken, counted } = await simulated(60, true)

    expect(broken).toEqual([])
    expect(counted).toBeGreaterThanOrEqual(60)
  },
)

test("the simulator always tells the same story for a seed, in whatever order the seeds run", async () => {
  const seeds = Array.from({ length: 4 }, (_, at) => 20 + at)
  const hashes = new Map<number, string>()
  for (const seed of seeds) hashes.set(seed, (await runSeed(seed)).hash)

  for (const seed of seeds.toReversed()) expect((await runSeed(seed)).hash).toBe(hashes.get(seed))

  expect(new Set(hashes.values()).size).toBe(seeds.length)
})

/**
 * Seeds that failed once, and the fault that each of them found. When the simulator's acts change,
 * a seed tells another story, but the seeds are still run.
 */
const ONCE_FAILED: readonly (readonly [number, string])[] = [
  [
    818,
    "a repeated request that was decided within a grace window, but sent after it on a slow network",
  ],
  [1, "an endless loop over the recorded pairs if the server never replaces its refresh token"],
  [11, "a member that went back to an older token when it reached a leader again"],
  [60, "a grace window that was measured with a wall clock, which had been set back"],
  [82, "a restored disk that declared its pending turn unsent, so the token was sent again"],
  [30_115, "a member that checked its stage without end while no time passed"],
  [950, "a login that was given up although a member still had the only valid token"],
  [972, "a leader that counted on a voter without knowing that the voter had lost its memory"],
  [1_050, "a vote that was left to a member without its memory, so nobody could decide any more"],
  [
    2_994,
    "a guessed time that the next process took for a known one, so the last resort came at once",
  ],
  [
    3_751,
    "a member that passed on a guessed time as a known one, so the last resort came after seconds",
  ],
  [3_741, "a member that went back to a spent token although it had been shown a newer one"],
  [
    4_586,
    "a waiting time that began before the request was sent, although the machine slept in between",
  ],
  [
    16_583,
    "a token that was sent although the log reported a new login while the request was prepared",
  ],
  [
    33,
    "a pair that was encrypted again after a removal while its token was on its way to the server",
  ],
  [
    70_057,
    "a last resort that came minutes too early after a restart with a clock that had jumped",
  ],
  [901_009, "a restored member that became the leader at once, and so did not notice its old log"],
  [901_193, "a restored member that repeated a request which its log called lost"],
  [902_044, "a last resort that was sent a moment after a new login"],
  [6, "a voter that was lost, but still needed for decisions while another one slept"],
  [636, "a rule that took the pair of a removed device for the cluster's"],
  [269, "a rule that relied on a removed device to tell a restored one what it had forgotten"],
  [211, "a rule that expected a token of a login that the provider had ended"],
  [211_055, "a rule that expected a token of an ended login while its last user was asleep"],
]

test.for(ONCE_FAILED)(
  "a simulated cluster keeps every rule with seed %i, which once found this fault: %s",
  async ([seed]) => {
    const report = await runSeed(seed)

    expect(report.violations, repeat(seed)).toEqual([])
  },
)

import { expect, test } from "vitest"

import { runFleetSeed } from "../../cluster/simulate/fleet/story.ts"

async function violationsOf(seeds: readonly number[]): Promise<readonly string[]> {
  const found: string[] = []
  for (const seed of seeds) {
    const { violations } = await runFleetSeed(seed)
    found.push(...violations.map((what) => `${seed}: ${what}`))
  }
  return found
}

// An earlier version of the rules failed with some of these seeds.
test("a fleet whose store, processes and server fail never sends a refresh token twice", async () => {
  expect(await violationsOf([2, 61, 361, 637])).toEqual([])
})

test("a fleet keeps its login in 150 simulated stories", { tags: "full" }, async () => {
  expect(await violationsOf(Array.from({ length: 150 }, (_, at) => at + 1))).toEqual([])
})

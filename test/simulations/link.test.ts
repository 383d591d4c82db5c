/** Linking through the storage, with each trouble at each call of the storage. */

import { expect, test } from "vitest"

import { ALL_TROUBLES, BYSTANDERS, link } from "../../cluster/simulate/story/link.ts"
import { seededRandom } from "../../src/core/base/random.ts"

const PLAIN = { trouble: null, step: 0, callMs: 1_000, confirms: false }

test.for([false, true])("one ticket links two computers (confirms: %s)", async (confirms) => {
  const { steps, tickets } = await link(seededRandom(1), { ...PLAIN, confirms })

  expect(tickets).toBe(1)
  expect(steps).toBeLessThan(confirms ? 30 : 24)
})

test.for(BYSTANDERS)("one ticket links a third computer (the second: %s)", async (bystander) => {
  expect(await link(seededRandom(1), { ...PLAIN, bystander })).toMatchObject({ tickets: 1 })
})

test.for(ALL_TROUBLES)(
  "a third computer is linked in the end, if this happens: %s",
  { tags: ["long"] },
  async (trouble) => {
    const failures: string[] = []

    for (const [at, step] of [7, 10, 13, 16, 19, 22].entries()) {
      const bystander = BYSTANDERS[at % BYSTANDERS.length]
      await link(seededRandom(1), { ...PLAIN, bystander, trouble, step }).catch((error: Error) =>
        failures.push(`step ${step}: ${error.message}`),
      )
    }

    expect(failures).toEqual([])
  },
)

test.for(ALL_TROUBLES)(
  "they are linked in the end, whenever this happens: %s",
  { tags: "full" },
  async (trouble) => {
    const { steps } = await link(seededRandom(1), PLAIN)
    const failures: string[] = []

    for (let step = 0; step < steps; step += 1) {
      await link(seededRandom(1), { ...PLAIN, trouble, step }).catch((error: Error) =>
        failures.push(`step ${step}: ${error.message}`),
      )
    }

    expect(failures).toEqual([])
  },
)

test.for(["late", "request lost"] as const)(
  "the welcome waits for votes whose write has failed: %s",
  { tags: ["long"] },
  async (trouble) => {
    for (const step of [11, 12, 13])
      await expect(
        link(seededRandom(632), { ...PLAIN, trouble, step, callMs: 100 }),
      ).resolves.toMatchObject({ tickets: 1 })
  },
)

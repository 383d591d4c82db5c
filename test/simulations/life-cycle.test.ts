// Linking, signing out and changing the account. `npm run search` tries each pair of steps.

import { afterAll, beforeAll, beforeEach, expect, test } from "vitest"

import { LifeCycleSearch } from "../../cluster/simulate/life-cycle/search.ts"
import { KEY_SEQUENCES, KILLS, STARTS } from "../../cluster/simulate/life-cycle/sequences.ts"
import { Threads } from "../../cluster/simulate/life-cycle/threads.ts"

let threads: Threads

beforeAll(() => void (threads = new Threads(1)))
beforeEach(({ skip }) => {
  skip(process.platform !== "linux", "needs Linux: the tools of other systems have no stand-ins")
})
afterAll(() => threads[Symbol.asyncDispose]())

async function failuresOf(work: (search: LifeCycleSearch) => Promise<unknown>) {
  const search = new LifeCycleSearch(threads)
  await work(search)
  return search.failures
}

test.for(Object.entries(KEY_SEQUENCES))("%s", async ([, text]) => {
  expect(await failuresOf((search) => search.tryAll([text.split(", ")]))).toEqual([])
})

test("a sequence tells the same story each time", async () => {
  const words = ["all meet", "m1 refreshes", "m1 signs out and is killed at write 1"]

  const [first, second] = await Promise.all([threads.live(words, true), threads.live(words, true)])

  expect(first.trace.join()).toContain("m1 signs out: killed")
  expect(second).toEqual(first)
})

test("each step keeps the rules", async () => {
  expect(await failuresOf((search) => search.tryShort(STARTS[0]!, 1))).toEqual([])
})

test.for(STARTS.slice(1).map((start) => start.join(", ")))(
  "each step keeps the rules after: %s",
  { tags: "full" },
  async (start) => {
    expect(await failuresOf((search) => search.tryShort(start.split(", "), 1))).toEqual([])
  },
)

test("a kill at each write of a link or a sign-out keeps the rules", { tags: "full" }, async () => {
  expect(await failuresOf((search) => search.tryAll(KILLS))).toEqual([])
})

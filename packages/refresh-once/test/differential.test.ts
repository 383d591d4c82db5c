// `test/process/others/tabs.test.ts` makes the same comparison in browsers.

import { expect, test } from "vitest"

import * as edge from "../src/edge.ts"
import { memoryStore } from "../src/store/memory.ts"
import type { RefreshOnceOptions } from "../src/types.ts"
import { compare, perform } from "./differential.ts"
import { machine } from "./machine.ts"

/** Returns how many of the requests were protected refreshes. */
async function compareWith(
  options: RefreshOnceOptions,
  numRuns: number,
  refreshOnce?: typeof edge.refreshOnce,
): Promise<number> {
  let refreshes = 0
  const start = refreshOnce ?? (await machine()).start
  const program = await start({ ...options, onRefresh: () => (refreshes += 1) })
  await compare(perform.bind(null, fetch), perform.bind(null, program), numRuns)
  return refreshes
}

test("requests that this process sends are as with plain fetch", async () => {
  expect(await compareWith({ sender: false }, 60)).toBeGreaterThan(20)
})

test("requests that the sender sends are as with plain fetch", { tags: ["long"] }, async () => {
  expect(await compareWith({ sender: true }, 40)).toBeGreaterThan(13)
})

test("requests with a store are as with plain fetch", async () => {
  expect(await compareWith({ store: "memory" }, 60)).toBeGreaterThan(20)
})

test("requests in an edge runtime are as with plain fetch", async () => {
  expect(await compareWith({ store: memoryStore() }, 60, edge.refreshOnce)).toBeGreaterThan(20)
})

import { watch, writeFileSync } from "node:fs"
import { join } from "node:path"

import { afterEach, beforeEach, expect, test, vi } from "vitest"

import { directory } from "../../../../test/session/profiles.ts"
import { watchOrPoll } from "../../src/service/watch-or-poll.ts"

vi.mock("node:fs", async (original) => {
  const fs = await original<{ watch: typeof watch }>()
  return { ...fs, watch: vi.fn<typeof watch>(fs.watch) }
})

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] }))
afterEach(() => void vi.useRealTimers())

test("a watch that works needs no timer", async () => {
  const folder = directory()
  const changed = Promise.withResolvers<void>()
  const stop = watchOrPoll(folder, () => changed.resolve())
  expect(vi.getTimerCount()).toBe(0)

  writeFileSync(join(folder, "file"), "")

  await changed.promise
  stop()
})

test.for(["at its start", "later"])("a watch that fails %s gives way to polling", (when) => {
  const check = vi.fn<() => void>()
  const stop = watchOrPoll(join(directory(), when === "later" ? "." : "absent"), check)
  if (when === "later") vi.mocked(watch).mock.results.at(-1)?.value.emit("error", new Error("gone"))

  vi.advanceTimersByTime(2_000)
  stop()

  expect(check).toHaveBeenCalledTimes(2)
  expect(vi.getTimerCount()).toBe(0)
})

import { EventEmitter, once } from "node:events"

import { expect, onTestFinished, test, vi } from "vitest"

import { awaitKeychainResponse, waitLimitMs } from "../../../../src/io/machine/keys/key-wait.ts"
import { setVariables } from "../imitated.ts"

test("an application is notified when it has waited a second for its key, and not before", async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const asking = vi.fn<() => void>()
  const typing = new EventEmitter()
  const answer = once(typing, "typed")

  expect(await awaitKeychainResponse(Promise.resolve("at once"), 120_000, { asking })).toBe(
    "at once",
  )
  const waiting = awaitKeychainResponse(answer, 120_000, { asking })
  vi.advanceTimersByTime(999)
  expect(asking).not.toHaveBeenCalled()
  vi.advanceTimersByTime(1)
  expect(asking).toHaveBeenCalledOnce()
  vi.advanceTimersByTime(118_000)
  typing.emit("typed", "at last")

  expect(await waiting).toEqual(["at last"])
  expect(vi.getTimerCount()).toBe(0)
})

test("waiting for a key that never comes ends at the limit", async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())

  const waiting = awaitKeychainResponse(new Promise(() => {}), 120_000, {})
  vi.advanceTimersByTime(120_000)

  expect(await waiting).toBeNull()
})

test.runIf(process.platform === "linux")(
  "a key may take two minutes if the user can be asked for it, and less if there is no display",
  () => {
    const none = { DISPLAY: undefined, WAYLAND_DISPLAY: undefined }
    setVariables({ ...none, DISPLAY: ":0" })
    expect(waitLimitMs(3_000)).toBe(120_000)
    setVariables({ ...none, WAYLAND_DISPLAY: "wayland-0" })
    expect(waitLimitMs(3_000)).toBe(120_000)
    setVariables(none)
    expect(waitLimitMs(3_000)).toBe(3_000)
  },
)

/**
 * What a test waits for usually happens within milliseconds, but may take many seconds on a busy
 * machine. Only a failing test waits until the end, so all tests wait equally long, and none has a
 * time-out of its own.
 */

import { vi } from "vitest"

const PATIENCE_MS = 60_000

const { waitFor } = vi
vi.waitFor = (callback, options) => {
  const own = typeof options === "number" ? { timeout: options } : options
  return waitFor(callback, { timeout: PATIENCE_MS, interval: 10, ...own })
}

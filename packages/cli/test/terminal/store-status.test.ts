import { expect, test, vi } from "vitest"

import { storeStatusText } from "../../src/terminal/store-status.ts"
import { SETTLED } from "../samples.ts"

test("the status of a login in a store says when a lost response is followed by the next attempt", () => {
  vi.useFakeTimers({ now: 1_700_000, toFake: ["Date"] })
  const status = { ...SETTLED, stage: "connecting", cause: "earlier_request" } as const

  const lines = storeStatusText({ ...status, inDoubtSince: 1_600_000, nextAttemptAt: 1_820_000 })

  vi.useRealTimers()
  expect(lines).toContain("\n  next attempt in 2 min\n")
  expect(storeStatusText(SETTLED)).not.toContain("next attempt")
})

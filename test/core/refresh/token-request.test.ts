import { expect, test } from "vitest"

import {
  findUnmetOptionAfterWait,
  findUnmetOption,
} from "../../../src/core/refresh/token-request.ts"

const TOKEN = { leftMs: 1_000, isRejected: false }

test("a token from before the call has to meet each option", () => {
  expect(findUnmetOption(TOKEN, {})).toBeNull()
  expect(findUnmetOption(TOKEN, { force: true })).toBe("force")
  expect(findUnmetOption(TOKEN, { minTtlMs: 1_001 })).toBe("minTtlMs")
  expect(findUnmetOption({ ...TOKEN, isRejected: true }, {})).toBe("rejected")
})

test("only the result of a refresh ends the wait unconditionally", () => {
  const fresh = { ...TOKEN, predatesCall: false, isReissued: false }

  expect(findUnmetOptionAfterWait(fresh, { minTtlMs: 1_001 })).toBeNull()
  expect(findUnmetOptionAfterWait({ ...fresh, predatesCall: true }, { minTtlMs: 1_001 })).toBe(
    "minTtlMs",
  )
  expect(findUnmetOptionAfterWait({ ...fresh, isRejected: true }, {})).toBe("rejected")
  expect(findUnmetOptionAfterWait({ ...fresh, isRejected: true, isReissued: true }, {})).toBeNull()
})

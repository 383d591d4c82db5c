import { expect, test } from "vitest"

import { stillUnmetBy, unmetBy } from "../../../src/core/refresh/token-request.ts"

const TOKEN = { leftMs: 1_000, isRejected: false }

test("a token from before the call has to meet each option", () => {
  expect(unmetBy(TOKEN, {})).toBeNull()
  expect(unmetBy(TOKEN, { force: true })).toBe("force")
  expect(unmetBy(TOKEN, { minTtlMs: 1_001 })).toBe("minTtlMs")
  expect(unmetBy({ ...TOKEN, isRejected: true }, {})).toBe("rejected")
})

test("only the result of a refresh ends the wait unconditionally", () => {
  const fresh = { ...TOKEN, predatesCall: false, isReissued: false }

  expect(stillUnmetBy(fresh, { minTtlMs: 1_001 })).toBeNull()
  expect(stillUnmetBy({ ...fresh, predatesCall: true }, { minTtlMs: 1_001 })).toBe("minTtlMs")
  expect(stillUnmetBy({ ...fresh, isRejected: true }, {})).toBe("rejected")
  expect(stillUnmetBy({ ...fresh, isRejected: true, isReissued: true }, {})).toBeNull()
})

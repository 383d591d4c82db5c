import { expect, test } from "vitest"

import { DEFAULT_REFRESH_POLICY } from "../../../../src/core/refresh/planner/refresh-policy.ts"
import { acceptHandover } from "../../../../src/session/process/committer/handover.ts"

test("a committer uses the default of a setting that its handover doesn't carry", () => {
  const policy = { lastResort: "ask", idleLimitMs: Infinity }
  const bytes = Buffer.from(JSON.stringify({ policy, cluster: {}, environment: {} }))

  expect(acceptHandover(bytes).policy).toEqual({ ...DEFAULT_REFRESH_POLICY, lastResort: "ask" })
})

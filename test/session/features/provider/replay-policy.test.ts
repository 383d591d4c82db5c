import { expect, test } from "vitest"

import { providerSettings } from "../../../../cluster/simulate/story/login.ts"
import type { ReplayPolicy } from "../../../../src/core/oauth/types.ts"
import type { CurrentToken } from "../../../../src/core/ports/coordinator.ts"
import { effectiveReplayPolicy } from "../../../../src/session/features/provider/replay-policy.ts"

const GRACE: ReplayPolicy = { type: "grace", windowSeconds: 60, answers: "new" }
const STRICT: ReplayPolicy = { type: "strict" }

test.for<[ReplayPolicy, ReplayPolicy]>([
  [GRACE, STRICT],
  [{ type: "multi-use" }, STRICT],
  [STRICT, GRACE],
])("after a move from %j to %j, the new server's policy counts", ([before, after]) => {
  const settings = { ...providerSettings(after), issuer: "https://new.example" }
  const policyOf = (token: Partial<CurrentToken>): unknown =>
    effectiveReplayPolicy(
      { provider: () => providerSettings(before), token: () => token as CurrentToken },
      () => [{ settings, clientSecret: null }],
    )

  expect([policyOf({}), policyOf({ client: settings })]).toEqual([before, after])
})

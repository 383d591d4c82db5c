import { expect, test } from "vitest"

import { ServedToken, type ServedTokenOptions } from "../../../src/member/login/current-token.ts"

test("a catch-up holds back the log's tokens, but not a pair that was chosen without a leader", () => {
  const planner: { uncommittedPair: object | null } = { uncommittedPair: null }
  const tokens = { current: { generation: 1 }, open: (pair: object) => pair }
  const served = new ServedToken({
    planner,
    stateMachine: { tokens },
    localLogout: { verdict: () => "serve" },
    deadTokens: { expire: (token: object) => token },
    isRemoved: () => false,
    isCatchingUp: () => true,
    refused: () => [],
  } as unknown as ServedTokenOptions)

  tokens.current = { generation: 2 }
  expect(served.token()?.generation).toBe(1)

  // Later the member may hear a leader, and must then begin to use only committed pairs.
  planner.uncommittedPair = { generation: 3 }
  expect(served.token()?.generation).toBe(3)
})

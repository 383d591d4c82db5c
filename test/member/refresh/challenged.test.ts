// A CDN's challenge proves only that this one request never reached the server.

import { expect, test } from "vitest"

import { ResultBuilder } from "../../../src/member/refresh/result.ts"
import { judge } from "../../core/oauth/exchanges.ts"
import { LOGIN, provider, state } from "../../core/refresh/fixtures.ts"

const CHALLENGE = judge(403, { body: "<html>", headers: { "cf-mitigated": "challenge" } })

test.for([
  ["strict", 1, "retry-later"],
  ["strict", 2, "in-doubt"],
  ["reject", 1, "retry-later"],
  ["reject", 2, "in-doubt"],
] as const)(
  "under %s, a challenge of request %i is reported as %s",
  ([type, requests, reported]) => {
    const logged = state(provider({ type }), LOGIN)
    const builder = new ResultBuilder({
      stateMachine: { state: logged, planned: () => logged, secrets: { accessBox: () => null } },
      targets: { ofLock: () => null },
      server: { nowMs: () => 7 },
    } as never)
    const sent = { sends: requests, sentAtMs: 1 } as const

    const { report } = builder.reportOf({ number: 3 } as never, CHALLENGE as never, sent)

    expect(report.type).toBe(reported)
  },
)

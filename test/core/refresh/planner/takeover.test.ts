import { expect, test } from "vitest"

import type { PlannerEffect } from "../../../../src/core/refresh/planner/types.ts"
import type { ClusterState, ReportEntry } from "../../../../src/core/refresh/types.ts"
import { DOUBT, lock, LOGIN, provider, report, state } from "../fixtures.ts"
import { Bench, KEYS, MULTI, STRICT, WALL } from "./bench.ts"

const GRACE = state(KEYS, provider({ type: "grace", windowSeconds: 30, answers: "same" }), LOGIN)

/** A holder that loses the quorum and gets a 502 at time 0, so the log lacks its report. */
function partitionedHolder(initial: ClusterState, changes: Partial<typeof DOUBT> = {}): Bench {
  const bench = new Bench("b", initial)
  bench.step({ type: "caught-up" })
  bench.demand(true)
  bench.commit(lock("b"), true)
  bench.step({ type: "leader", leader: null })
  const doubt = { ...DOUBT, cause: "http_502", atMs: WALL, sentAtMs: WALL, ...changes }
  const entry = report(bench.open, doubt, "b") as ReportEntry
  bench.step({ type: "outcome", lock: bench.open, entry, sentAgoMs: 0 })
  return bench
}

function sends(effects: readonly PlannerEffect[]): readonly PlannerEffect[] {
  return effects.filter(({ type }) => type === "spend" || type === "spend-offline")
}

test.each([
  ["once its request can't arrive any more", STRICT, {}, WALL + 150_000],
  ["never during a grace period", GRACE, {}, null],
  ["never if a replay is harmless", MULTI, {}, null],
  ["never if the token was certainly used", STRICT, { spent: true }, null],
  ["never if another member may have sent the token", STRICT, { sends: "unknown" }, null],
] as const)("a holder without a quorum offers a takeover %s", (_, initial, doubt, fromMs) => {
  const { planner } = partitionedHolder(initial, doubt)

  expect(planner.ownTakeoverFromMs({ now: 0, wall: WALL })).toBe(fromMs)
})

test("without a quorum, only a takeover resends the token, although the log lacks the doubt", () => {
  const bench = partitionedHolder(STRICT)
  bench.now = 700_000

  expect(sends(bench.demand(true))).toEqual([])
  expect(bench.planner.takeoverFacts.hasOwnDoubt).toBe(true)
  expect(sends(bench.step({ type: "consent" }))).toMatchObject([{ type: "spend", consent: true }])
  expect(sends(bench.demand(true))).toEqual([])
})

test("a takeover that the user was told is safe doesn't resend a token that is in doubt", () => {
  const bench = partitionedHolder(STRICT)
  bench.now = 700_000

  expect(sends(bench.step({ type: "consent", isSafe: true }))).toEqual([])
})

test.each([
  [1_999, 0],
  [2_000, 1],
  [30_000, 0],
])(
  "%i ms into a grace period of 30 s, a holder without a quorum makes %i resends",
  (now, count) => {
    const bench = partitionedHolder(GRACE)
    bench.now = now

    expect(sends(bench.demand(true))).toHaveLength(count)
  },
)

import { expect, test } from "vitest"

import {
  ConnectionRetry,
  reconnectFromMs,
} from "../../../../src/core/refresh/planner/connection-retry.ts"
import { type PlannerView, StepOutput } from "../../../../src/core/refresh/planner/step-output.ts"
import { STORAGE_WITNESS_KEY } from "../../../../src/core/refresh/state/member-id.ts"
import { ORDER_SEND_TIMEOUT_MS } from "../../../../src/core/refresh/timings.ts"
import type { ClockReadings, ClusterState } from "../../../../src/core/refresh/types.ts"
import { lockInDoubt, member, pair, state } from "../fixtures.ts"

const OUTAGE: ClusterState = { ...state(), pair: pair(1), failures: 3, lastFailure: "ECONNREFUSED" }
const STORAGE = member(`${STORAGE_WITNESS_KEY}.1`, "witness")

const longest = (): number => 1
const at = (now: number): ClockReadings => ({ now, wall: now })

function viewAt(now: number, changes: Partial<ClusterState> = {}): PlannerView {
  return { state: { ...OUTAGE, ...changes }, leader: "a", isCaughtUp: true, at: at(now) }
}

/** Returns what the member does next, or until when it waits. */
function stepOf(retry: ConnectionRetry, view: PlannerView): string | number {
  const output = new StepOutput(longest)
  if (!retry.delaysLock(view, output)) return "lock"
  return output.effects[0]?.type ?? output.wakeAtMs
}

test.each<[string, string, Partial<ClusterState>]>([
  ["three failed connections", "connect", {}],
  ["two failed connections", "lock", { failures: 2 }],
  ["one, with a storage witness", "connect", { failures: 1, members: [STORAGE] }],
  ["errors of the server", "lock", { lastFailure: "http_503" }],
  ["a refresh that is in doubt", "lock", { lock: lockInDoubt() }],
])("after %s, the next step is: %s", (_, expected, changes) => {
  expect(stepOf(new ConnectionRetry(longest, true), viewAt(0, changes))).toBe(expected)
  expect(stepOf(new ConnectionRetry(longest, false), viewAt(0, changes))).toBe("lock")
})

test.each([
  [null, "lock"],
  ["CERT_HAS_EXPIRED", "lock"],
  ["ENOTFOUND", 4_000],
])("one connection is tried at a time, and failure %s leads to %s", (failure, expected) => {
  const retry = new ConnectionRetry(longest, true)

  expect([0, 50].map((now) => stepOf(retry, viewAt(now)))).toEqual(["connect", Infinity])
  expect(retry.nextMs(OUTAGE, at(50))).toBe(ORDER_SEND_TIMEOUT_MS)
  retry.ended(failure, viewAt(100))
  expect(stepOf(retry, viewAt(100))).toBe(expected)
})

test.each<[string, (retry: ConnectionRetry) => void, string | number]>([
  ["a waiting caller", (retry) => retry.awaited(at(0)), 4_000],
  ["a user's command", (retry) => retry.endPause(), "connect"],
  ["a new token", (retry) => retry.stateChanged(OUTAGE, { ...OUTAGE, pair: pair(2) }), "connect"],
])("%s cuts the backoff of a long outage short", (_, act, expected) => {
  const retry = new ConnectionRetry(longest, true)
  for (let count = 0; count < 10; count += 1) retry.ended("ECONNREFUSED", viewAt(0))

  expect(stepOf(retry, viewAt(0))).toBeGreaterThan(15_000)
  act(retry)
  expect(stepOf(retry, viewAt(0))).toBe(expected)
})

test("locks keep their backoff while connections succeed but requests fail", () => {
  const retry = new ConnectionRetry(longest, true)
  retry.awaited(at(0))
  retry.ended(null, viewAt(0))
  expect(retry.replacesBackoff(OUTAGE, at(0))).toBe(true)

  retry.stateChanged(OUTAGE, { ...OUTAGE, failures: 4 })
  retry.ended(null, viewAt(0))
  expect(retry.replacesBackoff(OUTAGE, at(0))).toBe(false)

  retry.ended("ECONNREFUSED", viewAt(0))
  retry.ended(null, viewAt(0))
  expect(retry.replacesBackoff(OUTAGE, at(0))).toBe(true)
})

test("a connection that succeeds after one outage doesn't count for the next", () => {
  const retry = new ConnectionRetry(longest, true)
  stepOf(retry, viewAt(0))
  retry.ended(null, viewAt(10, { failures: 0, lastFailure: null }))

  expect(stepOf(retry, viewAt(20))).toBe("connect")
})

test.each([
  ["ECONNREFUSED", 3_000],
  ["http_429", Infinity],
])("after %s at 1000 ms, a caller can cause an attempt from %d ms", (cause, expected) => {
  expect(reconnectFromMs(cause, 1_000)).toBe(expected)
})

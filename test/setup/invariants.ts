/**
 * Fails a test in which a simulated scenario has broken an invariant, even if the test has caught
 * the error. The channel saves the other tests from loading the simulator.
 */

import { subscribe, unsubscribe } from "node:diagnostics_channel"

import { assert, beforeEach } from "vitest"

beforeEach(({ onTestFinished }) => {
  const lists: unknown[] = []
  const collect = (violations: unknown): void => void lists.push(violations)
  subscribe("quorate:scenario", collect)
  onTestFinished(() => {
    unsubscribe("quorate:scenario", collect)
    assert.deepEqual(lists.flat(), [], "broken invariants")
  })
})

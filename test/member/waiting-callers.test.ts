// A device that catches up may first get a token that has expired. Its caller still waits.

import { expect, test } from "vitest"

import type { CurrentToken } from "../../src/core/ports/coordinator.ts"
import { WaitingCallers } from "../../src/member/login/waiting-callers.ts"

const token = (generation: number) => ({ epoch: 1, generation }) as CurrentToken
const demand = (generation: number) => ({ epoch: 1, generation, force: false })

test.each([
  { what: "goes on if its caller refuses the newer token", isUsed: false, atMs: 2_001, sinceMs: 0 },
  { what: "ends if a caller takes the newer token", isUsed: true, atMs: 2_001, sinceMs: 2_001 },
  { what: "isn't continued by a later call", isUsed: false, atMs: 9_000, sinceMs: 9_000 },
])("a wait $what", ({ atMs, isUsed, sinceMs }) => {
  const callers = new WaitingCallers()
  callers.demanded(demand(1), token(1), 0)
  expect(callers.current(token(2), 2_000)).toBe(null)

  if (isUsed) callers.used(2_000)
  callers.demanded(demand(2), token(2), atMs)

  expect(callers.current(token(2), atMs)?.sinceMs).toBe(sinceMs)
})

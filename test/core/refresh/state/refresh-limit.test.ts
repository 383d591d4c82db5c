import { expect, test } from "vitest"

import { earliestRefreshTimes } from "../../../../src/core/refresh/state/refresh-limit.ts"
import type { AuditLog, TokenPair } from "../../../../src/core/refresh/types.ts"

const MAX = 5

function logOf(...said: readonly (readonly [what: string, atMs: number])[]): AuditLog {
  const lines = said.map(([what, atMs]) => ({
    text: JSON.stringify([what, 1, 1, null, null, "a", atMs, 0, "", ""]),
    signature: new Uint8Array(),
    hash: "",
  }))
  return { start: { number: 0, hash: "" }, lines, older: [] }
}

const pairOf = (generation: number): TokenPair => ({ generation, issuedAtMs: 5_000 }) as TokenPair

test("the fifth newest response of the server decides when a token is replaced on demand", () => {
  const answers = ["result", "misconfigured", "retry-later", "result", "in-doubt", "result"]
  const auditLog = logOf(...answers.map((what, at) => [what, at * 1_000] as const))
  const pair = pairOf(4)

  expect(earliestRefreshTimes(pair, { auditLog, pair }, MAX).onDemandMs).toBe(61_000)
})

test("what did not reach the server does not count, nor does what came before the login", () => {
  const before = Array.from({ length: 9 }, () => ["result", 0] as const)
  const unsent = Array.from({ length: 9 }, () => ["unspent", 2_000] as const)
  const auditLog = logOf(...before, ["login", 1_000], ...unsent, ["result", 3_000])
  const pair = pairOf(2)

  expect(earliestRefreshTimes(pair, { auditLog, pair }, MAX)).toEqual({
    forLifeMs: 65_000,
    onDemandMs: -Infinity,
  })
})

test("a login may be replaced for its life at once: its tokens may be older than they say", () => {
  const pair = pairOf(1)

  expect(earliestRefreshTimes(pair, { auditLog: logOf(), pair }, MAX).forLifeMs).toBe(-Infinity)
})

test("refreshes without the log are spread over the minute", () => {
  const newest = { auditLog: logOf(), pair: pairOf(3) }

  expect(earliestRefreshTimes(pairOf(4), newest, MAX).onDemandMs).toBe(17_000)
})

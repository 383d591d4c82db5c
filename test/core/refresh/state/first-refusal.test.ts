import { expect, test } from "vitest"

import { apply } from "../../../../src/core/refresh/state/apply.ts"
import { auditLine } from "../../../../src/core/refresh/state/audit-log.ts"
import { withSignedLine } from "../../../../src/core/refresh/state/roster.ts"
import { isRejectedOnFirstUse } from "../../../../src/core/refresh/state/first-refusal.ts"
import type { ClusterState, LogEntry } from "../../../../src/core/refresh/types.ts"
import {
  DOUBT,
  LOGIN,
  provider,
  REJECTED,
  report,
  result,
  state,
  lock,
  UNSPENT,
} from "../fixtures.ts"

const STRICT = provider({ type: "strict" })

/** Applies the entries like a member does, which also writes each one into the audit log. */
function signedState(...entries: readonly LogEntry[]): ClusterState {
  return entries.reduce((before, entry, at) => {
    const next = apply(before, entry, { index: at + 1, signed: true }).state
    const text = auditLine(entry, { by: "a", atMs: at, after: { number: 0, hash: "" } }, "digest")
    const line = { text, signature: new Uint8Array([1]) }
    return withSignedLine(before, next, line, (whole) => `${whole.length}`)
  }, state())
}

test("a login whose first refresh was rejected can go back to its program", () => {
  expect(isRejectedOnFirstUse(signedState(STRICT, LOGIN, lock(), report(3, REJECTED)))).toBe(true)
})

test("requests that never reached the server don't keep a rejected login from going back", () => {
  const refused = signedState(
    STRICT,
    LOGIN,
    lock(),
    report(3, UNSPENT),
    lock(),
    report(5, REJECTED),
  )

  expect(isRejectedOnFirstUse(refused)).toBe(true)
})

test.each([
  ["was not refused", [STRICT, LOGIN, lock()]],
  ["was refreshed before", [STRICT, LOGIN, lock(), result(2), lock("a", 2), report(5, REJECTED)]],
  ["may have been refreshed", [STRICT, LOGIN, lock(), report(3, DOUBT), report(3, REJECTED)]],
])("a login that %s stays with the cluster", (_, entries) => {
  expect(isRejectedOnFirstUse(signedState(...entries))).toBe(false)
})

test("a rejected login stays with the cluster if the audit log no longer tells how it began", () => {
  const refused = signedState(STRICT, LOGIN, lock(), report(3, REJECTED))

  expect(isRejectedOnFirstUse({ ...refused, auditLog: { ...refused.auditLog, lines: [] } })).toBe(
    false,
  )
})

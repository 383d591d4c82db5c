import { expect, test } from "vitest"

import {
  auditLine,
  emptyAuditLog,
  LINES_MAX,
  newestPosition,
  withLine,
} from "../../../src/core/refresh/state/audit-log.ts"
import type { LogEntry, TokenPair } from "../../../src/core/refresh/types.ts"
import { loginHistory, type LoginSpan } from "../../../src/core/standby/login-history.ts"
import { DOUBT, LOGIN, pair, REJECTED, report, result, lock } from "../refresh/fixtures.ts"

const REJECTION = report(1, REJECTED)
const LOST_RESPONSE = report(1, DOUBT)
const SECOND_LOGIN: LogEntry = { type: "login", pair: pair(1, { epoch: 2 }) }

/** The history after these entries, which are written at 10 ms, 20 ms, and so on. */
function historyOf(
  entries: readonly LogEntry[],
  current: TokenPair | null = null,
): readonly LoginSpan[] {
  const auditLog = entries.reduce((log, entry, at) => {
    const text = auditLine(entry, { by: "a", atMs: 10 * (at + 1), after: newestPosition(log) }, "")
    return withLine(log, { text, hash: String(at), signature: new Uint8Array() })
  }, emptyAuditLog("cluster"))
  return loginHistory({ auditLog, pair: current })
}

test("each login is listed with when it was made and last got tokens, oldest first", () => {
  expect(historyOf([LOGIN, result(2), lock("a", 2), REJECTION, SECOND_LOGIN])).toEqual([
    { epoch: 1, createdAtMs: 10, usedAtMs: 20, rejectedAtMs: 40 },
    { epoch: 2, createdAtMs: 50, usedAtMs: 50, rejectedAtMs: null },
  ])
})

test("a login is still listed after attempts have filled the audit log", () => {
  const attempts = Array.from({ length: LINES_MAX }, () => lock())

  expect(historyOf([LOGIN, ...attempts])).toMatchObject([{ createdAtMs: 10 }])
})

test("a rejection without a known login is ignored", () => {
  expect(historyOf([REJECTION])).toEqual([])
})

test.each([
  ["the first of two rejections counts", [LOGIN, REJECTION, REJECTION], 20],
  ["a later refresh cancels a rejection", [LOGIN, REJECTION, result(2)], null],
  ["a lost response explains a rejection", [LOGIN, LOST_RESPONSE, REJECTION], null],
  [
    "a lost response explains nothing once a refresh has succeeded",
    [LOGIN, LOST_RESPONSE, result(2), REJECTION],
    40,
  ],
])("%s", (_, entries, rejectedAtMs) => {
  expect(historyOf(entries)).toMatchObject([{ rejectedAtMs }])
})

test.each([
  ["doesn't count at the announced expiry", 10, null],
  ["counts before the announced expiry", 11, 20],
  ["counts if no expiry was announced", null, 20],
])("a rejection %s", (_, refreshLifetimeMs, rejectedAtMs) => {
  const current = pair(1, { issuedAtMs: 10, refreshLifetimeMs })

  expect(historyOf([LOGIN, REJECTION], current)).toMatchObject([{ rejectedAtMs }])
})

import { expect, test } from "vitest"
import {
  emptyAuditLog,
  containsAuditPosition,
  LINES_MAX,
  newestPosition,
  OLDER_LINES_MAX,
  withLine,
} from "../../../../src/core/refresh/state/audit-log.ts"
import type { AuditLog } from "../../../../src/core/refresh/types.ts"
import { encodeState } from "../../../../src/io/wire/entries.ts"
import { STATE } from "../../../io/wire/samples.ts"

/** An audit log with one line for each of these kinds. The hash of a line is its number. */
function auditLog(...kinds: readonly string[]): AuditLog {
  return kinds.reduce((known, kind) => {
    const hash = String(newestPosition(known).number + 1).padStart(22, "0")
    const text = `${JSON.stringify([kind, hash]).slice(0, -1)},"${"x".repeat(130)}"]`
    return withLine(known, { text, hash, signature: new Uint8Array(64) })
  }, emptyAuditLog("cluster"))
}

const kindsOf = ({ older }: AuditLog): readonly string[] =>
  older.map(({ text }) => text.slice(2, text.indexOf('"', 2)))

test("the audit log is bounded: failed attempts are dropped first, then refreshes, and never who joined", () => {
  const refreshes = Array.from({ length: 100 }, () => ["turn", "unspent", "turn", "result"]).flat()

  const known = auditLog("login", "admit", "remove", ...refreshes)

  expect([known.lines.length, known.older.length]).toEqual([LINES_MAX, OLDER_LINES_MAX])
  expect(newestPosition(known).number).toBe(403)
  expect(kindsOf(known).slice(0, 4)).toEqual(["login", "admit", "remove", "result"])
  expect(kindsOf(known)).not.toContain("turn")
  const size = (of: AuditLog): number => encodeState({ ...STATE, auditLog: of }).length
  // A snapshot may have 250,000 bytes in all.
  expect(size(known) - size(emptyAuditLog("cluster"))).toBeLessThan(33_000)
})

test("a position in the audit log is recognised by number and hash, and accepted once it was dropped", () => {
  const known = auditLog(...Array.from({ length: LINES_MAX + 2 }, () => "turn"))
  const newest = newestPosition(known)

  expect(containsAuditPosition(known, newest)).toBe(true)
  expect(containsAuditPosition(known, known.start)).toBe(true)
  expect(containsAuditPosition(known, { ...newest, hash: "other" })).toBe(false)
  expect(containsAuditPosition(known, { ...known.start, hash: "other" })).toBe(false)
  expect(containsAuditPosition(known, { ...newest, number: newest.number + 1 })).toBe(false)
  expect(containsAuditPosition(known, { number: 1, hash: "other" })).toBe(true)
})

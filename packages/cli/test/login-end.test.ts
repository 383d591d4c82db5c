import { expect, test } from "vitest"

import { lastLoginEnd, loginEndReason } from "../src/commands/repair/login-end.ts"
import type { AuditLine } from "../../../src/admin/audit.ts"

const HOUR_MS = 3_600_000

/** Returns what `audit` says of this record. Each line is `<hours> <what>`. */
function endOf(...record: readonly string[]): string | null {
  const lines = record.map((line) => {
    const [hours, what] = line.split(" ")
    return { atMs: Number(hours) * HOUR_MS, what } as AuditLine
  })
  const end = lastLoginEnd(lines)
  return end && loginEndReason(end)
}

test("the audit says why the last login ended, and who can change that", () => {
  expect(endOf("0 login", "1 turn", "1 result")).toBeNull()
  expect(endOf("0 login", "5 logout", "6 login")).toMatch("one of your devices logged out")
  expect(endOf("0 login", "11 result", "12 rejected", "20 login", "32.1 rejected")).toBe(
    "The server expires every login after 12 h 6 min. Only its administrator can change that.",
  )
  expect(endOf("0 login", "2 result", "3 in-doubt", "3.1 rejected")).toMatch(
    "response to a refresh",
  )
  expect(endOf("0 login", "3 in-doubt", "4 result", "12 rejected", "13 login")).toMatch(
    /revoked the last login after 12 h.*password was changed/,
  )
  // The beginning of the login isn't in the record any more.
  expect(endOf("11 result", "12 rejected")).toMatch(/^The server revoked the last login, and/)
})

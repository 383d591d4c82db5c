import { expect, test } from "vitest"

import {
  auditLine,
  emptyAuditLog,
  newestPosition,
  withLine,
} from "../../../../src/core/refresh/state/audit-log.ts"
import {
  hadNewerPair,
  hadOnlyLastLogin,
  mayHaveSuccessor,
} from "../../../../src/core/refresh/state/missed-grants.ts"
import type { ClusterState, LogEntry } from "../../../../src/core/refresh/types.ts"
import { lockInDoubt, member, pair, result, state } from "../fixtures.ts"

const login = (epoch: number): LogEntry => ({ type: "login", pair: pair(1, { epoch }) })
const logout = (epoch: number): LogEntry => ({ type: "logout", epoch })
const admit = (id: string): LogEntry => ({
  type: "admit",
  member: member(id),
  wraps: [],
  replaces: null,
  atMs: 0,
})
const JOIN = admit("laptop.1")

/** The state after these entries, and after the logout from their last login. */
function loggedOutAfter(entries: readonly LogEntry[]): ClusterState {
  const epoch = entries.findLast((entry) => entry.type === "login")?.pair.epoch ?? 0
  const auditLog = [...entries, logout(epoch)].reduce((log, entry) => {
    const text = auditLine(entry, { by: "a", atMs: 0, after: newestPosition(log) }, "digest")
    return withLine(log, { text, hash: "hash", signature: new Uint8Array() })
  }, emptyAuditLog("cluster"))
  return { ...state(), auditLog, epoch: epoch + 1 }
}

test.each([
  ["joined before the only login", true, [JOIN, login(1)]],
  ["joined after the last login", true, [login(1), login(2), JOIN]],
  ["joined between a logout and the last login", true, [login(1), logout(1), JOIN, login(3)]],
  ["had a login that another replaced", false, [login(1), JOIN, login(2)]],
  ["had a login before a logout", false, [login(1), JOIN, logout(1), login(3)]],
  ["joined again after the last login", false, [login(1), JOIN, login(2), admit("laptop.9")]],
  ["joined at an unknown time", false, [login(1), login(2)]],
])("the last revocation covers a device that %s: %s", (_, isCovered, entries) => {
  expect(hadOnlyLastLogin(loggedOutAfter(entries), "laptop.9")).toBe(isCovered)
})

test("no device is covered while the cluster is logged in", () => {
  expect(hadOnlyLastLogin({ ...state(), epoch: 1, pair: pair(1) }, "laptop.1")).toBe(false)
})

test.each([
  ["nothing", false, []],
  ["a refresh", true, [result(2)]],
  ["another login", true, [login(2)]],
])("a revoked token that was followed by %s was outdated: %s", (_, isOutdated, later) => {
  expect(hadNewerPair(loggedOutAfter([login(1), JOIN, ...later]), pair(1))).toBe(isOutdated)
})

test("another member's refresh, or one in doubt, may have brought an unknown pair", () => {
  const locked = { ...state(), lock: { ...lockInDoubt(), doubt: null } }

  expect(mayHaveSuccessor(state(), "a")).toBe(false)
  expect(mayHaveSuccessor({ ...state(), lock: lockInDoubt() }, "a")).toBe(true)
  expect(mayHaveSuccessor(locked, "a")).toBe(false)
  expect(mayHaveSuccessor(locked, "b")).toBe(true)
  expect(mayHaveSuccessor({ ...locked, spenders: ["b"] }, "a")).toBe(true)
})

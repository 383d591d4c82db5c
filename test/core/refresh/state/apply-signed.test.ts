// Which member may sign which log entry, and which entries are allowed for a device that must not
// have the refresh token.

import { describe, expect, test } from "vitest"

import { applySigned, mayBeSignedBy } from "../../../../src/core/refresh/state/apply-signed.ts"
import {
  type EntryOrigin,
  LINE_LENGTH_MAX,
  auditLine,
  newestPosition,
} from "../../../../src/core/refresh/state/audit-log.ts"
import type {
  ClusterState,
  LogEntry,
  IgnoredEntryReason,
} from "../../../../src/core/refresh/types.ts"
import { keySet, LOGIN, member, pair, provider, result, state, lock, UNSPENT } from "../fixtures.ts"

const signature = new Uint8Array([1])
const digest = (text: string): string => String(text.length)
const STRICT = provider({ type: "strict" })

/** The usual cluster with a member `d` that can read the access token only. */
function cluster(): ClusterState {
  const before = state(LOGIN)
  return { ...before, members: [...before.members, member("d", "owner-only")] }
}

/**
 * Applies an entry that `by` has signed. Returns why the entry is rejected, or null if it takes
 * effect.
 */
function signed(
  entry: LogEntry,
  by: string,
  changes: { text?: string; isSigned?: boolean; origin?: Partial<EntryOrigin> } = {},
  before: ClusterState = cluster(),
): IgnoredEntryReason | null {
  const mark = { by, atMs: 1_000, after: newestPosition(before.auditLog), ...changes.origin }
  const text = changes.text ?? auditLine(entry, mark, "digest")
  const context = { index: 99, proposal: { name: "level.2.x", level: 2 } }
  const { isSigned = true } = changes
  const { state: after, verdict } = applySigned(
    before,
    { entry, mark, text, signature, isSigned },
    context,
    digest,
  )
  const newest = after.auditLog.lines.at(-1)
  if (verdict.type === "applied" && newest?.text === text) return null
  if (verdict.type === "ignored" && after === before) return verdict.refusal
  throw new Error("an ignored entry left a trace, or an applied one left none")
}

const OWN: readonly LogEntry[] = [
  lock("a"),
  { type: "report", lock: 7, holder: "a", report: UNSPENT },
  { type: "declare-unused", member: "a", epoch: 1, generation: 1 },
  { type: "renounce", member: "a" },
  { type: "hybrid-key", member: "a", hybridKey: signature },
  LOGIN,
  {
    type: "inherit",
    result: { type: "result", pair: pair(2), lock: null, signature },
    holder: null,
    atMs: 5,
  },
]

/** Entries that share or end the login, or change who belongs to the cluster. */
const DECISIONS: readonly LogEntry[] = [
  { type: "login", pair: pair(1, { epoch: 2, by: "d" }) },
  { type: "logout", epoch: 1 },
  STRICT,
  { type: "keys", keys: keySet(1, ["a", "b", "c", "d"]) },
  { type: "admit", member: member("e"), wraps: [], replaces: null, atMs: 5 },
  { type: "remove", member: "c", holderIsGone: true },
  { type: "level", level: 2 },
]

describe("who signs", () => {
  test.each(OWN)("a member signs $type for itself alone", (entry) => {
    expect([mayBeSignedBy(entry, "a"), mayBeSignedBy(entry, "b")]).toEqual([true, false])
  })

  test.each([...DECISIONS.slice(1), result(2)])("any member may sign $type", (entry) => {
    expect(mayBeSignedBy(entry, "b")).toBe(true)
  })
})

describe("who decides", () => {
  test.each(DECISIONS)("$type is a full member's decision", (entry) => {
    expect(signed(entry, "d")).toBe("not-a-full-member")
    expect(signed(entry, "a")).toBeNull()
  })

  test("a device that must not hold the login may leave, and may not choose the keys that follow", () => {
    const leaving: LogEntry = { type: "remove", member: "d", holderIsGone: false }

    expect(signed({ ...leaving, keys: keySet(1) }, "d")).toBe("not-a-full-member")
    expect(signed(leaving, "d")).toBeNull()
  })

  test("a removed member decides nothing, and its last pair still counts", () => {
    const removed = state(LOGIN, lock("b"), { type: "remove", member: "b", holderIsGone: true })

    expect(signed({ type: "logout", epoch: 1 }, "b", {}, removed)).toBe("not-a-member")
    expect(signed(result(2, { by: "b" }), "b", {}, removed)).toBeNull()
  })
})

test("an entry counts only as its author signed it, once, and at a level that all can read", () => {
  const logout: LogEntry = { type: "logout", epoch: 1 }
  const before = cluster()
  const text = auditLine(
    logout,
    { by: "a", atMs: 1, after: newestPosition(before.auditLog) },
    "digest",
  )
  const line = { text, signature, hash: "h" }
  const said = { ...before, auditLog: { ...before.auditLog, lines: [line] } }
  const late = { ...before, auditLog: { ...before.auditLog, start: { number: 9, hash: "h" } } }

  expect(signed(logout, "a", { isSigned: false })).toBe("bad-signature")
  expect(signed(logout, "a", { origin: { after: { number: 0, hash: "another" } } })).toBe(
    "bad-signature",
  )
  expect(signed(logout, "a", { text: "x".repeat(LINE_LENGTH_MAX + 1) })).toBe("too-many")
  expect(signed(logout, "a", { text }, said)).toBe("said-before")
  expect(signed(logout, "a", { origin: { after: { number: 8, hash: "h" } } }, late)).toBe(
    "said-before",
  )
  expect(signed(logout, "a", { origin: { level: 2 } })).toBe("not-allowed")
})

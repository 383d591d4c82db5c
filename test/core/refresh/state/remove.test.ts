// One log entry removes a member and brings new encryption keys, so the removed member can decrypt
// nothing that is encrypted afterwards.

import { expect, test } from "vitest"

import {
  nextIncarnation,
  REMOVED_MAX,
  wasRemoved,
} from "../../../../src/core/refresh/state/members.ts"
import type { Capability, KeySet, LogEntry } from "../../../../src/core/refresh/types.ts"
import { keySet, LOGIN, member, pair, refusal, state } from "../fixtures.ts"

const keys = (number: number, ...members: readonly string[]): KeySet => keySet(number, members)
const FIRST: LogEntry = { type: "keys", keys: keySet(1) }
const removal = (id: string, next?: KeySet): LogEntry => ({
  type: "remove",
  member: id,
  holderIsGone: true,
  ...(next === undefined ? {} : { keys: next }),
})

test("removing a member brings new encryption keys, which the removed one does not get", () => {
  const after = state(FIRST, LOGIN, removal("b", keys(2, "a", "c")))

  expect(after.keys).toEqual([keys(1, "a", "c"), keys(2, "a", "c")])
  expect(after.hasStaleKeys).toBe(false)
})

const admission = (
  id: string,
  capability: Capability,
  replaces: string | null = null,
): LogEntry => ({
  type: "admit",
  member: member(id, capability),
  wraps: [{ key: 1, access: null, refresh: null }],
  replaces,
  atMs: 1,
})

test("new encryption keys are due after a member leaves, unless it was a witness", () => {
  const witness = admission("w", "witness")
  expect(state(FIRST, witness, removal("w")).hasStaleKeys).toBe(false)
  const left = state(FIRST, removal("b"))
  expect(left.hasStaleKeys).toBe(true)
  const next = (...members: readonly string[]): LogEntry => ({
    type: "keys",
    keys: keys(2, ...members),
  })

  expect(state(FIRST, removal("b"), next("a", "c")).hasStaleKeys).toBe(false)
  expect(state(FIRST, removal("b"), witness, next("a", "c")).hasStaleKeys).toBe(true)
})

test("the last full member cannot be removed", () => {
  const [a, b] = [removal("a"), removal("b")]

  expect(refusal(state(FIRST, admission("w", "witness"), a, b), removal("c"))).toBe("last-member")
})

test("of a device that was readmitted often only its last id is kept, and no earlier one is accepted", () => {
  const back = Array.from({ length: REMOVED_MAX + 1 }, (_, at) =>
    admission(`w.${at + 2}`, "witness", `w.${at + 1}`),
  )
  const after = state(FIRST, admission("w.1", "witness"), ...back)

  expect(after.removed).toEqual([`w.${REMOVED_MAX + 1}`])
  expect(wasRemoved(after, "w.1")).toBe(true)
  const gone = state(FIRST, admission("w.1", "witness"), ...back, removal(`w.${REMOVED_MAX + 2}`))
  expect(refusal(gone, admission("w.7", "witness"))).toBe("used-id")
  expect(nextIncarnation(gone, "w")).toBe(`w.${REMOVED_MAX + 3}`)
})

test("a readmitted member keeps its former rights", () => {
  const before = state(FIRST, admission("w.1", "witness"))

  expect(refusal(before, admission("w.2", "full", "w.1"))).toBe("not-allowed")
  expect(refusal(before, admission("w.2", "witness", "w.1"))).toBeNull()
})

test.each([
  ["that were made for the removed member too", keys(2, "a", "b", "c")],
  ["that leave out somebody who came meanwhile", keys(2, "a")],
  ["of a number that is taken", keys(1, "a", "c")],
  ["that leave a gap", keys(3, "a", "c")],
])("new encryption keys %s are rejected", (_, next) => {
  expect(refusal(state(FIRST, LOGIN), removal("b", next))).toBe("stale-keys")
})

test("old encryption keys are dropped, but never one that is still in use", () => {
  const everybody = Array.from({ length: 100 }, (_, at) => `m${at}`)
  const admitted = everybody.map((id, at): LogEntry => ({
    type: "admit",
    member: { id, name: id, capability: "full", encryptionKey: new Uint8Array(1) },
    wraps: [{ key: 1, access: new Uint8Array(1), refresh: null }],
    replaces: null,
    atMs: at,
  }))
  const removals = everybody
    .slice(0, 10)
    .map((id, at) => removal(id, keys(at + 2, "a", "b", "c", ...everybody.slice(at + 1))))

  const after = state(FIRST, { type: "login", pair: pair(1) }, ...admitted, ...removals)

  // The token pair is still encrypted with the first key set. With ninety members a snapshot has
  // room for five others.
  expect(after.keys.map(({ number }) => number)).toEqual([1, 7, 8, 9, 10, 11])
})

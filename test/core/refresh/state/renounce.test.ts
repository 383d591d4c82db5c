// A member that gives up its access to the tokens becomes a witness. It still votes and passes on
// the log, but later tokens aren't encrypted for it.

import { expect, test } from "vitest"

import type { LogEntry } from "../../../../src/core/refresh/types.ts"
import { keySet, LOGIN, refusal, state, lock } from "../fixtures.ts"

const FIRST: LogEntry = { type: "keys", keys: keySet(1) }
const renounce = (member: string): LogEntry => ({ type: "renounce", member })

test("a member that becomes a witness loses its keys, and other members make new ones", () => {
  const after = state(FIRST, LOGIN, renounce("b"))

  expect(after.members.map(({ capability }) => capability)).toEqual(["full", "witness", "full"])
  expect(after).toMatchObject({ keys: [keySet(1, ["a", "c"])], hasStaleKeys: true })
  expect(refusal(after, lock("b"))).toBe("not-a-full-member")
})

test.each([
  ["while it may be spending the token", [LOGIN, lock("b")], renounce("b"), "holds-lock"],
  ["twice", [LOGIN, renounce("b")], renounce("b"), "not-allowed"],
  ["where nobody else may refresh", [renounce("a"), renounce("b")], renounce("c"), "last-member"],
  ["if it is unknown", [], renounce("z"), "not-a-member"],
] as const)("a member cannot become a witness %s", (_, before, entry, expected) => {
  expect(refusal(state(...before), entry)).toBe(expected)
})

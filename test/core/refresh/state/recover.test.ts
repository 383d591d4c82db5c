// The recovery of a cluster that has lost its quorum: what the surviving member keeps, and which of
// its knowledge may be outdated.

import { describe, expect, test } from "vitest"

import { seededRandom } from "../../../../src/core/base/random.ts"
import { apply } from "../../../../src/core/refresh/state/apply.ts"
import {
  awaitsLogin,
  nextRecovery,
  recovered,
  type RecoveringMember,
} from "../../../../src/core/refresh/state/recover.ts"
import type { ClusterState, LogEntry, TokenPair } from "../../../../src/core/refresh/types.ts"
import {
  LOGIN,
  member,
  pair,
  provider,
  refusal,
  REJECTED,
  report,
  result,
  state,
  lock,
} from "../fixtures.ts"

const STRICT = provider({ type: "strict" })
const A: RecoveringMember = { self: "a", incarnation: 7, wraps: [], isRestored: false, atMs: 50 }

function recoveredAfter(...entries: readonly LogEntry[]): ClusterState {
  return recovered(state(STRICT, LOGIN, ...entries), A)
}

/** The log entry with which the lost member `b` returns and brings its token pair. */
function bequest(
  generation: number,
  changes: Partial<TokenPair> = {},
  holder: string | null = null,
) {
  const brought = pair(generation, { by: "b.7", ...changes })
  const signature = new Uint8Array(1)
  return {
    type: "inherit",
    result: { type: "result", pair: brought, lock: null, signature },
    holder,
    atMs: 60,
  } as const satisfies LogEntry
}

const folded = (before: ClusterState, entry: LogEntry): ClusterState =>
  apply(before, entry, { index: 99, signed: true }).state

test("a recovery keeps the login and its pair, and gives every member a new id", () => {
  const { epoch, members, pair: currentPair, resumedFrom, lock: open } = recoveredAfter(result(2))

  expect(currentPair).toEqual(pair(2))
  expect({ epoch, open, resumedFrom }).toEqual({
    epoch: 1,
    open: null,
    resumedFrom: { epoch: 1, generation: 2 },
  })
  expect(members.map(({ id }) => id)).toEqual(["a.7", "b.7", "c.7"])
})

test("a recovery puts the open refresh lock of a lost member in doubt, as if its token had been sent twice", () => {
  const held = recoveredAfter(lock("b")).lock

  expect(held).toMatchObject({
    holder: "b.7",
    doubt: { spent: false, sends: "unknown", sinceMs: 50 },
  })
})

test("a recovery leaves the survivor's own lock to its record, unless its store was restored", () => {
  const before = state(STRICT, LOGIN, lock("a"))

  expect(recovered(before, A).lock).toMatchObject({ holder: "a.7", doubt: null })
  expect(recovered(before, { ...A, isRestored: true }).lock?.doubt).toMatchObject({
    sends: "unknown",
  })
})

test("a token rejected after a recovery does not end the login, since a lost member may have used it", () => {
  const taken = folded(recoveredAfter(), lock("a.7"))
  const refused = folded(taken, report(99, REJECTED, "a.7"))

  expect(refused.dead).toBeNull()
  expect(refused.refused?.suspects).toEqual(["b.7", "c.7"])
})

describe("a member that returns after a recovery", () => {
  test("a member that returns after a recovery brings its newer pair", () => {
    const next = folded(recoveredAfter(), bequest(5))

    expect(next.pair?.lineage).toBe("1.5")
    expect(next.spenders).toEqual([])
  })

  test("a member that returns after a recovery brings a later login", () => {
    expect(folded(recoveredAfter(), bequest(2, { epoch: 2 }))).toMatchObject({ epoch: 2 })
  })

  test("a member that returns after a recovery brings the doubt about its own refresh lock", () => {
    for (const next of [
      folded(recoveredAfter(), bequest(5, {}, "c.7")),
      folded(recoveredAfter(), bequest(1, {}, "c.7")),
    ])
      expect(next.lock).toMatchObject({ holder: "c.7", doubt: { sends: "unknown" } })
  })

  test("after one returning member another one with a newer pair is accepted", () => {
    const next = folded(recoveredAfter(), bequest(5))

    expect(refusal(next, bequest(6))).toBeNull()
  })

  test.each<readonly [string, ClusterState, LogEntry]>([
    ["if it is no newer than the log's", recoveredAfter(result(2)), bequest(2)],
    [
      "once the survivor has refreshed",
      folded(recoveredAfter(), result(2, { by: "a.7" })),
      bequest(5),
    ],
    ["in a cluster that was never recovered", state(STRICT, LOGIN), bequest(5, { by: "b" })],
    ["under its former id", recoveredAfter(), bequest(5, { by: "b" })],
  ])("a returning member's pair is rejected %s", (_, before, entry) => {
    expect(refusal(before, entry)).not.toBeNull()
  })

  test("a returning member's pair is rejected without a signature", () => {
    expect(refusal(recoveredAfter(), bequest(5), { signed: false })).toBe("bad-signature")
  })
})

test("a later recovery has a higher number, and two concurrent ones differ", () => {
  const random = seededRandom(1)
  const [first, rival] = [nextRecovery(0, random), nextRecovery(0, random)]

  expect(first).not.toBe(rival)
  expect(nextRecovery(first, random)).toBeGreaterThan(Math.max(first, rival))
  expect(String(nextRecovery(first, random)).length).toBeLessThanOrEqual(15)
})

describe("a recovery after which the user will log in", () => {
  const survivor = { ...A, awaitsLogin: true }

  test("locks the old refresh token until the new login", () => {
    const waiting = recovered(state(STRICT, LOGIN), survivor)
    const login: LogEntry = { type: "login", pair: pair(1, { epoch: 2, by: "a.7" }) }

    expect(awaitsLogin(waiting)).toBe(true)
    expect(refusal(waiting, lock("a.7"))).not.toBeNull()
    expect(awaitsLogin(folded(waiting, login))).toBe(false)
  })

  test("neither locks a multi-use token nor suspects a member", () => {
    const before = state(provider({ type: "multi-use" }), LOGIN)

    expect(recovered(before, survivor)).toMatchObject({ lock: null, spenders: [] })
  })

  test("locks nothing if there was no login", () => {
    expect(recovered(state(STRICT), survivor).lock).toBeNull()
  })

  test("locks the token of a lone member only if its disk was restored", () => {
    const alone = { ...state(STRICT, LOGIN), members: [member("a")] }

    expect(awaitsLogin(recovered(alone, survivor))).toBe(false)
    expect(awaitsLogin(recovered(alone, { ...survivor, isRestored: true }))).toBe(true)
  })
})

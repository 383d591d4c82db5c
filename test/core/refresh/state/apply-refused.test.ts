// Log entries about a refresh token that the server has rejected, and about a user who accepts the
// risk of sending a token again.

import { describe, expect, test } from "vitest"

import { apply } from "../../../../src/core/refresh/state/apply.ts"

import type { LogEntry } from "../../../../src/core/refresh/types.ts"
import {
  LOGIN,
  member,
  MEMBERS,
  provider,
  refusal,
  REJECTED,
  report,
  result,
  state,
  lock,
} from "../fixtures.ts"

const STRICT = provider({ type: "strict" })

describe("a rejected refresh token", () => {
  const REJECT = provider({ type: "reject" })
  const vouch = (by: string, epoch = 1, generation = 1): LogEntry => ({
    type: "declare-unused",
    member: by,
    epoch,
    generation,
  })
  const mixed = [...MEMBERS, member("d", "owner-only"), member("e", "witness")]
  const told = { cause: "invalid_grant", atMs: 5 }

  test("a rejected token makes every other full member a suspect where the first of two uses succeeds", () => {
    const before = { ...state(REJECT, LOGIN), members: mixed }
    const open = apply(before, lock("a"), { index: 3, signed: true }).state

    expect(apply(open, report(3, REJECTED), { index: 4, signed: true }).state).toMatchObject({
      dead: null,
      refused: { ...told, suspects: ["b", "c"] },
    })
  })

  test("a rejected token makes a removed holder a suspect once, and its last holder none", () => {
    const removed = state(
      REJECT,
      LOGIN,
      lock("b"),
      lock("c", 1, 3),
      lock("a", 1, 4),
      { type: "remove", member: "b", holderIsGone: true },
      report(5, REJECTED),
    )

    expect(removed.refused?.suspects).toEqual(["c", "b"])
    expect(
      state(REJECT, LOGIN, lock("a"), lock("b", 1, 3), lock("a", 1, 4), report(5, REJECTED)).refused
        ?.suspects,
    ).toEqual(["b", "c"])
  })

  test("a rejected token makes only earlier holders suspects where a second use ends the login", () => {
    const consent = state(STRICT, LOGIN, lock("b"), lock("a", 1, 3, true), report(4, REJECTED))

    expect(consent).toMatchObject({ dead: null, refused: { ...told, suspects: ["b"] } })
    expect(state(STRICT, LOGIN, lock("a"), report(3, REJECTED))).toMatchObject({
      dead: { generation: 1, ...told },
      refused: null,
    })
  })

  test("a rejected token ends the login once the last suspect has declared that it has no newer pair", () => {
    const first = state(REJECT, LOGIN, lock(), report(3, REJECTED), vouch("c"))
    const last = apply(first, vouch("b"), { index: 9, signed: true }).state

    expect(first).toMatchObject({ dead: null, refused: { ...told, suspects: ["b"] } })
    expect(last).toMatchObject({ refused: null, dead: { epoch: 1, generation: 1, ...told } })
  })

  test("a suspect's declaration about a rejected token counts once, and for that token only", () => {
    const refused = state(REJECT, LOGIN, lock(), report(3, REJECTED), vouch("c"))

    expect(refusal(refused, vouch("c"))).toBe("not-a-member")
    expect(refusal(refused, vouch("a"))).toBe("not-a-member")
    expect(refusal(refused, vouch("b", 2))).toBe("wrong-epoch")
    expect(refusal(refused, vouch("b", 1, 2))).toBe("wrong-generation")
    expect(refusal(state(REJECT, LOGIN), vouch("b"))).toBe("not-allowed")
    expect(refusal({ ...refused, pair: null }, vouch("b"))).toBe("not-allowed")
  })

  test("a rejected token does not end the login if a suspect has its successor", () => {
    const refused = state(REJECT, LOGIN, lock(), report(3, REJECTED), result(2, { by: "b" }))

    expect(refused).toMatchObject({ refused: null, dead: null, spenders: [] })
  })
})

test("the user's consent replaces an open refresh lock that it names, under any policy", () => {
  const open = state(STRICT, LOGIN, lock("a"))

  expect(refusal(open, lock("b", 1, 3, true))).toBeNull()
  expect(refusal(open, lock("b", 1, null, true))).toBe("lock-held")
  expect(refusal(state(LOGIN, lock("a")), lock("b", 1, 2, true))).toBeNull()
})

test("a holder that was replaced twice is recorded once", () => {
  const policy = provider({ type: "multi-use" })
  const after = state(policy, LOGIN, lock("a"), lock("a", 1, 3), lock("b", 1, 4), lock("c", 1, 5))

  expect(after.spenders).toEqual(["a", "b"])
})

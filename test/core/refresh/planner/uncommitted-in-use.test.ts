import { describe, expect, test } from "vitest"

import { PairInUse } from "../../../../src/core/refresh/planner/pair-in-use.ts"
import { UncommittedPairs } from "../../../../src/core/refresh/planner/uncommitted.ts"
import type { ResultEntry, TokenPair } from "../../../../src/core/refresh/types.ts"
import { LOGIN, pair, result, state } from "../fixtures.ts"

const HEAD = pair(1)
const link = (generation: number, changes: Partial<TokenPair> = {}): ResultEntry =>
  result(generation, changes) as ResultEntry
const chainOf = (...links: readonly ResultEntry[]): UncommittedPairs => {
  const chain = new UncommittedPairs()
  for (const one of links) chain.keep(one)
  return chain
}
const NONE = chainOf()

describe("a pair that this member received without a quorum", () => {
  test("a member that is alone uses the newest pair that it received", () => {
    const ahead = new PairInUse()
    const chain = chainOf(link(2), link(3))

    ahead.update(HEAD, chain, false)
    expect(ahead.pair).toBeNull()
    ahead.update(HEAD, chain, true)
    expect(ahead.pair).toEqual(pair(3))
  })

  test("an uncommitted pair stays in use when a leader is heard, until the log has it", () => {
    const ahead = new PairInUse()
    const chain = chainOf(link(2))
    ahead.update(HEAD, chain, true)

    ahead.update(HEAD, chain, false)
    expect(ahead.pair?.generation).toBe(2)
    ahead.update(pair(2), chain, false)
    expect(ahead.pair).toBeNull()
  })

  test("an uncommitted pair is dropped when the log has another one", () => {
    for (const alone of [false, true]) {
      const ahead = new PairInUse()
      const chain = chainOf(link(2))
      ahead.update(HEAD, chain, true)

      ahead.update(pair(2, { lineage: "other" }), chain, alone)
      expect(ahead.pair).toBeNull()
    }
  })

  // A member refreshed while it was alone, and the response came when it had a leader again. It
  // then went back to the committed pair, whose access token had ended.
  test("an uncommitted pair is not taken into use while a leader is heard", () => {
    for (const lineage of ["1.3", "1.2"]) {
      const ahead = new PairInUse()
      ahead.update(HEAD, chainOf(link(2)), true)

      ahead.update(HEAD, chainOf(link(2), link(3, { lineage })), false)
      expect(ahead.pair?.generation).toBe(2)
    }
  })
})

describe("a pair that a peer showed", () => {
  test("a pair shown by a peer is used only while the receiver is alone", () => {
    const ahead = new PairInUse()
    ahead.addShownPair(link(2), HEAD)

    ahead.update(HEAD, NONE, false)
    expect(ahead.pair).toBeNull()
    ahead.update(HEAD, NONE, true)
    expect(ahead.pair?.generation).toBe(2)
  })

  // Found by the simulator: when the member hears a leader again, its log may not contain the shown
  // pair yet. It then went back to the committed pair, whose refresh token is spent.
  test("a pair shown by a peer stays in use when a leader is heard, until the log is as new", () => {
    const ahead = new PairInUse()
    ahead.addShownPair(link(3), HEAD)
    ahead.update(HEAD, NONE, true)

    ahead.update(HEAD, NONE, false)
    ahead.update(pair(2), NONE, false)
    expect(ahead.pair?.generation).toBe(3)
    ahead.update(pair(3), NONE, false)
    expect(ahead.pair).toBeNull()
    ahead.update(HEAD, NONE, true)
    expect(ahead.pair).toBeNull()
  })

  test("a pair shown by a peer is used only if it is newer than the receiver's own", () => {
    const ahead = new PairInUse()
    const chain = chainOf(link(2), link(3))
    ahead.addShownPair(link(2, { lineage: "shown" }), HEAD)
    ahead.update(HEAD, chain, true)
    expect(ahead.pair?.lineage).toBe("1.3")

    ahead.addShownPair(link(4, { lineage: "shown" }), HEAD)
    ahead.update(HEAD, chain, true)
    expect(ahead.pair?.lineage).toBe("shown")
  })

  // The shown pair once stayed the newest one, so its refresh token was sent again and again.
  test("a pair shown by a peer is replaced by the one that the receiver refreshed from it", () => {
    const ahead = new PairInUse()
    ahead.addShownPair(link(2), HEAD)
    ahead.update(HEAD, NONE, true)

    ahead.update(HEAD, chainOf(link(3)), false)
    expect(ahead.pair?.generation).toBe(2)
    ahead.update(HEAD, chainOf(link(3)), true)
    expect(ahead.pair?.generation).toBe(3)
    ahead.update(HEAD, chainOf(link(3)), false)
    expect(ahead.pair?.generation).toBe(3)
    ahead.update(pair(2), chainOf(link(3)), false)
    expect(ahead.pair?.generation).toBe(3)
  })

  test("a pair shown before the receiver is alone does not replace its own", () => {
    const ahead = new PairInUse()
    ahead.update(HEAD, chainOf(link(2)), true)
    ahead.addShownPair(link(3, { lineage: "shown" }), HEAD)

    ahead.update(HEAD, chainOf(link(2)), false)
    expect(ahead.pair?.lineage).toBe("1.2")
  })

  // Found by the simulator, seed 3741: the member went back to the committed pair, whose refresh
  // token is spent.
  test("a pair shown by a peer stays in use while a newer one is shown too early", () => {
    const ahead = new PairInUse()
    ahead.addShownPair(link(2), HEAD)
    ahead.update(HEAD, NONE, true)
    for (const generation of [3, 4]) {
      ahead.addShownPair(link(generation), HEAD)
      ahead.update(HEAD, NONE, false)
      expect(ahead.pair?.generation).toBe(2)
    }

    ahead.update(HEAD, NONE, true)
    expect(ahead.pair?.generation).toBe(4)
    ahead.update(pair(4), NONE, false)
    expect(ahead.pair).toBeNull()
  })

  test("a pair shown by a peer is replaced by a newer one, and not by an older one", () => {
    const ahead = new PairInUse()
    for (const generation of [2, 4, 3]) ahead.addShownPair(link(generation), HEAD)
    ahead.update(HEAD, NONE, true)

    expect(ahead.pair?.generation).toBe(4)
  })

  test("a pair of another login that a peer shows is ignored", () => {
    const ahead = new PairInUse()
    ahead.addShownPair(link(2, { epoch: 2 }), HEAD)
    ahead.addShownPair(link(2), null)
    ahead.addShownPair(link(1), HEAD)
    ahead.update(HEAD, NONE, true)

    expect(ahead.pair).toBeNull()
  })

  test("a pair shown by a peer is dropped with a new login", () => {
    const ahead = new PairInUse()
    ahead.addShownPair(link(5), HEAD)
    ahead.update(HEAD, NONE, true)

    ahead.update(pair(1, { epoch: 2 }), NONE, true)
    expect(ahead.pair).toBeNull()
    ahead.addShownPair(link(2, { epoch: 2 }), pair(1, { epoch: 2 }))
    ahead.update(pair(1, { epoch: 2 }), NONE, true)
    expect(ahead.pair?.epoch).toBe(2)
  })
})

describe("a peer that asks for a newer pair", () => {
  const asked = (generation: number, epoch = 1) => ({ epoch, generation })

  test("a peer that asks is shown the committed pair with its holder's signature, if it is newer", () => {
    const ahead = new PairInUse()
    const currentPair = state(LOGIN, { ...link(2), lock: 7 })

    expect(ahead.answerTo(currentPair, asked(1), new UncommittedPairs())).toEqual({
      type: "show",
      result: { ...link(2), lock: 7 },
    })
    expect(ahead.answerTo(currentPair, asked(2), new UncommittedPairs())).toBeNull()
    expect(ahead.answerTo(currentPair, asked(1, 2), new UncommittedPairs())).toBeNull()
  })

  test("a peer that asks is shown the pair in use if that is newer than the committed one", () => {
    const ahead = new PairInUse()
    const chain = chainOf(link(2), link(3))
    ahead.update(HEAD, chain, true)

    expect(ahead.answerTo(state(LOGIN), asked(1), new UncommittedPairs())).toEqual({
      type: "show",
      result: link(3),
    })
  })

  test("a peer that asks is not shown the pair of a login, which has no signature", () => {
    const ahead = new PairInUse()

    expect(ahead.answerTo(state(LOGIN), asked(0), new UncommittedPairs())).toBeNull()
    expect(
      ahead.answerTo({ ...state(LOGIN), pair: null }, asked(0), new UncommittedPairs()),
    ).toBeNull()
  })
})

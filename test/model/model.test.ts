import { describe, expect, test } from "vitest"

import { BROKEN_CASES } from "./broken.ts"
import { boundsOf, type Case, SAFE_CASES, setting } from "./cases.ts"
import { check } from "./checker.ts"
import { protocol } from "./protocol.ts"

/**
 * More states than any case here has. A search that reaches this limit wasn't exhaustive, so it
 * fails.
 */
const STATES_MAX = 100_000

/** Returns what a search must have seen. Otherwise it proves nothing. */
function mustSee({ happens }: Case): string[] {
  const { error, machineCrash, overrule } = happens
  const doubts = (machineCrash ?? error) === undefined ? [] : ["in doubt"]
  return ["all refreshed", ...doubts, ...(overrule === undefined ? [] : ["taken over"])]
}

/** Cases that take only a moment: a takeover, and one for each way in which servers treat a second use. */
const QUICK = [
  "strict, a takeover, and the holder returns",
  "strict, a removal and a login",
  "reject, a removal and a takeover",
  "grace with the same pair",
  "idempotent with a window",
  "multi-use, a takeover, and a refresh without a lock",
]
const QUICK_CASES = SAFE_CASES.filter(({ name }) => QUICK.includes(name))

// Within the bounds in each title, this tries every order in which members, refresh workers, server
// and network can act.
describe.each([
  ["quick", {}, QUICK_CASES],
  ["long", { tags: "full" }, SAFE_CASES.filter((each) => !QUICK_CASES.includes(each))],
] as const)("the rules of a refresh hold in every state (%s searches)", (_, options, cases) => {
  test.each(cases.map((each) => [each.name, boundsOf(each), each] as const))(
    "the model finds no broken rule: %s (%s)",
    options,
    (__, ___, each) => {
      const report = check(protocol(setting(each)), { states: STATES_MAX, until: null })

      expect(report.broken).toEqual({})
      expect(report.complete).toBe(true)
      expect(report.seen).toEqual(expect.arrayContaining(mustSee(each)))
    },
  )
})

/** A search that ends after this many steps takes only a moment. */
const FEW_STEPS = 10

// This tests the model itself. With one rule less, it must find a way in which the account is lost.
describe.each([
  ["few", {}, BROKEN_CASES.filter(({ steps }) => steps < FEW_STEPS)],
  ["many", { tags: "full" }, BROKEN_CASES.filter(({ steps }) => steps >= FEW_STEPS)],
] as const)("without its rule the account is lost after %s steps", (_, options, cases) => {
  test.each(cases.map((each) => [each.name, each.fails, each.steps, each] as const))(
    "the model finds the missing rule: %s: %s fails in %i steps",
    options,
    (__, fails, steps, each) => {
      const report = check(protocol(setting(each)), {
        states: STATES_MAX,
        until: fails === "S3" ? null : fails,
      })

      expect(report.broken[fails] ?? []).toHaveLength(steps)
    },
  )
})

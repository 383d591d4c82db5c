import { describe, expect, test } from "vitest"

import type { PlannerInput } from "../../../../src/core/refresh/planner/types.ts"
import { LOGIN, report, state, lock, UNSPENT } from "../fixtures.ts"
import { Bench, KEYS, typesOf } from "./bench.ts"

describe("a rejected client", () => {
  const told = { type: "misconfigured", cause: "invalid_client", atMs: 1 } as const
  const refused = state(KEYS, LOGIN, lock(), report(3, told))

  test.each<[string, PlannerInput]>([
    ["insists", { type: "demand", epoch: 1, generation: 1, force: true }],
    ["accepts the cost", { type: "consent" }],
  ])("a rejected client is tried once each time that a person %s", (_, insists) => {
    const bench = new Bench("a", refused)
    const attempt = (): void => {
      expect(typesOf(bench.step(insists))).toEqual(["propose"])
      expect(typesOf(bench.commit(lock(), true))).toEqual(["spend"])
      bench.commit(report(bench.open, told))
    }

    attempt()
    bench.now = 600_000
    expect(bench.step({ type: "wake" })).toEqual([])
    bench.step({ type: "proposal-ended", key: "take 1.1.-", result: "committed" })
    bench.step({ type: "proposal-ended", key: "take 1.1.-!", result: "committed" })
    bench.now = 1_200_000
    expect(bench.step({ type: "wake" })).toEqual([])
    attempt()
  })

  test("a rejected client is tried at once for the user, however many failures there were", () => {
    const often = Array.from({ length: 9 }, (_, count) => [lock(), report(2 * count + 3, UNSPENT)])
    const bench = new Bench("a", state(KEYS, LOGIN, ...often.flat(), lock()))
    bench.commit(report(bench.open, told))

    expect(typesOf(bench.demand(true))).toEqual(["propose"])
  })

  test("a forced demand is carried out after an earlier process's attempt turns out to be rejected", () => {
    const bench = new Bench("a", state(KEYS, LOGIN, lock()))
    bench.demand(true)

    expect(typesOf(bench.commit(report(bench.open, told)))).toEqual(["propose"])
  })
})

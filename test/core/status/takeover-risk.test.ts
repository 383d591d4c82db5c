import { describe, expect, test } from "vitest"

import { initialClusterState } from "../../../src/core/refresh/state/apply.ts"
import { previewTakeOver } from "../../../src/core/status/takeover-risk.ts"
import {
  DOUBT,
  LOGIN,
  MEMBERS,
  provider,
  REJECTED,
  report,
  state,
  lock,
} from "../refresh/fixtures.ts"

const STRICT = provider({ type: "strict" })

describe("the preview of a takeover", () => {
  test("a takeover of an ended or missing login is called hopeless", () => {
    expect(previewTakeOver(initialClusterState("c", MEMBERS), "a", { quorum: true })).toEqual({
      type: "hopeless",
    })
    const dead = state(provider({ type: "multi-use" }), LOGIN, lock(), report(3, REJECTED))
    expect(previewTakeOver(dead, "nobody", { quorum: true })).toEqual({ type: "hopeless" })
  })

  test.each(["multi-use", "reject", "idempotent"] as const)(
    "a takeover under %s is called safe",
    (type) => {
      const open = state(provider({ type }), LOGIN, lock("b"), report(3, DOUBT, "b"))

      expect(previewTakeOver(open, "a", { quorum: false })).toEqual({ type: "safe" })
    },
  )

  test("a takeover without an open refresh lock is safe with a quorum, and risky without one", () => {
    expect(previewTakeOver(state(STRICT, LOGIN), "a", { quorum: true })).toEqual({ type: "safe" })
    expect(previewTakeOver(state(STRICT, LOGIN), "a", { quorum: false })).toEqual({
      type: "risky",
      because: "no_quorum",
      holder: null,
    })
  })

  test("a takeover of a refresh lock in doubt is risky, also for its holder", () => {
    const doubt = state(STRICT, LOGIN, lock("a"), report(3, DOUBT))
    const risk = { type: "risky", because: "in_doubt", holder: "a" }

    expect(previewTakeOver(doubt, "a", { quorum: true })).toEqual(risk)
    expect(previewTakeOver(doubt, "b", { quorum: true })).toEqual(risk)
  })

  test("a takeover is risky if an earlier holder may have used the token", () => {
    const risk = { type: "risky", because: "in_doubt", holder: "b" }

    for (const now of [state(STRICT, LOGIN), state(STRICT, LOGIN, lock("a"))])
      expect(previewTakeOver({ ...now, spenders: ["b"] }, "a", { quorum: true })).toEqual(risk)
  })

  test("a takeover of an open refresh lock is risky for all but its holder", () => {
    const open = state(LOGIN, lock("b"))

    expect(previewTakeOver(open, "b", { quorum: false })).toEqual({ type: "safe" })
    expect(previewTakeOver(open, "a", { quorum: true })).toEqual({
      type: "risky",
      because: "open_turn",
      holder: "b",
    })
  })
})

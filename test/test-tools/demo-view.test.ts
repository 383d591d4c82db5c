import { expect, test } from "vitest"

import { ownStage } from "../../cluster/demo/web/view.ts"
import type { MemberReport } from "../../cluster/harness/protocol.ts"

const NAMES = ["laptop", "desktop", "mini"]
const stagesOf = (report: Partial<MemberReport>) =>
  NAMES.map((name) => ownStage(name, { expiresAtMs: 2_000, ...report } as MemberReport, 1_000))

test.each(["refreshing", "retrying"] as const)("only the lock holder is shown as %s", (stage) => {
  expect(stagesOf({ stage, holder: "desktop" })).toEqual(["ready", stage, "ready"])
})

test("a member that waits for the holder without a valid token isn't shown as ready", () => {
  const report = { stage: "refreshing", holder: "desktop", expiresAtMs: 500 } as const

  expect(stagesOf(report)).toEqual([null, "refreshing", null])
})

test("a member refreshes its standby login without the cluster's lock", () => {
  expect(stagesOf({ stage: "refreshing", holder: null, standby: "active" })[0]).toBe("refreshing")
})

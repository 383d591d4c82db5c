import { expect, test } from "vitest"

import type { StageAction } from "../../../src/core/status/actions.ts"
import type { AdviceStatus } from "../../../src/core/status/advice-types.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import { throwUnlessStillOffered } from "../../../src/core/status/still-offered.ts"

const SELF = { id: "a", name: "laptop", connected: true, self: true }
const DESK = { id: "b", name: "desk", connected: false, self: false }
const READY: AdviceStatus = { stage: "ready", cause: null, suspects: [], members: [SELF, DESK] }
const ENDED: AdviceStatus = { ...READY, stage: "relogin", cause: "logged_out" }
const HELD: AdviceStatus = { ...READY, stage: "connecting", cause: "holder_away", holder: "b" }

/** Returns the problem with which the action is refused, or null. */
function refusal(action: Omit<StageAction, "label">, status: AdviceStatus): unknown {
  try {
    throwUnlessStillOffered({ label: "", ...action }, status)
    return null
  } catch (error) {
    return (error as { problem?: string }).problem ?? error
  }
}

test("a button applies only while the status offers it", () => {
  const [login] = describeStage(ENDED).actions

  expect(login?.type).toBe("login")
  expect(refusal(login!, ENDED)).toBeNull()
  expect(refusal(login!, READY)).toBe("not_offered")
  expect(refusal(login!, { ...READY, members: [SELF] })).toBe("not_offered")
})

test.each(["login", "retry", "join"] as const)("%s needs no advice if it says so", (type) => {
  expect(refusal({ type, unprompted: true }, READY)).toBeNull()
})

test.each(["take-over", "recover"] as const)("%s needs the advice, whatever it says", (type) => {
  expect(refusal({ type, unprompted: true }, READY)).toBe("not_offered")
})

test("a removal is refused if the device is gone, or has begun a refresh since", () => {
  const removal = { type: "remove", members: ["b"], unprompted: true } as const

  expect(refusal(removal, READY)).toBeNull()
  expect(refusal(removal, { ...READY, members: [SELF] })).toBe("not_offered")
  expect(refusal(removal, HELD)).toBe("risk_changed")
})

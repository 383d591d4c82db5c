import { expect, test } from "vitest"

import { canRefresh } from "../../../src/core/standby/cluster-state.ts"

const READY = { stage: "ready", inDoubtSince: null, nextAttemptAt: null } as const

test.each([
  ["nothing is wrong", {}],
  ["the server is only unreachable", { stage: "connecting" }],
  ["a resend is scheduled", { stage: "connecting", inDoubtSince: 1, nextAttemptAt: 2 }],
  ["an in-doubt refresh won't stop it", { inDoubtSince: 1 }],
] as const)("a standby login can refresh if %s", (_, changes) => {
  expect(canRefresh({ ...READY, ...changes })).toBe(true)
})

test.each([
  ["the server has rejected it", { stage: "relogin" }],
  ["only the user could resend its token", { stage: "connecting", inDoubtSince: 1 }],
  ["an in-doubt refresh will stop it when its token expires", { inDoubtSince: 1, stopsAt: 2 }],
] as const)("a standby login can't refresh if %s", (_, changes) => {
  expect(canRefresh({ ...READY, ...changes })).toBe(false)
})

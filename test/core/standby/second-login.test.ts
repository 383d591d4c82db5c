import { expect, test } from "vitest"

import { findServer } from "../../../src/core/oauth/servers/find.ts"
import type { LoginSpan } from "../../../src/core/standby/login-history.ts"
import {
  inferSecondLoginFinding,
  assessStandbyRisk,
  supersedes,
} from "../../../src/core/standby/second-login.ts"

const HOUR_MS = 3_600_000

/** The hours at which a login was made, last refreshed and rejected. */
type Hours = readonly [created: number, used: number, rejected?: number]

function span([created, used, rejected]: Hours): LoginSpan {
  const rejectedAtMs = rejected === undefined ? null : rejected * HOUR_MS
  return { epoch: 1, createdAtMs: created * HOUR_MS, usedAtMs: used * HOUR_MS, rejectedAtMs }
}

// oxfmt-ignore
test.each<[string, readonly Hours[], Hours, string | undefined]>([
  ["nothing was tried yet", [[0, 1]], [2, 3], undefined],
  ["the shared login was refreshed afterwards", [[0, 3]], [2, 2], "coexist"],
  ["the shared login was rejected before", [[0, 1, 1.5]], [2, 9], undefined],
  ["a new password revoked both", [[0, 1, 5], [6, 6]], [2, 3, 5], undefined],
  ["both expired during a holiday", [[0, 1, 500], [501, 501]], [2, 3, 502], undefined],
  ["the standby login outlived the shared one", [[0, 1, 500]], [2, 501], "suspected"],
  ["it then survived a new shared login", [[0, 1, 500], [502, 502]], [2, 503], "coexist"],
  ["each login was followed by the end of the other", [[0, 1, 9], [10, 10]], [2, 3, 12], "single"],
])("finding: %s", (_, shared, standby, type) => {
  const observation = { shared: shared.map(span), standby: span(standby), isImmediate: false }
  expect(inferSecondLoginFinding(observation)?.type).toBe(type)
})

test("a rejection right after the standby login is proof, even if the clocks disagree", () => {
  const observation = { shared: [span([0, 1, 1.999])], standby: span([2, 2]), isImmediate: true }
  expect(inferSecondLoginFinding(observation)?.type).toBe("single")
})

test("proof is replaced only by a later sign that both logins work", () => {
  const proof = { type: "single", atMs: 2 } as const
  expect(supersedes({ type: "suspected", atMs: 3 }, proof)).toBe(false)
  expect(supersedes({ type: "coexist", atMs: 1 }, proof)).toBe(false)
  expect(supersedes({ type: "coexist", atMs: 3 }, proof)).toBe(true)
  expect(supersedes(proof, { type: "suspected", atMs: 3 })).toBe(true)
})

test.each([
  ["codeberg.org", "coexist", 2, { singleGrant: true }],
  ["a.supabase.co", null, 2, { standbyRisk: "setting" }],
  ["a.supabase.co", "coexist", 2, {}],
  ["login.salesforce.com", null, 4, {}],
  ["login.salesforce.com", "coexist", 5, { standbyRisk: "limit" }],
  ["login.example", "suspected", 2, { standbyRisk: "suspected" }],
  ["login.example", "single", 2, { singleGrant: true }],
] as const)("verdict at %s, finding %s, %i devices", (host, finding, devices, verdict) => {
  expect(assessStandbyRisk(findServer(`https://${host}`), finding, devices)).toEqual(verdict)
})

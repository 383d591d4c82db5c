import { expect, test } from "vitest"

import { type Cause, OWN_CAUSES, parseCause } from "../../../src/core/refresh/causes.ts"

test.each<[string, Cause]>([
  ["courier_died", { type: "own", group: "in_doubt" }],
  ["http_407", { type: "own", group: "proxy" }],
  ["http_429", { type: "http-status", meaning: "busy" }],
  ["api_refused_invalid_scope", { type: "target-refused" }],
  ["refused_early_slow_down", { type: "refusal", reason: "early" }],
  ["refused_newer_reason", { type: "refusal", reason: "unclear" }],
  ["invalid_client", { type: "server-error", kind: "client" }],
  ["CERT_HAS_EXPIRED", { type: "certificate", problem: "insecure" }],
  ["ECONNREFUSED", { type: "system-error" }],
  ["from_a_later_release", { type: "unknown" }],
  ["constructor", { type: "unknown" }],
  ["", { type: "unknown" }],
])("the cause %j is %j", (code, cause) => {
  expect(parseCause(code)).toEqual(cause)
})

test("each of quorate's own causes is in one group", () => {
  const codes = Object.values(OWN_CAUSES).flat()

  expect(codes).toEqual([...new Set(codes)])
})

import { describe, expect, test } from "vitest"

import {
  shouldFailFast,
  lacksVoters,
  needsLoginFirst,
  permanentFailureOf,
  refreshesWithoutQuorum,
} from "../../../src/core/status/fail-fast.ts"

const NOW = 1_000_000
const UNTIL = NOW + 30_000

const STATUS = {
  stage: "connecting",
  cause: null,
  nextAttemptAt: null,
  leader: "a",
  holder: null,
  inDoubtSince: null,
} as const

describe("a caller's wait for a token", () => {
  test.each([
    ["the server refuses the client", { cause: "invalid_client" }],
    ["the certificate's authority is unknown", { cause: "SELF_SIGNED_CERT_IN_CHAIN" }],
    ["the metadata name another issuer", { cause: "wrong_issuer" }],
    ["a proxy wants a login", { cause: "http_407" }],
    ["a newer release has written the record", { cause: "record_outdated", leader: null }],
    ["another key has sealed the record", { cause: "key_unusable", leader: null }],
    ["the server asks to come back after its end", { cause: "http_429", nextAttemptAt: UNTIL + 1 }],
    [
      "an answer that says why left a doubt",
      { cause: "invalid_target", holder: "a", inDoubtSince: NOW, nextAttemptAt: UNTIL + 1 },
    ],
  ])("waiting is without success if %s", (_, status) => {
    expect(shouldFailFast({ ...STATUS, ...status }, UNTIL)).toBe(true)
  })

  test.each([
    ["nothing is wrong", {}],
    ["the server is out of reach", { cause: "ECONNREFUSED" }],
    [
      "a certificate failed and the next attempt comes soon",
      { cause: "EPROTO", nextAttemptAt: NOW + 1_000 },
    ],
    ["the server asks to come back within it", { cause: "http_429", nextAttemptAt: NOW + 1_000 }],
    ["another attempt is under way", { cause: "invalid_client", holder: "a" }],
    ["the member may not have heard the newest", { cause: "invalid_client", leader: null }],
    [
      "a device that may have the token may come back",
      { cause: "holder_away", nextAttemptAt: UNTIL + 1 },
    ],
  ])("a caller continues to wait if %s", (_, status) => {
    expect(shouldFailFast({ ...STATUS, ...status }, UNTIL)).toBe(false)
  })
})

test("a rejection by the server is told from a fault on the way to it", () => {
  expect(["unauthorized_client", "use_dpop_nonce"].map(permanentFailureOf)).toEqual(
    Array(2).fill("refused"),
  )
  expect(permanentFailureOf("http_404")).toBeNull()
  expect(["http_302", "CERT_HAS_EXPIRED", "captive_portal"].map(permanentFailureOf)).toEqual(
    Array(3).fill("fault"),
  )
  expect(["ECONNRESET", "http_503", "invalid_grant", null].map(permanentFailureOf)).toEqual(
    Array(4).fill(null),
  )
})

test.each([
  ["relogin", undefined, true],
  ["relogin", "ready", false],
  ["relogin", "active", false],
  ["connecting", undefined, false],
])("at the stage %s with the standby login %s, only a login helps: %s", (stage, standby, needs) => {
  expect(needsLoginFirst({ stage, standby })).toBe(needs)
})

describe("the search for a quorum", () => {
  const away = { role: "voter", connected: false, self: false } as const
  const self = { ...away, self: true }
  const near = { ...away, connected: true }

  test.each([
    ["one of three voters", [self, away, away]],
    ["half of the voters", [self, near, away, away]],
    ["one of two voters and a learner", [self, away, { ...near, role: "learner" }]],
  ] as const)("%s are too few", (_, members) => {
    expect(lacksVoters({ members, quorum: false })).toBe(true)
  })

  test("two of three voters may still elect a leader", () => {
    expect(lacksVoters({ members: [self, near, away], quorum: false })).toBe(false)
  })

  test("connections don't matter once there is a quorum", () => {
    expect(lacksVoters({ members: [self, away, away], quorum: true })).toBe(false)
  })
})

test.each([
  ["eager", "strict", true],
  ["proof", "strict", false],
  ["proof", "multi-use", true],
  [undefined, "multi-use", true],
  ["never", "multi-use", false],
] as const)("the fallback %s refreshes a %s token without a quorum: %s", (fallback, type, does) => {
  expect(refreshesWithoutQuorum(fallback, { type })).toBe(does)
})

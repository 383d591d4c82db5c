import { expect, test } from "vitest"

import { statusFromGateway } from "../../../../packages/remote/src/gateway/connection.ts"
import { statusJson, tokenJson, unixSeconds } from "../../../../src/session/features/status/json.ts"
import { SETTLED, TOKEN } from "../../../../packages/cli/test/samples.ts"

test("times in JSON are whole Unix seconds, rounded down, or null", () => {
  expect(unixSeconds(1_795_000_000_999)).toBe(1_795_000_000)

  expect(statusJson({ ...SETTLED, since: 1_999, nextAttemptAt: null })).toMatchObject({
    since: 1,
    next_attempt_at: null,
  })
})

test("the status JSON has exactly the documented keys, and so do its members", () => {
  expect(statusJson(SETTLED)).toEqual({
    stage: "ready",
    cause: null,
    since: 1_000,
    next_attempt_at: null,
    generation: 3,
    epoch: 1,
    expires_at: 1_600,
    quorum: true,
    leader: "z6MkA.1",
    leader_seen_at: 1_000,
    holder: null,
    role: "leader",
    members: [
      {
        id: "z6MkA.1",
        name: "laptop",
        role: "voter",
        connected: true,
        generation: 3,
        last_seen: 1_000,
        self: true,
      },
      {
        id: "z6MkB.1",
        name: "desk",
        role: "learner",
        connected: false,
        generation: null,
        last_seen: null,
        self: false,
      },
    ],
  })
})

test("the status JSON mentions the refresh worker only if there is none", () => {
  expect(statusJson({ ...SETTLED, courier: "inline" })).toMatchObject({ courier: "inline" })
})

test("the token JSON has exactly the documented keys", () => {
  expect(tokenJson(TOKEN)).toEqual({
    access_token: "at-3",
    token_type: "Bearer",
    expires_at: 1_600,
    generation: 3,
    epoch: 1,
    source: "cache",
  })
})

test("a status that was read from a gateway's JSON contains everything about the login and its members", () => {
  const members = SETTLED.members.map((one) => ({
    ...one,
    neverMet: true,
    release: "0.3.0",
    turnedAway: "busy",
  }))
  const login = { ...SETTLED, loginEndsAt: 2_000_000, lostScope: "files", members }
  const hardened = { ...login, hardened: true, withoutHybridKey: ["z6MkB.1"] }

  expect(statusFromGateway(JSON.parse(JSON.stringify(statusJson(hardened))))).toEqual(hardened)
})

test("a token that can be refreshed from a later time on says so in whole seconds, rounded up", () => {
  const limited = { ...TOKEN, unmet: "minTtlMs", refreshableAt: 7_100 } as const

  expect(tokenJson(limited)).toMatchObject({ unmet: "min_ttl", refreshable_at: 8 })
})

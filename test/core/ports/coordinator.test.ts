import { describe, expect, test } from "vitest"

import {
  type CurrentToken,
  loginFactsForStatus,
  lacksAccessToken,
  isTargetOfLogin,
  targetRejectionReason,
  tokenFor,
} from "../../../src/core/ports/coordinator.ts"

const TOKEN: CurrentToken = {
  accessToken: "first",
  tokenType: "Bearer",
  expiresAtMs: 2_000,
  endsAtUptimeMs: 1_000,
  generation: 7,
  epoch: 1,
  scope: null,
  refreshedHere: true,
}
const MAIL = { resource: "https://mail.example" }
const FILES = { resource: "https://files.example" }
const CALENDAR = { resource: "https://calendar.example" }

describe("a login with tokens for several APIs", () => {
  const mail = {
    target: MAIL,
    accessToken: "mail",
    tokenType: "Bearer",
    expiresAtMs: 3_000,
    endsAtUptimeMs: 2_000,
    scope: "read",
    since: 6,
    lifetimeMs: 1_000,
  }
  const token: CurrentToken = {
    ...TOKEN,
    since: 5,
    target: FILES,
    targets: [MAIL, CALENDAR],
    others: [mail],
    refused: [{ target: CALENDAR, cause: "invalid_target" }],
  }

  test("each API has its own token, with the generation that brought it", () => {
    expect(tokenFor(token, null)).toMatchObject({ accessToken: "first", generation: 5 })
    expect(tokenFor(token, FILES)).toMatchObject({ accessToken: "first", generation: 5 })
    expect(tokenFor(token, MAIL)).toMatchObject({
      accessToken: "mail",
      generation: 6,
      scope: "read",
      epoch: 1,
    })
    expect(tokenFor(token, CALENDAR)).toBeNull()
  })

  test("the same token is the same object each time, since callers compare objects", () => {
    expect(tokenFor(token, MAIL)).toBe(tokenFor(token, { ...MAIL }))
    expect(tokenFor(TOKEN, null)).toBe(TOKEN)
  })

  test("only the APIs that the login names can be asked for", () => {
    const names = [null, FILES, MAIL, { resource: "https://other.example" }]

    expect(names.map((target) => isTargetOfLogin(token, target))).toEqual([true, true, true, false])
    expect(isTargetOfLogin(TOKEN, MAIL)).toBe(false)
  })

  test("an API that the server rejected is known with the reason, and the others are not", () => {
    expect([CALENDAR, MAIL].map((target) => targetRejectionReason(token, target))).toEqual([
      "invalid_target",
      null,
    ])
    expect(targetRejectionReason(null, MAIL)).toBeNull()
  })
})

test("a refresh that brought no access token is distinguished from a login that began without one", () => {
  const refreshed = { ...TOKEN, accessToken: "" }

  expect([null, TOKEN, refreshed, { ...refreshed, generation: 1 }].map(lacksAccessToken)).toEqual([
    false,
    false,
    true,
    false,
  ])
})

test("the status names the account and the lost permissions where they are known", () => {
  expect(loginFactsForStatus({ ...TOKEN, account: "ada@example.org", lostScope: "write" })).toEqual(
    {
      account: "ada@example.org",
      lostScope: "write",
    },
  )
  expect(loginFactsForStatus(TOKEN)).toEqual({})
  expect(loginFactsForStatus(null)).toEqual({})
})

import { expect, test } from "vitest"

import { withLifetime, parseTokenImport } from "../../../src/core/oauth/import.ts"

const NOW_MS = 2_000_500

/**
 * Returns when the imported access token expires, and the lifetime that the import gives it, in ms.
 */
function dated(response: object): readonly [endsAtMs: number, lifetimeMs: number] {
  const parsed = parseTokenImport(JSON.stringify({ refresh_token: "r", ...response }))
  if (!parsed.ok) throw new Error(parsed.problem)
  const { issuedAtMs, tokens } = withLifetime(parsed.value.tokens, parsed.value.expiry, NOW_MS)
  const lifetimeMs = (tokens.expiresInSeconds ?? Number.NaN) * 1_000
  return [issuedAtMs + lifetimeMs, lifetimeMs]
}

test("the expires_at of an import takes precedence over its expires_in", () => {
  expect(dated({ access_token: "a", expires_at: 2_300, expires_in: 9 })).toEqual([
    2_300_000, 300_000,
  ])
})

test("an imported token that has ended has a lifetime of 0, not a negative one", () => {
  for (const expires_at of [0, 1_000]) {
    expect(dated({ access_token: "a", expires_at })).toEqual([NOW_MS, 0])
  }
})

test("the expires_in of an import counts from the import, and an hour is assumed without it", () => {
  expect(dated({ access_token: "a", expires_in: 60 })).toEqual([NOW_MS + 60_000, 60_000])
  expect(dated({ access_token: "a" })).toEqual([NOW_MS + 3_600_000, 3_600_000])
})

test("an import without an access token starts with one that has expired", () => {
  expect(dated({})).toEqual([NOW_MS, 0])
})

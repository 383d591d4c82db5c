import { expect, test } from "vitest"
import { normalizeTokenResponse } from "../../../../src/core/oauth/answers/response-fields.ts"
import { isScopeMissing } from "../../../../src/core/oauth/answers/missing-scope.ts"
import type { Exchange } from "../../../../src/core/oauth/types.ts"

function refusal(status: number, body: string): Exchange {
  const response = { status, headers: [], body: Buffer.from(body), complete: true }
  const times = { startedAtMs: 0, finishedAtMs: 1, connected: true, bodySent: true }
  return { ...times, response, failure: null } as Exchange
}

test.each<[boolean, number, object]>([
  [true, 400, { error: "invalid_scope" }],
  [true, 400, { error: "invalid_request", error_description: "The scope parameter is required" }],
  [true, 400, { error: "invalid_request", error_description: "AADSTS90009: ask with a GUID" }],
  [false, 400, { error: "invalid_grant", error_description: "expired" }],
  [false, 200, { error: "invalid_scope" }],
])(
  "a rejected refresh lacks the scope (%s) when the server answers %i %j",
  (expected, status, said) => {
    expect(isScopeMissing(refusal(status, JSON.stringify(said)))).toBe(expected)
    expect(isScopeMissing(refusal(status, new URLSearchParams({ ...said }).toString()))).toBe(
      expected,
    )
  },
)

test("a refresh without a response does not lack the scope", () => {
  expect(isScopeMissing({ ...refusal(400, ""), response: null })).toBe(false)
})

test("a form-encoded answer becomes a standard one (RFC 6749), without the fields that it lacks", () => {
  expect(normalizeTokenResponse("access_token=a1&expires_in=60&refresh_token=r1", 0)).toEqual({
    access_token: "a1",
    expires_in: 60,
    refresh_token: "r1",
    token_type: "Bearer",
  })
  expect(normalizeTokenResponse('{"refresh_token":"r1"}', 0)).toBe(null)
})

// Responses that ask for something which a refresh can't provide: a browser, or the user.

import { expect, test } from "vitest"

import { needsUser } from "../../../../src/core/refresh/causes.ts"
import { judge } from "../exchanges.ts"

const PAGE = "<!DOCTYPE html><title>Just a moment...</title>"
const UNUSED = { type: "retry-later", maybeSpent: false }

test.for([
  [403, "cf-mitigated", "challenge", PAGE],
  [503, "cf-mitigated", "challenge", PAGE],
  [202, "x-amzn-waf-action", "challenge", ""],
  [405, "x-amzn-waf-action", "captcha", PAGE],
] as const)("a %i with %s: %s proves the token unused", ([status, name, value, body]) => {
  expect(judge(status, { body, headers: { [name]: value } })).toMatchObject({
    ...UNUSED,
    cause: "bot_challenge",
    refusal: "place",
  })
  expect(judge(status, { body, headers: { [name]: "other" } })).not.toMatchObject({
    cause: "bot_challenge",
  })
})

test("tokens count more than the header of a challenge", () => {
  const body = { access_token: "at-2", refresh_token: "rt-2", token_type: "Bearer" }

  expect(judge(200, { body, headers: { "cf-mitigated": "challenge" } }).type).toBe("granted")
})

test.for(["mfa_required", "mfa_enrollment", "sso_required"])(
  "%s needs the user, keeps the login, and isn't blamed on the network",
  (error) => {
    const outcome = judge(403, { body: { error, mfa_token: "made-up" } })

    expect(outcome).toMatchObject({ ...UNUSED, cause: error, refusal: "unclear" })
    expect(needsUser(`refused_unclear_${error}`)).toBe(true)
    expect(needsUser("refused_unclear_access_denied")).toBe(false)
    expect(judge(502, { body: { error } }).type).toBe("in-doubt")
  },
)

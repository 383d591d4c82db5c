import { expect, test } from "vitest"

import {
  isLoginRequest,
  loginRequest,
  secondLoginParameters,
} from "../../../src/core/oauth/login-request.ts"

test.each(["id_token_hint", "invitation", "login_hint_token", "screen_hint"])(
  "a login request is stored without its single-use parameter %s",
  (name) => {
    expect(loginRequest("read", { audience: "notes", [name]: "once" })).toEqual({
      scope: "read",
      parameters: { audience: "notes" },
    })
  },
)

test("a request that leaves everything to the server is stored", () => {
  expect(loginRequest(null)).toEqual({ scope: null, parameters: {} })
})

test("a request isn't stored if what would be kept of it is too long", () => {
  const long = "x".repeat(4_096)

  expect(loginRequest(null, { claims: long })).toBeUndefined()
  expect(loginRequest(null, { id_token_hint: long })).toBeDefined()
})

test.each([
  null,
  { parameters: {} },
  { scope: "read" },
  { scope: "read", parameters: { max_age: 0 } },
])("%j is not a login request", (value) => {
  expect(isLoginRequest(value)).toBe(false)
})

const FIRST = { audience: "notes", acr_values: "mfa", prompt: "consent" }

test.each([
  ["repeats the parameters of the first", undefined, FIRST],
  ["may change the login page", { prompt: "login" }, { ...FIRST, prompt: "login" }],
  ["can't change the access", { audience: "mail", acr_values: "none" }, FIRST],
  ["can't add an API or a tenant", { resource: "https://b.example", organization: "b" }, FIRST],
])("a second login %s", (_, own, sent) => {
  expect(secondLoginParameters({ scope: null, parameters: FIRST }, own)).toEqual(sent)
})

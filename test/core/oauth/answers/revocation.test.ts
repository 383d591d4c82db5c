import { expect, test } from "vitest"

import { exchangeRevocation, isRevoked } from "../../../../src/core/oauth/answers/revocation.ts"
import { answered, failed } from "../exchanges.ts"

test.each([
  ["200", true, answered(200)],
  ["200 with a word", true, answered(200, { body: "OK" })],
  ["200 with a web page", false, answered(200, { body: "<!DOCTYPE html>\n<p>Welcome" })],
  ["invalid_grant", true, answered(400, { body: { error: "invalid_grant" } })],
  ["invalid_token", true, answered(400, { body: { error: "invalid_token" } })],
  ["invalid_client", false, answered(400, { body: { error: "invalid_client" } })],
  ["204", false, answered(204)],
  ["503", false, answered(503)],
  ["a lost response", false, failed("response", "ECONNRESET")],
])("after %s, the token counts as revoked: %s", (_, expected, exchange) => {
  expect(isRevoked(exchange)).toBe(expected)
})

const FORM = { url: "https://as.example/revoke", headers: [], body: "form" }
const UNKNOWN_TOKEN = answered(400, { body: { error: "invalid_token" } })
const RESET = failed("response", "ECONNRESET")

test.each([
  ["200", true, [answered(200)]],
  ["429", false, [answered(429)]],
  ["503", false, [answered(503)]],
  ["no response", false, [RESET]],
  ["415, and 200 for JSON", true, [answered(415), answered(200)]],
  ["415 for both encodings", false, [answered(415), answered(415)]],
  ["invalid_token, and 415 for JSON", true, [UNKNOWN_TOKEN, answered(415)]],
  ["invalid_token, and no response for JSON", false, [UNKNOWN_TOKEN, RESET]],
])(
  "a revocation with a fallback that gets %s has succeeded: %s",
  async (_, expected, responses) => {
    const sent: string[] = []
    const request = { ...FORM, fallback: () => Promise.resolve({ ...FORM, body: "json" }) }

    const exchange = await exchangeRevocation(request, ({ body }) => {
      sent.push(body)
      return Promise.resolve(responses[sent.length - 1] ?? RESET)
    })

    expect(isRevoked(exchange)).toBe(expected)
    expect(sent).toEqual(["form", "json"].slice(0, responses.length))
  },
)

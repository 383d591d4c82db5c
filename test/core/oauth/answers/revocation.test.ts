import { expect, test } from "vitest"

import { isRevoked } from "../../../../src/core/oauth/answers/revocation.ts"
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

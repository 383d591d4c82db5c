import { expect, test } from "vitest"

import { readTokens } from "../../../../src/core/oauth/answers/tokens.ts"
import {
  checkStandbyTokens,
  standbyScope,
} from "../../../../src/session/profile/standby/matching.ts"
import type { SavedLogin } from "../../../../src/session/profile/standby/types.ts"

const API = "https://api.example"

test.each([
  ["the requested scope", { scope: "a b", request: { scope: "a", parameters: {} } }, "a"],
  [
    "no scope if none was requested",
    { scope: "a", request: { scope: null, parameters: {} } },
    null,
  ],
  ["the granted scope if the request is unknown", { scope: "a,b" }, "offline_access a b"],
  [
    "only `.default` if that was granted",
    { scope: `${API}/read ${API}/.default openid` },
    `offline_access ${API}/.default openid`,
  ],
])("a standby login asks for %s", (_, shared, scope) => {
  expect(standbyScope(shared, "offline_access usual")).toBe(scope)
})

test("if the shared login's parameters are unknown, the audience of its JWT must match", () => {
  const known = { subject: null, scope: null, refreshToken: "r1", audiences: [API, "userinfo"] }
  const check = (aud: readonly string[]) => (): void => {
    const claims = Buffer.from(JSON.stringify({ aud })).toString("base64url")
    const { tokens } = readTokens({ access_token: `e30.${claims}.x`, refresh_token: "r2" })
    checkStandbyTokens(tokens, known as unknown as SavedLogin)
  }

  expect(check(["userinfo"])).toThrow("another API")
  expect(check([API])).not.toThrow()
})

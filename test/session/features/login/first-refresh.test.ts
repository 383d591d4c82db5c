import { expect, test } from "vitest"

import type { QuorateError } from "../../../../src/index.ts"
import { mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { app, inBrowser } from "./mocked-login.ts"

test.for([
  ["quorate's own", 1, true],
  ["quorate's own", 2, false],
  ["an imported", 1, false],
] as const)(
  "if %s login is rejected at refresh %i, the hint names the grant types: %s",
  async ([login, rejected, namesGrant]) => {
    let refreshes = 0
    const as = await mockedServer(({ form }) =>
      form.has("refresh_token") && ++refreshes === rejected
        ? [400, { error: "invalid_grant" }]
        : [200, { ...TOKENS, access_token: `at${refreshes}`, refresh_token: `rt${refreshes}` }],
    )
    const session = await app(as)
    await (login === "an imported" ? session.login(TOKENS) : inBrowser(session))
    const force = () => session.getToken({ mode: "force" }).catch((error: unknown) => error)
    if (rejected === 2) await force()

    // The first call waits for the refresh, and the second finds its result.
    for (const { code, hint } of [await force(), await force()] as QuorateError[]) {
      expect(code).toBe("LOGIN_REQUIRED")
      expect(hint).toMatch(
        namesGrant ? /^call `login\(\)`\. .*"Refresh token"/ : /^call `login\(\)`$/,
      )
    }
  },
)

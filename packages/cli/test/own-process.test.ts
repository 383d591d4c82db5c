import { expect, onTestFinished, test } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { lab } from "../../../test/process/cli/quorate.ts"
import { fingerprintOf } from "../../mcp/src/short-login.ts"
import { tokenFromProcess } from "../src/own-process.ts"

test.each([
  { status: 401, error: "invalid_client", code: "CLIENT_REFUSED", kind: "refused" },
  { status: 400, error: "unauthorized_client", code: "CLIENT_REFUSED", kind: "refused" },
  { status: 400, error: "invalid_grant", code: "LOGIN_REQUIRED", kind: "login" },
])(
  "the error of another process keeps its kind and cause: $error",
  { tags: "long" },
  async ({ code, error, kind, status }) => {
    const one = await lab()
    const { access_token: rejected } = await one.loggedIn()
    const { argv } = process
    process.argv = ["node", programOf("packages/cli/src/entry.ts")]
    onTestFinished(() => void (process.argv = argv))
    one.server.knobs.turnAway = { status, error, remaining: Infinity, retryAfter: null }

    await expect(
      tokenFromProcess(one.profile, { rejected: fingerprintOf(rejected) }),
    ).rejects.toMatchObject({ code, kind, statusCause: error })
  },
)

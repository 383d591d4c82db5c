// What happens to the tokens of a new login if the cluster cannot store them.

import { expect, test } from "vitest"
import { QuorateError } from "../../../../src/core/base/errors.ts"
import {
  AnswerQueue,
  RedirectInbox,
} from "../../../../src/session/features/login/redirect-inbox.ts"
import { logIn } from "../../../../src/session/features/login/log-in.ts"
import { serve } from "../../../../packages/adapters/test/api.ts"

const REDIRECT = "com.example.app:/callback"

/**
 * Logs in while the quorum is lost, either before the login was proposed or after that. Returns the
 * error's code and how often tokens were revoked.
 */
async function withoutQuorum(
  isProposed: boolean,
): Promise<readonly [code: unknown, revoked: number]> {
  let revoked = 0
  let quorum = true
  let issuer = ""
  const answers: Readonly<Record<string, () => object>> = {
    "/token": () => ({ access_token: "a", refresh_token: "r", token_type: "bearer" }),
    "/revoke": () => ({ revoked: (revoked += 1) }),
  }
  const url = await serve((request, response) => {
    const made = answers[request.url ?? ""]?.() ?? {
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      revocation_endpoint: `${issuer}/revoke`,
    }
    response.setHeader("content-type", "application/json")
    response.end(JSON.stringify(made))
  })
  issuer = url.replace(/\/$/, "")
  const inbox = new RedirectInbox()
  const status = { cause: null, epoch: 0, leader: "a.1", members: [] }
  const login = logIn(
    {
      way: "browser",
      redirectUri: REDIRECT,
      timeoutMs: 1_500,
      openBrowser(url) {
        quorum = isProposed
        const state = new URL(url).searchParams.get("state") ?? ""
        inbox.take(`${REDIRECT}?code=c&state=${state}`)
      },
    },
    {
      coordinator: {
        readNews: async () => {},
        confirmState: async () => false,
        resume: () => {},
        status: () => ({ ...status, quorum }) as never,
        subscribe: () => () => {},
        token: () => null,
      },
      agreed: () => null,
      provider: () => ({
        clientSecret: null,
        settings: {
          issuer,
          tokenEndpoint: null,
          clientId: "app",
          clientAuthentication: "none",
          scope: null,
          replayPolicy: { type: "strict" },
        },
      }),
      inbox,
      queue: new AnswerQueue(),
      refuse: () => {},
      store() {
        quorum = false
        return Promise.reject(new QuorateError("NO_QUORUM", "retryable", "lost"))
      },
    },
  )
  const code = await login.catch((error: unknown) => (error as QuorateError).code)
  // If the tokens were revoked by mistake, the request would arrive in this time.
  await new Promise((resolve) => setTimeout(resolve, 200))
  return [code, revoked]
}

test("if there is no quorum, the tokens of a login that was never proposed are revoked", async () => {
  expect(await withoutQuorum(false)).toEqual(["NO_QUORUM", 1])
})

test("the tokens of a login are not revoked if it may still be committed", async () => {
  expect(await withoutQuorum(true)).toEqual(["NO_QUORUM", 0])
})

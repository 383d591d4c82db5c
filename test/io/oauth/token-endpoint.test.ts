/**
 * Prepares refresh requests, sends them to the real authorization server, and interprets the
 * responses.
 */

import { afterEach, describe, expect, test } from "vitest"
import type { RefreshParameters, ProviderSettings } from "../../../src/core/oauth/types.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { mockedServer, TOKENS } from "../../helpers/mocked-server.ts"
import { refreshOnce, settingsOf, startServer, stopAll } from "./attempts.ts"

afterEach(stopAll)

describe("a refresh at a real server", () => {
  test("a public client refreshes after discovery, and learns the account's name", async () => {
    const server = await startServer({ accessTokenTtlSeconds: 99 })
    const minted = await server.mint({ accountId: "ada" })
    const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

    const { outcome } = await refreshOnce(endpoint, minted.refresh_token)

    expect(outcome).toMatchObject({
      type: "granted",
      tokens: { tokenType: "Bearer", expiresInSeconds: 99, subject: "ada", scope: minted.scope },
    })
    const next = outcome.type === "granted" ? (outcome.tokens.refreshToken ?? "") : ""
    expect(server.isAlive(next)).toBe(true)
    expect(server.counters()).toMatchObject({ posts: 1, refreshes: 1 })
  })

  test("a refresh needs only a token endpoint if there is no issuer", async () => {
    const server = await startServer()
    const minted = await server.mint()
    const settings = settingsOf(server, { issuer: null, tokenEndpoint: server.tokenEndpoint })
    const endpoint = tokenEndpoint({ settings, clientSecret: null })

    const { outcome } = await refreshOnce(endpoint, minted.refresh_token)

    expect(outcome).toMatchObject({ type: "granted", tokens: { subject: "ada" } })
  })

  test.each(["basic", "post"] as const)(
    "a confidential client authenticates with client_secret_%s",
    async (method) => {
      const server = await startServer()
      const { clientId, clientSecret } = server.clients[method]
      const minted = await server.mint({ clientId })
      const settings = settingsOf(server, {
        clientId,
        clientAuthentication: `client_secret_${method}`,
      })

      const good = await refreshOnce(
        tokenEndpoint({ settings, clientSecret }),
        minted.refresh_token,
      )
      const bad = await refreshOnce(tokenEndpoint({ settings, clientSecret: "wrong" }), "RT")

      expect(good.outcome).toMatchObject({ type: "granted" })
      expect(bad.outcome).toEqual({ type: "misconfigured", cause: "invalid_client" })
      expect(server.counters().familiesRevoked).toBe(0)
    },
  )

  test("a refresh request contains only the necessary parameters", async () => {
    const server = await startServer()
    const endpoint = tokenEndpoint({
      settings: settingsOf(server, { scope: "openid offline_access" }),
      clientSecret: null,
    })

    const request = await endpoint.prepare("RT/+ 0")

    expect(request.url).toBe(server.tokenEndpoint)
    expect(Object.fromEntries(new URLSearchParams(request.body))).toEqual({
      grant_type: "refresh_token",
      refresh_token: "RT/+ 0",
      client_id: server.clientId,
    })
    const headers = Object.fromEntries(request.headers)
    expect(headers).toMatchObject({ accept: "application/json", "accept-encoding": "identity" })
    expect(headers).not.toHaveProperty("authorization")
    expect(headers).not.toHaveProperty("idempotency-key")
    expect(server.counters().posts).toBe(0)
  })

  test("under the idempotent policy every member sends the same key for one token, and another for the next", async () => {
    const server = await startServer({
      replayPolicy: { type: "idempotent" },
      dropReplyAfterCommit: 1,
    })
    const minted = await server.mint()
    const settings = settingsOf(server, { replayPolicy: { type: "idempotent" } })

    const lost = await refreshOnce(
      tokenEndpoint({ settings, clientSecret: null }),
      minted.refresh_token,
    )
    const again = await refreshOnce(
      tokenEndpoint({ settings, clientSecret: null }),
      minted.refresh_token,
    )

    expect(lost.outcome).toEqual({ type: "in-doubt", spent: false, cause: "ECONNRESET" })
    expect(again.outcome).toMatchObject({ type: "granted" })
    expect(server.counters()).toMatchObject({ refreshes: 1, replays: 1, familiesRevoked: 0 })
    const keyOf = async (token: string, secret?: string): Promise<string | undefined> => {
      const refreshParameters = { parameters: [], idempotencySecret: secret }
      const request = await tokenEndpoint({ settings, clientSecret: null }).prepare(
        token,
        refreshParameters,
      )
      return Object.fromEntries(request.headers)["idempotency-key"]
    }
    expect(await keyOf("A")).toBe(await keyOf("A"))
    expect(await keyOf("A")).not.toBe(await keyOf("B"))
    // The releases 0.1.0 and 0.2.0 compute this key for the same token. It must stay the same,
    // because one of them may have sent it.
    expect(await keyOf("A")).toBe('"EoRJpStKie-ceg8CJ-j57Ch7KMJXZeNKFMgUQS_Nhpo"')
    expect(await keyOf("A", "secret")).toBe(await keyOf("A", "secret"))
    expect(
      new Set([await keyOf("A", "secret"), await keyOf("A", "s"), await keyOf("A")]).size,
    ).toBe(3)
  })
})

test("a confidential client without its secret fails at once", () => {
  const settings: ProviderSettings = {
    issuer: null,
    tokenEndpoint: "https://as.example/token",
    clientId: "c",
    clientAuthentication: "client_secret_basic",
    scope: null,
    replayPolicy: { type: "strict" },
  }

  expect(() => tokenEndpoint({ settings, clientSecret: null })).toThrow("requires a secret")
  expect(() => tokenEndpoint({ settings, clientSecret: "" })).toThrow("requires a secret")
})

const REFUSAL = "AADSTS90009: Application 'app' is requesting a token for itself."

test.each([
  ["by an error of Entra ID", { error: "invalid_request", error_description: REFUSAL }],
  ["by its code", { error: "invalid_scope" }],
  ["in words", { error: "invalid_request", error_description: "The scope is required." }],
])("a server that wants the scope in each refresh, and says so %s, gets it", async (_, said) => {
  const as = await mockedServer(({ form }) => (form.has("scope") ? [200, TOKENS] : [400, said]))
  const settings = { ...settingsOf(as), scope: "api://app/read" }
  const endpoint = tokenEndpoint({ settings, clientSecret: null })

  expect((await refreshOnce(endpoint, "RT")).outcome).toEqual({
    type: "unspent",
    cause: "scope_missing",
  })
  expect((await refreshOnce(endpoint, "RT")).outcome).toMatchObject({ type: "granted" })
  expect(as.tokenRequests().map((form) => form.get("scope"))).toEqual([null, "api://app/read"])
})

test("a server that rejects the scope itself is not asked again", async () => {
  const as = await mockedServer(() => [400, { error: "invalid_scope" }])
  const settings = { ...settingsOf(as), scope: "unknown" }
  const endpoint = tokenEndpoint({ settings, clientSecret: null })

  await refreshOnce(endpoint, "RT")

  expect((await refreshOnce(endpoint, "RT")).outcome).toMatchObject({ type: "misconfigured" })
})

test("a client's secret reaches a server that accepts it only in the form", async () => {
  const methods = { token_endpoint_auth_methods_supported: ["client_secret_post", "none"] }
  const as = await mockedServer(
    () => [200, TOKENS],
    () => methods,
  )
  const settings = settingsOf(as, { clientAuthentication: "client_secret_basic" })

  await refreshOnce(tokenEndpoint({ settings, clientSecret: "s3cret" }), "RT")

  expect(as.tokenRequests()[0]?.get("client_secret")).toBe("s3cret")
  expect(as.asked[0]?.headers).not.toHaveProperty("authorization")
})

test("Entra ID gets the scope from the first refresh on, and that of the login before the usual one", async () => {
  const settings = settingsOf(
    { issuer: "https://login.microsoftonline.com/common/v2.0", clientId: "app" },
    { tokenEndpoint: "https://login.microsoftonline.com/common/oauth2/v2.0/token", scope: "a" },
  )
  const endpoint = tokenEndpoint({ settings, clientSecret: null })
  const scopeOf = async (
    ...refreshParameters: readonly RefreshParameters[]
  ): Promise<string | null> =>
    new URLSearchParams((await endpoint.prepare("RT", ...refreshParameters)).body).get("scope")

  expect(await scopeOf()).toBe("a")
  expect(await scopeOf({ parameters: [["scope", "b"]] })).toBe("b")
})

test("a client's ID and secret with - . and _ reach also a server that decodes neither", async () => {
  const as = await mockedServer()
  const settings = settingsOf(as, {
    clientId: "7d3a-app.example_1",
    clientAuthentication: "client_secret_basic",
  })

  await refreshOnce(tokenEndpoint({ settings, clientSecret: "s-3_c.ret" }), "RT")
  await refreshOnce(tokenEndpoint({ settings, clientSecret: "a b:c%é" }), "RT")

  const sent = as.asked.map(({ headers }) => String(headers["authorization"]).split(" ")[1] ?? "")
  expect(sent.map((text) => Buffer.from(text, "base64").toString())).toEqual([
    "7d3a-app.example_1:s-3_c.ret",
    "7d3a-app.example_1:a+b%3Ac%25%C3%A9",
  ])
})

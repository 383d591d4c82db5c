// Libraries with which applications refresh, at the gateway's token endpoint. They get the login's
// access token and keep their placeholder.
// @module-tag long

import { allowInsecureRequests, discovery, None, refreshTokenGrant } from "openid-client"
import { AuthorizationCode } from "simple-oauth2"
import { expect, test, vi } from "vitest"

import { placeholderFor } from "../../../packages/gateway/src/clients.ts"
import { served } from "../../../packages/gateway/test/gateways.ts"

const gateway = async () => {
  const one = await served({}, { accessTokenTtlSeconds: 3_600 })
  return {
    ...one,
    placeholder: placeholderFor(one.clients, "app"),
    url: one.gateway.url,
  }
}

test("openid-client finds the gateway's token endpoint, and is told there when a person has to log in", async () => {
  const { session, placeholder, url } = await gateway()
  const config = await discovery(new URL(url), "app", undefined, None(), {
    algorithm: "oauth2",
    execute: [allowInsecureRequests],
  })

  const tokens = await refreshTokenGrant(config, placeholder)

  const { accessToken } = await session.getToken()
  expect(tokens).toMatchObject({ access_token: accessToken, refresh_token: placeholder })
  await session.logout()
  await expect(refreshTokenGrant(config, placeholder)).rejects.toMatchObject({
    error: "invalid_grant",
  })
})

test("simple-oauth2 refreshes an ended token at the gateway, and logs out without ending the login", async () => {
  const { session, placeholder, url } = await gateway()
  const client = new AuthorizationCode({
    client: { id: "app", secret: "its own" },
    auth: { tokenHost: url, tokenPath: "/oauth/token", revokePath: "/oauth/revoke" },
  })
  const ended = client.createToken({
    access_token: "old",
    refresh_token: placeholder,
    expires_in: 0,
  })

  const next = await ended.refresh()

  const { accessToken } = await session.getToken()
  expect(next.token).toMatchObject({ access_token: accessToken, refresh_token: placeholder })
  expect([ended.expired(), next.expired(300)]).toEqual([true, false])
  await next.revoke("refresh_token")
  await vi.waitFor(() => expect(next.refresh()).rejects.toThrow("400"))
  expect(await session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
})

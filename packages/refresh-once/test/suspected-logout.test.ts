// A logout whose bearer token is the newest refresh token. It may have ended another session.

import { randomUUID } from "node:crypto"

import { describe, expect, test } from "vitest"

import { directory } from "../../../test/session/profiles.ts"
import { forget, refreshOnce, type RefreshOnceOptions } from "../src/index.ts"
import { clientOf } from "./contract.ts"

/** A login whose first token was rotated. The server rotates `r` to `r+`. */
async function rotatedLogin(options: RefreshOnceOptions) {
  const first = randomUUID()
  const server = { sent: [] as string[], isRevoked: false }
  const send = refreshOnce(async (url: string, init: RequestInit) => {
    if (url.endsWith("/logout")) return new Response()
    const token = new URLSearchParams(await new Response(init.body).text()).get("refresh_token")
    server.sent.push(token ?? "")
    if (server.isRevoked) return Response.json({ error: "invalid_grant" }, { status: 400 })
    return Response.json({ access_token: `a${token}`, refresh_token: `${token}+`, expires_in: 900 })
  }, options)
  const client = clientOf(send, (token) => forget(token, options))
  const form = { grant_type: "refresh_token", refresh_token: first }
  const refreshFirst = () => client.post("https://auth.example/token", form)
  await refreshFirst()
  const newest = `${first}+`
  const headers = { authorization: `Bearer ${newest}` }
  const logOut = () => send("https://auth.example/logout", { method: "POST", headers })
  return { client, first, logOut, newest, refreshFirst, server }
}

describe.each<[string, () => RefreshOnceOptions]>([
  ["a folder", () => ({ folder: directory() })],
  ["a store", () => ({ store: "memory" })],
])("with %s", (_, options) => {
  test("a caller with the previous token goes on if the login is still valid", async () => {
    const { first, logOut, newest, refreshFirst, server } = await rotatedLogin(options())

    await logOut()

    expect(await refreshFirst()).toMatchObject({ refresh_token: `${newest}+` })
    expect(server.sent).toEqual([first, newest])
  })

  test("no stored response outlives a login that the server has revoked", async () => {
    const { logOut, refreshFirst, server } = await rotatedLogin(options())

    await logOut()
    server.isRevoked = true

    expect(await refreshFirst()).toMatchObject({ error: "invalid_grant" })
    expect(await refreshFirst()).toMatchObject({ error: "invalid_grant" })
  })

  test.each(["before", "after"])("a named logout %s a suspected one holds", async (when) => {
    const { client, first, logOut, newest, refreshFirst, server } = await rotatedLogin(options())

    if (when === "after") await logOut()
    await client.forget(newest)
    if (when === "before") await logOut()

    expect(await refreshFirst()).toMatchObject({ error: "invalid_grant" })
    expect(server.sent).toEqual([first])
  })
})

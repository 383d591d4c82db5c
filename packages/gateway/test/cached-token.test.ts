// `GET /v1/token` without parameters skips the router, and must be answered as if it hadn't.

import { expect, onTestFinished, test } from "vitest"

import { openSession } from "#api"
import { errorCodeOrNull } from "#base/errors"
import { codeOf } from "../../../test/session/calls.ts"
import { deriveReadOnlyKey, revokeClient, readOrCreateClientSecret } from "../src/clients.ts"
import { raw, served } from "./gateways.ts"

/** The default value, so that the request means the same but takes the router. */
const ROUTED = "/v1/token?min_ttl=0"

test("the cached token has the same headers and fields as from the router", async () => {
  const { ask } = await served()
  const read = async (path: string): Promise<unknown> => {
    const response = await ask(path)
    const headers = { ...Object.fromEntries(response.headers), date: "" }
    const body = { ...((await response.json()) as object), expires_in: 0 }
    return { status: response.status, headers, body }
  }

  expect(await read("/v1/token")).toEqual(await read(ROUTED))
})

test("the cached token is rejected wherever the router rejects it", async () => {
  const one = await served()
  const secret = readOrCreateClientSecret(one.clients, "editor")
  const authorization = `Bearer ${secret}`
  const statuses = (headers: Record<string, string>): Promise<unknown> =>
    Promise.all(["/v1/token", ROUTED].map(async (path) => (await raw(one, path, headers)).status))

  expect(await statuses({ authorization })).toEqual([200, 200])
  expect(await statuses({})).toEqual([401, 401])
  expect(await statuses({ authorization: `Bearer ${deriveReadOnlyKey(secret)}` })).toEqual([
    401, 401,
  ])
  expect(await statuses({ authorization, host: "other.example" })).toEqual([403, 403])
  expect(await statuses({ authorization, origin: "https://other.example" })).toEqual([403, 403])
  expect(await statuses({ authorization, "sec-fetch-site": "cross-site" })).toEqual([403, 403])
  revokeClient(one.clients, "editor")
  await expect.poll(() => statuses({ authorization })).toEqual([401, 401])
})

test("the cached token follows a refresh and ends with a logout", async () => {
  const { ask, session } = await served()

  const { accessToken } = await session.getToken({ mode: "force" })
  expect(await (await ask("/v1/token")).json()).toMatchObject({ access_token: accessToken })

  await session.logout()
  expect(await (await ask("/v1/token")).json()).toMatchObject({ error: { code: "LOGIN_REQUIRED" } })
})

test("a dead token leaves the cache, the long poll and the sessions behind the gateway", async () => {
  const { as, ask, gateway, secret, session } = await served()
  const remote = await openSession({ cluster: { gateway: gateway.url, secret } })
  onTestFinished(() => remote.close())
  const { accessToken: token } = await remote.getToken()
  const body = new URLSearchParams({ client_id: as.clientId, token })
  await fetch(as.revocationEndpoint, { method: "POST", body })

  expect(await codeOf(session.getToken({ rejected: token }))).toBe("LOGIN_REQUIRED")

  const poll = await ask("/v1/token?wait=1", { headers: { "if-none-match": '"0.1"' } })
  for (const response of [poll, await ask("/v1/token")])
    expect(await response.text()).not.toContain(token)
  await expect.poll(() => remote.getToken().catch(errorCodeOrNull)).toBe("LOGIN_REQUIRED")
})

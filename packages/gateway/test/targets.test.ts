// The gateway gives the tokens of one login for several APIs.

import { join } from "node:path"

import { expect, test } from "vitest"

import { readOrCreateClientSecret } from "../src/clients.ts"
import { isFor, loggedInForApis } from "../../../test/session/apis.ts"
import { directory } from "../../../test/session/profiles.ts"
import { gatewayOf } from "./gateways.ts"

test("the gateway returns the token for the API in the query, and waits only for a newer token for that API", async () => {
  const { as, session } = await loggedInForApis()
  const clients = join(directory(), "gateway")
  const secret = readOrCreateClientSecret(clients, "default")
  const gateway = await gatewayOf(session, { clients })
  const ask = (path: string, headers: object = {}, method = "GET"): Promise<Response> =>
    fetch(`${gateway.url}${path}`, {
      method,
      headers: { authorization: `Bearer ${secret}`, ...headers },
    })
  const tokenOf = async (response: Response): Promise<string> =>
    String(((await response.json()) as Record<string, unknown>)["access_token"])

  const notes = await ask("/v1/token?resource=https://notes.example")
  const first = await ask("/v1/token")

  expect(notes.headers.get("etag")).toBe('"1.2"')
  expect(first.headers.get("etag")).toBe('"1.1"')
  expect(await isFor(as, await tokenOf(notes))).toBe("https://notes.example read write")
  expect(await isFor(as, await tokenOf(first))).toBe("https://first.example read write")

  const known = { "if-none-match": '"1.2"' }
  const polled = ask("/v1/token?resource=https://notes.example&wait=20", known)
  // A new token for another API isn't reported to this client.
  await session.getToken({ resource: "https://photos.example" })
  const renewed = await ask("/v1/refresh?resource=https://notes.example", {}, "POST")
  expect((await polled).headers.get("etag")).toBe('"1.4"')
  expect(renewed.headers.get("etag")).toBe('"1.4"')
  expect((await ask("/v1/token", { "if-none-match": '"1.1"' })).status).toBe(304)

  const unknown = await ask("/v1/token?resource=https://other.example")
  expect(unknown.status).toBe(400)
  expect(await unknown.json()).toMatchObject({ error: { code: "TARGET_UNKNOWN" } })
  expect((await ask("/v1/token?resource=other")).status).toBe(400)
  expect(as.counters()).toMatchObject({ posts: 3, tokensSentTwice: 0 })
})

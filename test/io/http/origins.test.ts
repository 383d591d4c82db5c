// Where `session.fetch` sends the token. The global `fetch` is replaced, so no host is contacted.

import { beforeEach, expect, test, vi } from "vitest"

import { fetchFor } from "../../../packages/adapters/src/fetch.ts"
import { fetchWith } from "../../../src/io/http/fetch.ts"
import { parseOrigins } from "../../../src/io/http/origins.ts"

const API = "https://api.example"
const sent: string[] = []
const session = { getToken: async () => ({ accessToken: "a", tokenType: "Bearer" }) }

beforeEach(() => {
  sent.length = 0
  vi.stubGlobal("fetch", async (url: string | Request) => {
    sent.push(url instanceof Request ? url.url : url)
    return new Response()
  })
  return () => void vi.unstubAllGlobals()
})

function fetchTo(origins?: readonly string[]): typeof fetch {
  return fetchWith(session, parseOrigins(origins))
}

test.each([
  "http://api.example/me",
  "https://api.example:8443/me",
  "https://api.example.other.example/",
  "https://api.example@other.example/?secret",
  "/me",
])("with `origins`, %s is rejected before anything is sent", async (url) => {
  const fetch = fetchTo([API])

  await expect(fetch(url)).rejects.toMatchObject({
    code: "USAGE",
    message: expect.not.stringContaining("secret"),
  })
  expect(sent).toEqual([])
})

test("the listed origins get the token", async () => {
  const fetch = fetchTo(["HTTPS://API.example:443/", "http://lan.example"])

  await fetch(new Request(`${API}/me`))
  await fetch("http://lan.example/me")

  expect(sent).toHaveLength(2)
})

test("without `origins` nothing is sent, and the error shows the line to add", async () => {
  await expect(fetchTo()(`${API}/me?secret`)).rejects.toMatchObject({
    code: "USAGE",
    hint: expect.stringContaining(`\`origins: ["${API}"]\``),
  })
  expect(sent).toEqual([])
})

test("`https://*` allows every HTTPS origin, and plain HTTP only where it is listed", async () => {
  const fetch = fetchTo(["https://*", "http://lan.example"])
  const allowed = [API, "https://files.example:8443", "http://lan.example"]

  for (const url of [...allowed, "http://api.example", "http://127.0.0.1:1"])
    await fetch(url).catch(() => {})

  expect(sent).toEqual(allowed)
})

test("`fetchFor` takes `https://*` too", async () => {
  const fetch = vi.fn<typeof globalThis.fetch>()

  for (const url of [API, "http://api.example"]) await fetchFor({ fetch }, "https://*")(url)

  expect(fetch.mock.calls.map(([url]) => url)).toEqual([API])
})

test("`fetchFor` names origins for a session that has none, but can't add to a session's list", async () => {
  const files = "https://files.example"

  await fetchFor({ fetch: fetchTo() }, files)(files)
  await expect(fetchFor({ fetch: fetchTo([API]) }, files)(files)).rejects.toThrow("may not get")

  expect(sent).toEqual([files])
})

test.each(
  [
    API,
    ["api.example"],
    [`${API}/v2`],
    ["https://*.example"],
    ["http://*"],
    ["file:///"],
    [null],
  ].map((one) => [one]),
)("the option %j is invalid", (origins) =>
  expect(() => parseOrigins(origins)).toThrow("origins: must be a list"),
)

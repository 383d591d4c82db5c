// Where `session.fetch` sends the token. The global `fetch` is replaced, so no host is contacted.

import { beforeEach, expect, onTestFinished, test, vi } from "vitest"

import { parseOrigins } from "../../../src/io/http/origins.ts"

const API = "https://api.example"
const sent: string[] = []
const session = { getToken: async () => ({ accessToken: "a", tokenType: "Bearer" }) }

beforeEach(() => {
  // Each warning is emitted once by a module.
  vi.resetModules()
  sent.length = 0
  vi.stubGlobal("fetch", async (url: string | Request) => {
    sent.push(url instanceof Request ? url.url : url)
    return new Response()
  })
  return () => void vi.unstubAllGlobals()
})

async function fetchAndWarnings(origins?: readonly string[]) {
  const { fetchWith } = await import("../../../src/io/http/fetch.ts")
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const codes = (): unknown[] => warn.mock.calls.map(([, options]) => options?.code)
  return { codes, fetch: fetchWith(session, parseOrigins(origins)) }
}

test.each([
  "http://api.example/me",
  "https://api.example:8443/me",
  "https://api.example.other.example/",
  "https://api.example@other.example/?secret",
  "/me",
])("with `origins`, %s is rejected before anything is sent", async (url) => {
  const { fetch } = await fetchAndWarnings([API])

  await expect(fetch(url)).rejects.toMatchObject({
    code: "USAGE",
    message: expect.not.stringContaining("secret"),
  })
  expect(sent).toEqual([])
})

test("the listed origins get the token without a warning", async () => {
  const { codes, fetch } = await fetchAndWarnings([
    "HTTPS://API.example:443/",
    "http://lan.example",
  ])

  await fetch(new Request(`${API}/me`))
  await fetch("http://lan.example/me")

  expect([sent.length, codes()]).toEqual([2, []])
})

test("without `origins` every request is sent, with one warning for each kind of risk", async () => {
  const { codes, fetch } = await fetchAndWarnings()

  for (const path of ["a", "b"]) await fetch(`http://127.0.0.1:1/${path}`)
  expect(codes()).toEqual([])
  for (const url of [API, "http://lan.example", "http://other.example"]) await fetch(url)

  expect([sent.length, codes()]).toEqual([5, ["QUORATE_SECOND_ORIGIN", "QUORATE_PLAIN_HTTP"]])
})

test("`fetchFor` has its own list, so its second origin causes no warning", async () => {
  const { codes, fetch } = await fetchAndWarnings()
  const { fetchFor } = await import("../../../packages/adapters/src/fetch.ts")
  const origins = [API, "https://files.example"] as const

  for (const url of origins) await fetchFor({ fetch }, ...origins)(url)

  expect([sent.length, codes()]).toEqual([2, []])
})

test.each(
  [API, ["api.example"], [`${API}/v2`], ["https://*.example"], ["file:///"], [null]].map((one) => [
    one,
  ]),
)("the option %j is invalid", (origins) =>
  expect(() => parseOrigins(origins)).toThrow("origins: must be a list"),
)

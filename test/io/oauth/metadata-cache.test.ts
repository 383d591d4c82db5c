/**
 * The server metadata that a profile remembers, and what a rejection means if the server has moved
 * its token endpoint since.
 */

import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import type { Exchange } from "../../../src/core/oauth/types.ts"
import { MetadataCache, type MetadataStore } from "../../../src/io/oauth/metadata-cache.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { settingsOf } from "./attempts.ts"

const HOUR_MS = 3_600_000
const NOW_MS = 1_800_000_000_000

/** A server whose token endpoint may move. */
async function server() {
  const state = { asked: 0, path: "/token", status: 200, endpointStatus: 405, otherIssuer: "" }
  const http = createServer((request, response) => {
    if (request.url === state.path) return response.writeHead(state.endpointStatus).end()
    if (request.url === "/.well-known/openid-configuration" && state.otherIssuer !== "")
      return response
        .writeHead(200, { "content-type": "application/json" })
        .end(JSON.stringify({ issuer: state.otherIssuer }))
    if (request.url !== "/.well-known/oauth-authorization-server")
      return response.writeHead(404).end()
    state.asked += 1
    response.statusCode = state.status
    response.setHeader("content-type", "application/json")
    return response.end(JSON.stringify({ issuer, token_endpoint: issuer + state.path }))
  })
  await new Promise<void>((resolve) => http.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void http.close())
  const issuer = `http://127.0.0.1:${(http.address() as AddressInfo).port}`
  return { http, issuer, state }
}

/**
 * A profile's remembered metadata. Each call of `at` stands for a new process that reads it at that
 * time.
 */
function profile() {
  let text: string | null = null
  const store: MetadataStore = { read: () => text, write: (next) => void (text = next) }
  vi.useFakeTimers({ toFake: ["Date"] })
  onTestFinished(() => void vi.useRealTimers())
  const at = (nowMs: number): MetadataCache => {
    vi.setSystemTime(nowMs)
    return new MetadataCache({ store })
  }
  return { at, store }
}

function refusedAt(startedAtMs: number, status = 400): Exchange {
  const body = Buffer.from(status === 400 ? '{"error":"invalid_grant"}' : "")
  const response = { status, headers: [], body, complete: true }
  const times = { startedAtMs, finishedAtMs: startedAtMs + 50 }
  return { ...times, connected: true, bodySent: true, response, failure: null }
}

test("a profile asks for the metadata once a day", async () => {
  const { issuer, state } = await server()
  const { at } = profile()

  for (const hours of [0, 1, 23]) await at(NOW_MS + hours * HOUR_MS).get(issuer)
  expect(state.asked).toBe(1)
  await at(NOW_MS + 25 * HOUR_MS).get(issuer)
  expect(state.asked).toBe(2)
  // The remembered time is in the future now, because the machine's clock was set back.
  await at(NOW_MS - HOUR_MS).get(issuer)
  expect(state.asked).toBe(3)
})

test.each([
  "",
  "{",
  '{"asked":1}',
  '{"asked":"ISSUER","issuer":"ISSUER","foundAtMs":1,"server":{}}',
])("stored metadata that cannot be used (%s) is fetched again", async (text) => {
  const { issuer, state } = await server()
  const { at, store } = profile()
  store.write(text.replaceAll("ISSUER", issuer))

  expect((await at(NOW_MS).get(issuer)).tokenEndpoint).toBe(`${issuer}/token`)
  expect(state.asked).toBe(1)
})

test("a rejection by a token endpoint that has moved is tried again at the new one", async () => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  state.path = "/v2/token"
  const settings = settingsOf({ issuer, clientId: "c" })
  const laterMs = NOW_MS + HOUR_MS
  const endpoint = tokenEndpoint({ settings, clientSecret: null, metadata: at(laterMs + 100) })

  const moved = { type: "retry-later", maybeSpent: false, cause: "endpoint_moved" }
  expect(await endpoint.interpret(refusedAt(laterMs))).toMatchObject(moved)
  expect((await endpoint.prepare("token")).url).toBe(`${issuer}/v2/token`)
  // The next process reads the recorded rejection again, and must not take it for the end of the
  // login either.
  const next = tokenEndpoint({ settings, clientSecret: null, metadata: at(laterMs + HOUR_MS) })
  expect(await next.interpret(refusedAt(laterMs))).toMatchObject(moved)
  expect(state.asked).toBe(2)
})

test("a rejection counts if the token endpoint is where it was", async () => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  const settings = settingsOf({ issuer, clientId: "c" })
  const laterMs = NOW_MS + HOUR_MS
  const endpoint = tokenEndpoint({ settings, clientSecret: null, metadata: at(laterMs + 100) })

  const rejected = { type: "rejected", cause: "invalid_grant" }
  expect(await endpoint.interpret(refusedAt(laterMs))).toEqual(rejected)
  expect(await endpoint.interpret(refusedAt(laterMs))).toEqual(rejected)
  expect(state.asked).toBe(2)
})

const PAGE = "<html><h1>HTTP Status 404 - Not Found</h1></html>"
const NGINX = "<html><center><h1>404 Not Found</h1></center><hr><center>nginx</center></html>"
const KONG = '{"message":"no Route matched with those values"}'
const MOVED = { type: "retry-later", delayMs: 1_000, maybeSpent: false, cause: "endpoint_moved" }
const BACKOFF = { type: "retry-later", delayMs: 1_000, maybeSpent: false, cause: "http_404" }
const IN_DOUBT = { type: "in-doubt" }
const METADATA = {
  "names another endpoint": { path: "/v2/token" },
  "is missing too": { status: 404 },
  fails: { status: 502 },
  "is unchanged": {},
}

test.each<[number, string, keyof typeof METADATA, object]>([
  [404, PAGE, "names another endpoint", MOVED],
  [404, NGINX, "names another endpoint", MOVED],
  [308, "", "names another endpoint", MOVED],
  [303, "", "names another endpoint", IN_DOUBT],
  [200, PAGE, "names another endpoint", IN_DOUBT],
  [400, PAGE, "names another endpoint", IN_DOUBT],
  [403, PAGE, "names another endpoint", MOVED],
  [404, PAGE, "is missing too", BACKOFF],
  [404, KONG, "is missing too", BACKOFF],
  [404, NGINX, "is missing too", IN_DOUBT],
  [400, PAGE, "is missing too", IN_DOUBT],
  [403, PAGE, "is missing too", { type: "retry-later", cause: "http_403", refusal: "place" }],
  [404, PAGE, "fails", IN_DOUBT],
  [404, PAGE, "is unchanged", IN_DOUBT],
])("a %i with %j, after which the metadata %s, means %j", async (status, body, how, outcome) => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  Object.assign(state, METADATA[how])
  const settings = settingsOf({ issuer, clientId: "c" })
  const laterMs = NOW_MS + HOUR_MS
  const endpoint = tokenEndpoint({ settings, clientSecret: null, metadata: at(laterMs + 100) })
  const response = { status, headers: [], body: Buffer.from(body), complete: true }

  expect(await endpoint.interpret({ ...refusedAt(laterMs), response })).toMatchObject(outcome)
  expect((await endpoint.prepare("token")).url).toBe(issuer + state.path)
})

test("a 404 page stays in doubt if the metadata is only missing much later", async () => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  state.status = 404
  const settings = settingsOf({ issuer, clientId: "c" })
  const endpoint = tokenEndpoint({ settings, clientSecret: null, metadata: at(NOW_MS + HOUR_MS) })
  const response = { status: 404, headers: [], body: Buffer.from(PAGE), complete: true }

  expect(await endpoint.interpret({ ...refusedAt(NOW_MS), response })).toMatchObject(IN_DOUBT)
})

test("if the token endpoint's host is gone, the next request goes to the new address", async () => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  state.path = "/v2/token"
  const settings = settingsOf({ issuer, clientId: "c" })
  const laterMs = NOW_MS + HOUR_MS
  const endpoint = tokenEndpoint({ settings, clientSecret: null, metadata: at(laterMs + 100) })
  const failure = { phase: "dns", code: "ENOTFOUND" } as const

  await endpoint.interpret({ ...refusedAt(laterMs), response: null, failure })

  expect((await endpoint.prepare("token")).url).toBe(`${issuer}/v2/token`)
})

const DAY_MS = 24 * HOUR_MS

test.each([
  [503, 29, true],
  [500, 2, true],
  [429, 2, true],
  [503, 31, false],
  [404, 2, false],
  [403, 2, false],
])("after a %i, metadata of %i days is used: %s", async (status, days, isUsed) => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  state.status = status
  // A use of the saved metadata doesn't make it younger.
  await at(NOW_MS + (days - 0.5) * DAY_MS)
    .get(issuer)
    .catch(() => {})

  const found = await at(NOW_MS + days * DAY_MS)
    .get(issuer)
    .catch(() => null)

  expect(found?.tokenEndpoint).toBe(isUsed ? `${issuer}/token` : undefined)
})

test("the saved metadata is used if only the document's connection fails", async () => {
  const { http, issuer } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  http.prependListener("request", ({ method, socket }) => method === "GET" && socket.destroy())

  expect((await at(NOW_MS + 2 * DAY_MS).get(issuer)).tokenEndpoint).toBe(`${issuer}/token`)
})

test.each([
  [504, false],
  [500, false],
  [501, true],
])("if the token endpoint responds with %i too, it is used: %s", async (status, isUsed) => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  Object.assign(state, { status: 504, endpointStatus: status })

  const found = at(NOW_MS + 2 * DAY_MS).get(issuer)

  expect(await found.then(Boolean, () => false)).toBe(isUsed)
})

test("an unavailable document is asked for once a minute", async () => {
  const { issuer, state } = await server()
  const cache = profile().at(NOW_MS)
  await cache.get(issuer)
  state.status = 503

  for (const seconds of [0, 1, 59, 61]) {
    vi.setSystemTime(NOW_MS + 2 * DAY_MS + seconds * 1_000)
    await cache.get(issuer)
  }

  expect(state.asked).toBe(3)
})

test("a document that names another issuer counts, even if the other address fails", async () => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  Object.assign(state, { status: 503, otherIssuer: "https://other.example" })

  await expect(at(NOW_MS + 2 * DAY_MS).get(issuer)).rejects.toMatchObject({
    code: "DISCOVERY_FAILED",
  })
})

test("a rejection after a refresh with outdated metadata counts only once the document is back", async () => {
  const { issuer, state } = await server()
  const { at } = profile()
  await at(NOW_MS).get(issuer)
  state.status = 503
  const settings = settingsOf({ issuer, clientId: "c" })
  const laterMs = NOW_MS + 2 * DAY_MS
  const endpoint = tokenEndpoint({ settings, clientSecret: null, metadata: at(laterMs + 100) })

  expect(await endpoint.interpret(refusedAt(laterMs))).toMatchObject({ type: "retry-later" })
  state.status = 200
  expect(await endpoint.interpret(refusedAt(laterMs))).toMatchObject({ type: "rejected" })
})

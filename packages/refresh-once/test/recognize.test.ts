// The forms in which real services send refreshes, token responses and logouts.

import { expect, onTestFinished, test, vi } from "vitest"

import { logOut, refreshOrReuseResponse } from "../src/shared/algorithm.ts"
import { exchange } from "../src/shared/exchange.ts"
import type { Storage, TokenRecord } from "../src/shared/types.ts"
import { wrapFetch } from "../src/shared/wrap-fetch.ts"

const SERVER = "https://login.example"
const TOKEN = `${SERVER}/token`
type Call = Parameters<typeof fetch>

/** The shared algorithm over a map, for callers that come one after the other. */
function client(answer: (count: number) => Response = standard) {
  const records = new Map<string, TokenRecord>()
  const storage: Storage = {
    digest: (text) => text,
    read: async (token) => records.get(token) ?? {},
    claim: async (token) => ({ finish: async (record = {}) => void records.set(token, record) }),
    async erase(token, keepsLinks) {
      for (const [sent, { response }] of records)
        if (response?.body.includes(token))
          records.set(
            sent,
            keepsLinks ? { response: { ...response, kind: "", body: "" } } : { spent: true },
          )
    },
  }
  /** Each request that reached the server, as one text. */
  const sent: string[] = []
  const server: typeof fetch = async (...call) => {
    const request = new Request(...call)
    return answer(sent.push(`${request.url} ${await request.text()}`))
  }
  const warn = vi.fn<(message: string, code: string) => void>()
  const once = wrapFetch({
    fetch: server,
    refresh: (refresh) =>
      refreshOrReuseResponse(refresh, storage, (attempt) => exchange(attempt, server)),
    logOut: (logout) => logOut(logout, storage),
    warn,
  })
  return { once, sent, warn }
}

const standard = (count: number): Response =>
  Response.json({ access_token: `access-${count}`, refresh_token: `new/${count}` })
const fields = (more: object = {}): Record<string, string> => ({
  grant_type: "refresh_token",
  refresh_token: "old/0",
  ...more,
})
const form = (more?: object): string => String(new URLSearchParams(fields(more)))
const post = (body: RequestInit["body"], headers: Record<string, string> = {}): RequestInit =>
  ({ method: "POST", body, headers, duplex: "half" }) as RequestInit
const json = (value: object): RequestInit => post(JSON.stringify(value))

const REFRESHES: Record<string, (more: object) => Call> = {
  URLSearchParams: (more) => [TOKEN, post(new URLSearchParams(fields(more)))],
  JSON: (more) => [TOKEN, json(fields(more))],
  camelCase: (more) => [
    TOKEN,
    json({ grantType: "refresh_token", refreshToken: "old/0", ...more }),
  ],
  "no grant type": (more) => [`${SERVER}/auth/refresh`, json({ refreshToken: "old/0", ...more })],
  "a query string": (more) => [`${TOKEN}?${form(more)}`, { method: "POST" }],
  "a GET": (more) => [new URL(`${TOKEN}?${form(more)}`)],
  "a Request": (more) => [new Request(TOKEN, post(form(more)))],
  "a stream": (more) => [TOKEN, post(new Blob([form(more)]).stream())],
  "a Blob": (more) => [TOKEN, post(new Blob([form(more)]))],
  "an ArrayBuffer": (more) => [TOKEN, post(new TextEncoder().encode(form(more)).buffer)],
  FormData(more) {
    const body = new FormData()
    for (const [name, value] of Object.entries(fields(more))) body.set(name, value)
    return [TOKEN, post(body)]
  },
}

test.each(Object.entries(REFRESHES))("a refresh as %s is sent once", async (_, call) => {
  // A body that isn't read within a second is passed on, even if this process was the slow one.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())
  const { once, sent, warn } = client()

  await once(...call({}))
  expect(await (await once(...call({}))).json()).toMatchObject({ refresh_token: "new/1" })
  await once(...call({ scope: "other" }))

  expect(sent.map((text) => /(?:old|new)\/\d/.exec(decodeURIComponent(text))?.[0])).toEqual([
    "old/0",
    "new/1",
  ])
  expect(warn).not.toHaveBeenCalled()
})

test.each([
  ['{"accessToken":"a","refreshToken":"new","expiresIn":3600,"id":12345678901234567890}'],
  ["access_token=a&refresh_token=new&expires_in=3600"],
  ['{"data":{"access_token":"a","refresh_token":"new"}}'],
  ['{"data":{"tokens":{"access_token":"a","refresh_token":"new"}}}'],
  ['<b>Notice</b>: deprecated\n{"access_token":"a","refresh_token":"new"}'],
  ['{"access_token":"a","refresh_token":"new"}\n<!-- 12 ms -->'],
  ['{"linked":{"refresh_token":"other"},"access_token":"a","refresh_token":"new"}'],
  ['{"linked":{"refresh_token":"other"},"data":{"access_token":"a","refresh_token":"new"}}'],
  ['Notice: 5" {x}\n{"linked":{"refresh_token":"other"},"access_token":"a","refresh_token":"new"}'],
  ['{"bot":{"access_token":"b"},"user":{"access_token":"a","refresh_token":"new"}}'],
  ['{"data":{"refreshSession":{"accessToken":"a","refreshToken":"new"}}}'],
])("the response %s is kept unchanged, and leads to its token", async (body) => {
  const { once, sent } = client(() => new Response(body))
  await once(TOKEN, post(form()))

  expect(await (await once(TOKEN, post(form()))).text()).toBe(body)
  await once(TOKEN, post(form({ scope: "other" })))

  expect(sent).toEqual([expect.any(String), expect.stringContaining("refresh_token=new&")])
})

/** Returns the refresh token that is taken from a response. */
async function nextOf(body: string, isCutOff: boolean): Promise<string | undefined> {
  const parts = [new TextEncoder().encode(body)]
  const stream = new ReadableStream({
    pull(controller) {
      if (parts.length > 0) controller.enqueue(parts.pop())
      else if (isCutOff) controller.error(new Error("reset"))
      else controller.close()
    },
  })
  const request = { url: TOKEN, method: "POST", headers: [], body: form() }
  const refresh = { request, token: "old/0", place: TOKEN, kind: "" }
  return (await exchange(refresh, async () => new Response(stream))).next
}

test.each([
  ['{"linked":{"access_token":"b","refresh_token":"other"},"acc', undefined],
  ['{"linked":[{"refresh_token":"other"}],"access_token":"a","refresh_token":"ne', undefined],
  ['{"linked":{"refresh_token":"other"},"refresh_token":"new","acc', "new"],
  ['{"data":{"refresh_token":"new","acc', "new"],
  ["refresh_token=new&access_tok", "new"],
  ["access_token=a&refresh_token=ne", undefined],
])("a response that is cut off after %s has the token %s", async (body, token) => {
  expect(await nextOf(body, true)).toBe(token)
})

test("a nested token doesn't count if the response has none of its own", async () => {
  const body = 'Notice\n{"linked":{"access_token":"b","refresh_token":"other"},"access_token":"a"}'

  expect(await nextOf(body, false)).toBeUndefined()
})

// With quadratic time, each of these would take longer than the test may.
test.each([
  ["a page with an image", `{"accessToken": null}<img src="${"A".repeat(2_000_000)}">&nbsp;`],
  ["an unfinished string", `{"accessToken":"${'\\"'.repeat(1_000_000)}`],
  ["a form without an end", `--${'; name="a"\r\n'.repeat(200_000)}`],
  ["a form of headers", `--${'; name="a"\r\n\r\n'.repeat(200_000)}`],
])("%s is read in linear time", async (_, body) => {
  expect(await nextOf(body, true)).toBeUndefined()
})

test("Nhost's refresh is sent once", async () => {
  const { once, sent } = client()

  await once(`${SERVER}/v1/token`, json({ refreshToken: "old/0" }))
  await once(`${SERVER}/v1/token`, json({ refreshToken: "old/0" }))

  expect(sent).toHaveLength(1)
})

test("a logout of another user ends no login", async () => {
  const { once, sent } = client()
  await once(TOKEN, post(form()))

  await once(`${SERVER}/admin/users/42/logout`, post(null, { authorization: "Bearer access-1" }))

  expect((await once(TOKEN, post(form()))).status).toBe(200)
  expect(sent.at(-1)).toContain("refresh_token=new%2F1")
})

test.each<[string, Call]>([
  ["nested JSON", [TOKEN, json({ variables: fields() })]],
  ["a header", [TOKEN, post(null, { authorization: "Bearer old/0" })]],
  ["an oversized body", [TOKEN, post(form({ padding: "x".repeat(70_000) }))]],
])("a refresh in %s is passed on, with one warning that has no token", async (_, call) => {
  const { once, sent, warn } = client()

  await once(...call)
  await once(...call)

  expect(sent).toHaveLength(2)
  expect(warn.mock.calls).toEqual([
    [expect.not.stringContaining("old"), "REFRESH_ONCE_NOT_RECOGNIZED"],
  ])
})

test.each<[string, Call]>([
  ["a form", [`${SERVER}/revoke`, post("token=new%2F1")]],
  ["a bearer token", [`${SERVER}/any/logout`, post(null, { authorization: "Bearer access-1" })]],
  ["JSON", [`${SERVER}/logout`, json({ refreshToken: "new/1" })]],
  ["a query string", [`${SERVER}/revoke?token=access-1`, { method: "POST" }]],
  [
    "a bearer token",
    [`${SERVER}/api/auth.revoke`, post(null, { authorization: "Bearer access-1" })],
  ],
  [
    "a DELETE",
    [`${SERVER}/applications/a/grant`, { method: "DELETE", body: '{"access_token":"access-1"}' }],
  ],
])("after a logout with %s the kept tokens are not handed out", async (_, call) => {
  const { once } = client()
  await once(TOKEN, post(form()))

  await once(...call)

  expect(await (await once(TOKEN, post(form()))).text()).not.toContain("access-1")
})

test.each<[string, Call]>([
  [
    "an introspection",
    [`${SERVER}/introspect`, post("token=new%2F1&token_type_hint=refresh_token")],
  ],
  ["a secret store", [`${SERVER}/secrets`, json({ refresh_token: "new/1" })]],
  ["a login", [TOKEN, post("grant_type=authorization_code&code=c")]],
  [
    "an API call that revokes a key",
    [`${SERVER}/keys/1/revoke`, post(null, { authorization: "Bearer access-1" })],
  ],
])("%s is neither a logout nor a refresh", async (_, call) => {
  const { once, warn } = client()
  await once(TOKEN, post(form()))

  await once(...call)

  expect(await (await once(TOKEN, post(form()))).text()).toContain("access-1")
  expect(warn).not.toHaveBeenCalled()
})

test.each<[string, boolean, object, Record<string, string>]>([
  ["another secret", false, { client_secret: "wrong" }, {}],
  ["another tenant", false, {}, { "x-tenant": "b" }],
  ["other credentials", false, {}, { authorization: "Basic YTpi" }],
  ["another trace", true, { "client-request-id": "2" }, { traceparent: "2", "x-request-id": "2" }],
])("a request with %s shares a response: %s", async (_, isShared, more, headers) => {
  const { once, sent } = client()
  await once(TOKEN, post(form()))

  await once(TOKEN, post(form(more), headers))

  expect(sent).toHaveLength(isShared ? 1 : 2)
})

test("an upload that waits for its response is passed on whole", async () => {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>()
  const writer = writable.getWriter()
  void writer.write(new TextEncoder().encode("[1,"))
  const once = wrapFetch({
    async fetch(input) {
      void writer.write(new TextEncoder().encode("2]")).then(() => writer.close())
      return new Response(await (input as Request).text())
    },
    refresh: () => Promise.reject(new Error("not a refresh")),
    logOut: async () => {},
    warn() {},
  })

  const upload = new Request(`${SERVER}/import`, post(readable, { "content-type": "text/json" }))

  expect(await (await once(upload)).text()).toBe("[1,2]")
})

test("a caller may reuse its URL and its buffer right after the call", async () => {
  const { once, sent } = client()
  const url = new URL(`${SERVER}/api`)
  const body = new Uint8Array(1)

  const calls = ["a", "b"].map((letter) => {
    url.search = letter
    return once(url, post(body.fill(letter.charCodeAt(0))))
  })
  await Promise.all(calls)

  expect(sent).toEqual([`${SERVER}/api?a a`, `${SERVER}/api?b b`])
})

test("in a page, a relative URL is resolved against `<base>`", async () => {
  vi.stubGlobal("location", { href: `${SERVER}/app/orders/1` })
  vi.stubGlobal("document", { baseURI: `${SERVER}/app/` })
  onTestFinished(() => void vi.unstubAllGlobals())
  const { once, sent } = client()

  await once("auth/token", post(form()))

  expect(sent).toEqual([`${SERVER}/app/auth/token ${form()}`])
})

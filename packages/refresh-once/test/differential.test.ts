// The same generated requests go through plain `fetch` and through `refreshOnce`. The server and
// the caller must see no difference.

import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { brotliCompressSync, deflateSync, gzipSync } from "node:zlib"

import fc from "fast-check"
import { expect, onTestFinished, test } from "vitest"

import { machine } from "./machine.ts"

type Fields = Record<string, string>
const form = (fields: Fields): string => String(new URLSearchParams(fields))

const BODIES: Record<string, (fields: Fields) => NonNullable<RequestInit["body"]> | null> = {
  query: () => null,
  text: form,
  json: (fields) => JSON.stringify(fields, null, 1),
  parameters: (fields) => new URLSearchParams(fields),
  bytes: (fields) => new TextEncoder().encode(form(fields)),
  buffer: (fields) => new TextEncoder().encode(JSON.stringify(fields)).buffer,
  blob: (fields) => new Blob([form(fields)], { type: "application/x-www-form-urlencoded" }),
  stream: (fields) => new Blob([form(fields)]).stream(),
  oversized: (fields) => form({ ...fields, padding: "x".repeat(70_000) }),
  multipart(fields) {
    const body = new FormData()
    for (const [name, value] of Object.entries(fields)) body.set(name, value)
    return body
  },
}
const ENCODERS = { identity: String, gzip: gzipSync, deflate: deflateSync, br: brotliCompressSync }
const RESPONSES = [
  '{ "access_token": "a", "refresh_token": "TOKEN\\/next", "expires_in": 60, "id": 12345678901234567890 }',
  "access_token=a&refresh_token=TOKEN-next&expires_in=60",
  '{"accessToken":"ä","expiresIn":"60"}',
  '{"error":"invalid_grant"}',
  "<html>登录</html>",
  "",
]

const cases = fc.record({
  path: fc.constantFrom("/token", "/token", "/token/?tenant=a", "/revoke", "/introspect", "/api"),
  grant: fc.constantFrom("refresh_token", "refresh_token", "refresh_token", "authorization_code"),
  scope: fc.string({ unit: "grapheme", maxLength: 8 }),
  body: fc.constantFrom(...Object.keys(BODIES)),
  input: fc.constantFrom("string", "URL", "Request"),
  headers: fc.subarray<[string, string]>([
    ["Accept", "application/json"],
    ["Accept-Encoding", "gzip"],
    ["Authorization", "Basic YTpi"],
    ["User-Agent", "tool/1"],
    ["X-Tenant", "é"],
  ]),
  redirect: fc.constantFrom(undefined, "follow", "manual", "error"),
  moved: fc.constantFrom(0, 0, 0, 302, 307, 308),
  isMovedAway: fc.boolean(),
  // 0 closes the connection.
  status: fc.constantFrom(200, 200, 200, 204, 400, 401, 502, 0),
  response: fc.constantFrom(...RESPONSES),
  encoding: fc.constantFrom(...(Object.keys(ENCODERS) as (keyof typeof ENCODERS)[])),
})
type Case = (typeof cases extends fc.Arbitrary<infer T> ? T : never) & { readonly token: string }

/** Two origins that respond as the current case says. Returns a function that runs one case. */
async function servers(): Promise<(send: typeof fetch, given: Case) => Promise<object>> {
  let current: Case
  let received: string[] = []
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { encoding, isMovedAway, moved, status, token } = current
    // `refreshOnce` knows the length of a stream, and a multipart boundary is random.
    const headers = Object.entries(request.headers).filter(
      ([name]) => !/^content-length|^transfer/.test(name),
    )
    const seen = JSON.stringify([
      request.method,
      request.url,
      headers.sort(([a], [b]) => a.localeCompare(b)),
      await text(request),
    ])
    received.push(seen.replaceAll(/formdata-undici-\d+/g, ""))
    if (moved !== 0 && request.url !== "/moved")
      return void response
        .writeHead(moved, { location: `${isMovedAway ? origins[1] : ""}/moved`, date: "then" })
        .end()
    if (status === 0) return void response.destroy()
    response.writeHead(status, "Reason", {
      date: "Sat, 26 Dec 2026 00:00:00 GMT",
      "set-cookie": ["a=1", "b=2"],
      "content-encoding": encoding,
    })
    response.end(ENCODERS[encoding](current.response.replace("TOKEN", token)))
  }
  const origins = await Promise.all(
    [0, 1].map(async () => {
      const server = createServer((request, response) => void respond(request, response))
      server.keepAliveTimeout = 600_000
      await once(server.listen(0, "127.0.0.1"), "listening")
      onTestFinished(() => server.close().closeAllConnections())
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    }),
  )
  return async (send, given) => {
    current = given
    received = []
    const result = await send(...callOf(origins[0]!, given)).then(describe, (error: Error) => ({
      failed: `${error.name}: ${error.message}`,
    }))
    return { result, received }
  }
}

function callOf(origin: string, given: Case): Parameters<typeof fetch> {
  const { body, grant, headers, input, path, scope, token } = given
  const fields = { grant_type: grant, refresh_token: token, scope }
  const url = new URL(path, origin)
  if (body === "query") url.search = form(fields)
  // Plain `fetch` can follow a 307 only with a body that it can read twice.
  const isOneShot = ["stream", "bytes", "buffer"].includes(body)
  const redirect = isOneShot && given.moved !== 0 ? "manual" : given.redirect
  const init = {
    method: "post",
    headers,
    body: BODIES[body]!(fields),
    duplex: "half",
    redirect,
  } as RequestInit
  return input === "Request" ? [new Request(url, init)] : [input === "URL" ? url : url.href, init]
}

async function describe(response: Response): Promise<object> {
  const { headers, ok, redirected, status, statusText, url } = response
  return {
    headers: [...headers],
    ok,
    redirected,
    status,
    statusText,
    url,
    body: await response.text(),
  }
}

/** Throws at the first difference. Returns how many of the requests were protected refreshes. */
async function compare(sender: boolean, numRuns: number): Promise<number> {
  const run = await servers()
  let refreshes = 0
  const program = await (await machine()).start({ sender, onRefresh: () => (refreshes += 1) })
  let count = 0

  await fc.assert(
    fc.asyncProperty(cases, async (generated) => {
      const given = { ...generated, token: `token-${(count += 1)}` }
      expect(await run(program, given)).toEqual(await run(fetch, given))
    }),
    { numRuns },
  )

  return refreshes
}

test("requests that this process sends are as with plain fetch", async () => {
  expect(await compare(false, 60)).toBeGreaterThan(20)
})

test("requests that the sender sends are as with plain fetch", { tags: ["long"] }, async () => {
  expect(await compare(true, 40)).toBeGreaterThan(13)
})

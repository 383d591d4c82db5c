/**
 * The same generated requests go through plain `fetch` and through `refreshOnce`. The server and
 * the caller must see no difference.
 */

import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { brotliCompressSync, deflateSync, gzipSync } from "node:zlib"

import * as fc from "fast-check"
import { expect, onTestFinished } from "vitest"

const BODIES = [
  "query",
  "text",
  "json",
  "parameters",
  "bytes",
  "buffer",
  "blob",
  "stream",
  "oversized",
  "multipart",
] as const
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
  body: fc.constantFrom(...BODIES),
  input: fc.constantFrom("string", "URL", "Request"),
  headers: fc.subarray<[string, string]>([
    ["Accept", "application/json"],
    ["Accept-Encoding", "gzip"],
    ["Authorization", "Basic YTpi"],
    ["User-Agent", "tool/1"],
    ["X-Tenant", "é"],
  ]),
  redirect: fc.constantFrom(undefined, "follow", "manual", "error"),
  referrer: fc.constantFrom(undefined, undefined, undefined, ""),
  moved: fc.constantFrom(0, 0, 0, 302, 307, 308),
  isMovedAway: fc.boolean(),
  // 0 closes the connection.
  status: fc.constantFrom(200, 200, 200, 204, 400, 401, 502, 0),
  response: fc.constantFrom(...RESPONSES),
  encoding: fc.constantFrom(...(Object.keys(ENCODERS) as (keyof typeof ENCODERS)[])),
})

interface Case {
  readonly token: string
  readonly path: string
  readonly grant: string
  readonly scope: string
  readonly body: (typeof BODIES)[number]
  readonly input: string
  readonly headers: [string, string][]
  readonly redirect: string | undefined
  readonly referrer: string | undefined
  readonly moved: number
  readonly isMovedAway: boolean
  readonly status: number
  readonly response: string
  readonly encoding: "identity" | "gzip" | "deflate" | "br"
}

/** Runs {@link perform} with one `fetch`. */
export type Caller = (origin: string, given: Case) => Promise<object>

/** Two origins that respond as the current case says. Returns a function that runs one case. */
async function servers(): Promise<(caller: Caller, given: Case) => Promise<object>> {
  let current: Case
  let received: string[] = []
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { encoding, isMovedAway, moved, status, token } = current
    // A browser repeats a request that fails on a connection that it has used before.
    response.setHeader("connection", "close")
    response.setHeader("access-control-allow-origin", "*")
    response.setHeader("access-control-allow-headers", "*, authorization")
    if (request.method === "OPTIONS") return void response.end()
    // `refreshOnce` knows the length of a stream, and a multipart boundary is random. Chromium's
    // workers send no client hints, and no script can set them. The sender closes its connection.
    const headers = Object.entries(request.headers).filter(
      ([name]) => !/^connection|^content-length|^transfer|^sec-ch-ua/.test(name),
    )
    const seen = JSON.stringify([
      request.method,
      request.url,
      headers.sort(([a], [b]) => a.localeCompare(b)),
      await text(request),
    ])
    received.push(seen.replaceAll(/(?:formdata-undici-|formboundary)\w+/gi, ""))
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
      await once(server.listen(0, "127.0.0.1"), "listening")
      onTestFinished(() => server.close().closeAllConnections())
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    }),
  )
  return async (caller, given) => {
    current = given
    received = []
    return { result: await caller(origins[0]!, given), received }
  }
}

/** Returns what the caller sees. Browsers run the text of this function, so it uses no imports. */
export async function perform(send: typeof fetch, origin: string, given: Case): Promise<object> {
  const { body, grant, input, path, referrer, scope, token } = given
  const fields = { grant_type: grant, refresh_token: token, scope }
  const form = String(new URLSearchParams(fields))
  const multipart = new FormData()
  for (const [name, value] of Object.entries(fields)) multipart.set(name, value)
  const bodies = {
    query: null,
    text: form,
    json: JSON.stringify(fields, null, 1),
    parameters: new URLSearchParams(fields),
    bytes: new TextEncoder().encode(form),
    buffer: new TextEncoder().encode(JSON.stringify(fields)).buffer,
    blob: new Blob([form], { type: "application/x-www-form-urlencoded" }),
    // Browsers send no stream over HTTP/1.1.
    stream: "document" in globalThis ? form : new Blob([form]).stream(),
    oversized: `${form}&padding=${"x".repeat(70_000)}`,
    multipart,
  }
  const target = new URL(path, origin)
  if (body === "query") target.search = form
  // Plain `fetch` can follow a 307 only with a body that it can read twice.
  const isOneShot = ["stream", "bytes", "buffer"].includes(body)
  const init = {
    method: "post",
    headers: given.headers,
    body: bodies[body],
    duplex: "half",
    redirect: isOneShot && given.moved !== 0 ? "manual" : given.redirect,
    referrer,
  } as RequestInit
  try {
    const response = await (input === "Request"
      ? send(new Request(target, init))
      : send(input === "URL" ? target : target.href, init))
    const { headers, ok, redirected, status, statusText, url } = response
    const seen = { headers: [...headers], ok, redirected, status, statusText, url }
    return { ...seen, isOpaque: response.type.startsWith("opaque"), body: await response.text() }
  } catch (error) {
    return { failed: String(error) }
  }
}

/** Throws at the first difference. */
export async function compare(plain: Caller, wrapped: Caller, numRuns: number): Promise<void> {
  const run = await servers()
  await fc.assert(
    fc.property(cases, async (generated) => {
      const given = { ...generated, token: randomUUID() }
      expect(await run(wrapped, given)).toEqual(await run(plain, given))
    }),
    { numRuns },
  )
}

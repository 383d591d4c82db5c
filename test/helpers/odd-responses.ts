/** Raw responses that carry new tokens, and a token endpoint that rotates with them. */

import type { Socket } from "node:net"
import { brotliCompressSync, constants, deflateSync, gzipSync, zstdCompressSync } from "node:zlib"

import { onTestFinished } from "vitest"

import { HEADER_BYTES_MAX } from "../../src/io/http/repair-headers.ts"
import { rawServer } from "../io/oauth/misbehaving.ts"

/** Writes a response with this JSON, whose first member is the refresh token. */
export type Respond = (socket: Socket, json: string, request: string) => void

const OK = "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n"
const sized = (body: string, headers = "", head = OK): string =>
  `${head}${headers}content-length: ${body.length}\r\n\r\n${body}`
const chunk = (text: string): string => `${text.length.toString(16)}\r\n${text}\r\n`
const chunked = (chunks: string, headers = ""): string =>
  `${OK}${headers}transfer-encoding: chunked\r\n\r\n${chunks}`
const cookie = (bytes: number): string => `set-cookie: a=${"b".repeat(bytes)}\r\n`
const packed = (coding: string, body: Buffer): string =>
  sized(body.toString("latin1"), `content-encoding: ${coding}\r\n`)
/** Ends inside the access token. */
const cut = (json: string): string => json.slice(0, json.indexOf('"at-') + 3)

const closing =
  (text: (json: string) => string): Respond =>
  (socket, json) =>
    socket.end(text(json), "latin1")
const resetting =
  (text: (json: string) => string): Respond =>
  (socket, json) =>
    socket.write(text(json), "latin1", () => socket.resetAndDestroy())
const withHeaders = (headers: string): Respond => closing((json) => sized(json, headers))

export const USUAL: Respond = withHeaders("")

/** Every sender keeps both tokens. */
export const COMPLETE: Readonly<Record<string, Respond>> = {
  "20 kB of headers": withHeaders(cookie(3_400).repeat(6)),
  "headers up to the limit": withHeaders(cookie(HEADER_BYTES_MAX - 100)),
  "5,000 headers": withHeaders("a: b\r\n".repeat(5_000)),
  "a folded header": withHeaders("via: a,\r\n b,\r\n\tc\r\n"),
  "lines that are no header": withHeaders("no colon\r\n: no name\r\na b: c\r\n\xe4: d\r\n"),
  "a space before a colon": withHeaders("via : a\r\n"),
  "control characters": closing((json) =>
    sized(json, "via: a\0b\x01c\rd\x7f\xff\r\n", "HTTP/1.1 200 O\x01K\r\n"),
  ),
  "bare line feeds": closing((json) => sized(json).replaceAll("\r\n", "\n")),
  "the length twice": closing((json) => sized(json, `content-length: ${json.length}\r\n`)),
  "two different lengths": withHeaders("content-length: 5\r\n"),
  "two different lengths from a server that closes only on request": (socket, json, request) =>
    socket[/^connection: close/im.test(request) ? "end" : "write"](
      sized(json, "content-length: 5\r\n"),
    ),
  "a length beside chunks": closing((json) =>
    chunked(`${chunk(json)}0\r\n\r\n`, "content-length: 5\r\n"),
  ),
  "interim responses": closing((json) =>
    sized(
      json,
      "no colon\r\n",
      `\r\nHTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 X\r\nb\r\n\r\n${OK}`,
    ),
  ),
  "one byte at a time": (socket, json) => {
    const text = sized(json, "via: a,\r\n b\r\n")
    const write = (at: number): void => {
      if (at < text.length) socket.write(text[at]!, () => setImmediate(write, at + 1))
      else socket.end()
    }
    socket.setNoDelay()
    write(0)
  },
  "a space after the body": closing((json) => `${sized(json)} `),
  "bytes after the last chunk": closing((json) => chunked(`${chunk(json)}0\r\n\r\n\0junk`)),
  "a second response": closing((json) => sized(json) + sized("{}", "", "HTTP/1.1 400 X\r\n")),
  "a connection that stays open": (socket, json) => socket.write(sized(json)),
  "a reset after the body": resetting((json) => sized(json)),
  "a reset after a body without a length": resetting((json) => `${OK}\r\n${json}`),
  "no last chunk": closing((json) => chunked(chunk(json))),
  gzip: closing((json) => packed("GZIP", gzipSync(json))),
  "x-gzip, and bytes after it": closing((json) => `${packed("x-gzip", gzipSync(json))}junk`),
  brotli: closing((json) => packed("br", brotliCompressSync(json))),
  zstd: closing((json) => packed("zstd", zstdCompressSync(json))),
  deflate: closing((json) => packed("deflate", deflateSync(json))),
  "a plain, indented body that claims deflate": closing((json) =>
    packed("deflate", Buffer.from(JSON.stringify(JSON.parse(json), null, 2))),
  ),
  "a plain body that claims zstd": withHeaders("content-encoding: zstd\r\n"),
  "a plain body that claims gzip": withHeaders("content-encoding: gzip\r\n"),
}

/** Every sender of a refresh keeps the refresh token, and goes on with it. */
export const TRUNCATED: Readonly<Record<string, Respond>> = {
  "an early end": closing((json) => sized(json).replace(json, cut(json))),
  "an early reset": resetting((json) => sized(json, cookie(20_000)).replace(json, cut(json))),
  "gzip that ends early": closing((json) =>
    sized(
      gzipSync(cut(json), { finishFlush: constants.Z_SYNC_FLUSH }).toString("latin1"),
      "content-encoding: gzip\r\n",
    ).replace(/content-length: /, "$&1"),
  ),
  "a malformed chunk": closing((json) => chunked(`${chunk(cut(json))}junk\r\n`)),
}

/** No sender reads it. */
export const OVERLONG: Respond = withHeaders(cookie(HEADER_BYTES_MAX))

export interface RotatingEndpoint {
  readonly url: string
  /** How often it has issued tokens. The newest are `at-N` and `rt-N`, and the first is `rt-0`. */
  issued: number
  /** How often it has got a refresh token that is not the newest. */
  reused: number
  /** The next response. Those after it are usual. */
  next: Respond
}

export async function rotatingEndpoint(): Promise<RotatingEndpoint> {
  const server = await rawServer((socket, request) => {
    const token = /refresh_token=([\w-]+)/.exec(request)?.[1]
    if (token !== undefined && token !== `rt-${endpoint.issued}`) {
      endpoint.reused += 1
      return void socket.end(sized('{"error":"invalid_grant"}', "", "HTTP/1.1 400 X\r\n"))
    }
    const { next } = endpoint
    const count = (endpoint.issued += 1)
    const tokens = { refresh_token: `rt-${count}`, access_token: `at-${count}` }
    endpoint.next = USUAL
    next(socket, JSON.stringify({ ...tokens, token_type: "Bearer", expires_in: 3_600 }), request)
  })
  onTestFinished(() => server.close())
  const endpoint: RotatingEndpoint = { url: server.url, issued: 0, reused: 0, next: USUAL }
  return endpoint
}

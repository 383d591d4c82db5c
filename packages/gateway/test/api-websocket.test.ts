// WebSockets that clients open through the gateway to the API behind it. Both ends are those of the
// package `ws`.

import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"

import { expect, onTestFinished, test } from "vitest"
import { WebSocket, WebSocketServer } from "ws"

import { useOldToken } from "../../../test/helpers/rejecting-endpoint.ts"
import { parseUpstream } from "../src/proxy.ts"
import { type Served, served } from "./gateways.ts"

interface Joined extends Served {
  readonly heard: readonly IncomingMessage[]
  open(path: string, protocols?: readonly string[]): WebSocket
}

/** An API that sends every message back. It rejects the tokens for which `refuses` returns true. */
async function echo(refuses: (token: string) => boolean = () => false): Promise<Joined> {
  const heard: IncomingMessage[] = []
  const api = createServer((_, response) => response.writeHead(418).end("no"))
  const sockets = new WebSocketServer({ noServer: true })
  api.on("upgrade", (request, socket, head) => {
    socket.on("error", () => {})
    heard.push(request)
    if (refuses(request.headers.authorization?.slice("Bearer ".length) ?? ""))
      return void socket.end("HTTP/1.1 401 Unauthorized\r\ncontent-length: 4\r\n\r\nold!")
    sockets.handleUpgrade(request, socket, head, (opened) =>
      opened.on("message", (data, isBinary) => opened.send(data, { binary: isBinary })),
    )
  })
  api.listen(0, "127.0.0.1")
  await once(api, "listening")
  onTestFinished(() => void api.close())
  const url = parseUpstream(`http://127.0.0.1:${(api.address() as AddressInfo).port}/base`)
  const one = await served({ upstream: { url, silenceMs: 10_000 } })
  const open = (path: string, protocols: readonly string[] = []): WebSocket => {
    const isBrowser = protocols.length > 0
    const headers = isBrowser ? {} : { authorization: `Bearer ${one.secret}` }
    const socket = new WebSocket(
      `${one.gateway.url.replace("http", "ws")}${path}`,
      [...protocols],
      {
        headers,
      },
    )
    onTestFinished(() => socket.on("error", () => {}).terminate())
    return socket
  }
  return { ...one, heard, open }
}

async function said(socket: WebSocket, text: string): Promise<string> {
  if (socket.readyState === WebSocket.CONNECTING) await once(socket, "open")
  socket.send(text)
  const [answer] = await once(socket, "message")
  return String(answer)
}

test("a WebSocket reaches the API with the token, until the login ends", async () => {
  const one = await echo()
  const { accessToken } = await one.session.getToken()
  const socket = one.open("/v1/responses?a=b")

  expect(await said(socket, "hello")).toBe("hello")
  expect(await said(socket, "x".repeat(300_000))).toHaveLength(300_000)
  expect(one.heard[0]).toMatchObject({
    url: "/base/v1/responses?a=b",
    headers: { authorization: `Bearer ${accessToken}` },
  })
  expect(JSON.stringify(one.heard[0]?.rawHeaders)).not.toContain(one.secret)

  await one.session.getToken({ mode: "force" })
  expect(await said(socket, "still")).toBe("still")
  const closed = once(socket, "close")
  await one.session.logout()
  await closed
})

test("a browser's WebSocket, whose secret is a protocol, gets a protocol that it offered", async () => {
  const one = await echo()
  const own = ["quorate.v1", `bearer.${one.secret}`]

  const plain = one.open("/upstream/v1/ws", own)
  expect(await said(plain, "a")).toBe("a")
  const chat = one.open("/chat", [...own, "chat"])
  expect(await said(chat, "b")).toBe("b")

  expect([plain.protocol, chat.protocol]).toEqual(["quorate.v1", "chat"])
  expect(one.heard.map(({ headers, url }) => [url, headers["sec-websocket-protocol"]])).toEqual([
    ["/base/v1/ws", undefined],
    ["/base/chat", "chat"],
  ])
})

test("a WebSocket is requested once more if the API rejects the token", async () => {
  let old = ""
  const one = await echo((token) => token === old)
  await useOldToken(one.as, one.session)
  old = (await one.session.getToken()).accessToken

  expect(await said(one.open("/x"), "hello")).toBe("hello")
  expect(one.heard).toHaveLength(2)
})

test("a client is told why the API opens no WebSocket", async () => {
  const one = await echo(() => true)

  const [, answer] = await once(one.open("/x"), "unexpected-response")

  expect((answer as IncomingMessage).statusCode).toBe(401)
})

test("the API's rejection of a WebSocket is passed on completely, but sets no cookie for a page", async () => {
  const api = createServer().on("upgrade", (_, socket) =>
    socket
      .on("error", () => {})
      .end(
        "HTTP/1.1 403 Forbidden\r\nset-cookie: a=b\r\ntransfer-encoding: chunked\r\n\r\n3\r\nno!\r\n0\r\n\r\n",
      ),
  )
  api.listen(0, "127.0.0.1")
  await once(api, "listening")
  onTestFinished(() => void api.close())
  const url = parseUpstream(`http://127.0.0.1:${(api.address() as AddressInfo).port}`)
  const origin = "https://app.example"
  const one = await served({ upstream: { url, silenceMs: 10_000 }, origins: [origin] })
  const headers = { authorization: `Bearer ${one.secret}`, origin }
  const socket = new WebSocket(`${one.gateway.url.replace("http", "ws")}/x`, { headers })
  onTestFinished(() => socket.on("error", () => {}).terminate())

  const [, answer] = (await once(socket, "unexpected-response")) as [unknown, IncomingMessage]

  expect(answer.statusCode).toBe(403)
  expect(await text(answer)).toBe("no!")
  expect(answer.headers).not.toHaveProperty("set-cookie")
})

// Messages that a server sends by itself, and how soon quorate asks a server again.

import type { IncomingMessage, ServerResponse } from "node:http"
import { setTimeout as pause } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { loginFolderFor } from "../src/login-folder.ts"
import { serve } from "../../adapters/test/api.ts"
import { bridgeClient, INITIALIZE, localUrl } from "./client.ts"
import { ownHome } from "./remote.ts"

const BEGUN = { jsonrpc: "2.0", method: "notifications/initialized" }

/**
 * A server with one session. Its `listen` answers the GET with which a client asks for the server's
 * own messages.
 */
function answering(listen: (response: ServerResponse) => void) {
  return async (
    request: IncomingMessage,
    response: ServerResponse,
    body: string,
  ): Promise<void> => {
    if (request.method === "GET") return listen(response)
    if (request.method !== "POST") return void response.writeHead(200).end()
    const { id, method } = JSON.parse(body)
    if (id === undefined) return void response.writeHead(202).end()
    const result = method === "initialize" ? { protocolVersion: "2025-11-25" } : {}
    response.writeHead(200, { "content-type": "application/json", "mcp-session-id": "one" })
    response.end(JSON.stringify({ jsonrpc: "2.0", id, result }))
  }
}

/**
 * A server that needs a moment for the stream of its own messages, and drops questions until then.
 */
async function hastyServer(): Promise<{ readonly url: string; readonly lost: { count: number } }> {
  let stream: ServerResponse | null = null
  const lost = { count: 0 }
  const listen = (response: ServerResponse): void => {
    setTimeout(() => {
      response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders()
      stream = response
    }, 100)
  }
  const answer = answering(listen)
  const url = await serve(async (request, response, body) => {
    if (body.includes("tools/call")) {
      if (stream === null) lost.count += 1
      stream?.write('data: {"jsonrpc":"2.0","id":"q","method":"sampling/createMessage"}\n\n')
    }
    await answer(request, response, body)
  })
  return { url, lost }
}

test("a client's program gets a question that the server asks at the first call", async () => {
  const { lost, url } = await hastyServer()
  const client = bridgeClient(url)

  await client.ask("initialize", INITIALIZE)
  client.send(BEGUN)
  await client.ask("tools/call", { name: "ask" })

  await vi.waitFor(() =>
    expect(client.received).toContainEqual(expect.objectContaining({ id: "q" })),
  )
  expect(lost.count).toBe(0)
})

test("a client that takes a URL gets a question that the server asks at the first call", async () => {
  const { lost, url } = await hastyServer()
  const local = await localUrl(url)
  const headers = { "mcp-session-id": "one" }
  const post = (message: object, own = {}): Promise<Response> =>
    fetch(local, { method: "POST", headers: own, body: JSON.stringify(message) })

  await post({ jsonrpc: "2.0", id: 1, method: "initialize", params: INITIALIZE })
  await post(BEGUN, headers)
  await post({ jsonrpc: "2.0", id: 2, method: "tools/call", params: { name: "ask" } }, headers)
  const stream = await fetch(local, { headers: { ...headers, accept: "text/event-stream" } })
  const first = await stream.body?.getReader().read()

  expect(new TextDecoder().decode(first?.value)).toContain("sampling/createMessage")
  expect(lost.count).toBe(0)
})

test.each([0, 99_999_999_999])(
  "a server that closes its stream with `retry: %i` is not asked again at once",
  async (retry) => {
    let asked = 0
    const listen = (response: ServerResponse): void => {
      asked += 1
      response.writeHead(200, { "content-type": "text/event-stream" }).end(`retry: ${retry}\n\n`)
    }
    const client = bridgeClient(await serve(answering(listen)))

    await client.ask("initialize", INITIALIZE)
    client.send(BEGUN)
    await client.ask("ping")
    await pause(300)

    expect(asked).toBe(1)
  },
)

test("if a server has only the old SSE transport, the error says so", async () => {
  const url = await serve((request, response) => {
    if (request.method !== "GET")
      return response.writeHead(404).end("<html>Cannot POST /sse</html>")
    response.writeHead(200, { "content-type": "text/event-stream" })
    return response.write("event: endpoint\ndata: /messages?sessionId=1\n\n")
  })

  const { error } = await bridgeClient(url).ask("initialize", INITIALIZE)

  expect(error?.message).toContain("has only the old SSE transport")
})

test("the first call fails within seconds while a proxy says that the server is away", async () => {
  ownHome()
  let isAway = false
  let refused = 0
  const answer = answering((response) => void response.writeHead(405).end())
  const url = await serve((request, response, body) => {
    if (!isAway) return answer(request, response, body)
    refused += 1
    return response.writeHead(502).end()
  })
  const folder = loginFolderFor({ url })
  const before = bridgeClient(url, undefined, { folder })
  await before.ask("initialize", INITIALIZE)
  await before.close()
  isAway = true

  const client = bridgeClient(url, undefined, { folder })
  expect(await client.ask("initialize", INITIALIZE)).toMatchObject({ result: {} })
  client.send(BEGUN)
  const { error } = await client.ask("tools/call", { name: "work" })

  expect(error?.message).toContain("502")
  // A request that is repeated for the whole time makes ten attempts, and only one may be.
  expect(refused).toBeLessThan(20)
})

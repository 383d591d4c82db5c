// Remote servers as users meet them: restarted, behind load balancers and proxies, not quite
// following the protocol, or not there at all.

import { createServer, type ServerResponse } from "node:http"
import { createServer as tlsServer } from "node:https"
import { type AddressInfo, connect, type Server } from "node:net"
import { getCACertificates, setDefaultCACertificates } from "node:tls"

import { expect, onTestFinished, test, vi } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { HttpClient } from "../src/http-client.ts"
import { BEHIND_PROXY, selfSigned } from "../../gateway/test/certificate.ts"
import { serve } from "../../adapters/test/api.ts"
import { bridgeClient, INITIALIZE, urlClient } from "./client.ts"

interface Rpc {
  readonly id?: number
  readonly method: string
}

const JSON_TYPE = { "content-type": "application/json" }

function answer(body: string, response: ServerResponse, headers: object = JSON_TYPE): void {
  if (body === "") return void response.writeHead(405).end()
  const { id, method } = JSON.parse(body) as Rpc
  if (id === undefined) return void response.writeHead(202).end()
  const result = method === "initialize" ? { protocolVersion: "2025-11-25" } : { method }
  response.writeHead(200, { ...headers, "mcp-session-id": "s" })
  response.end(JSON.stringify({ jsonrpc: "2.0", id, result }))
}

test.each([
  [404, "text/plain", "gone"],
  [410, "text/plain", ""],
  [400, "text/plain", "Invalid session ID"],
  [
    400,
    "application/json",
    '{"jsonrpc":"2.0","id":null,"error":{"code":-32000,"message":"Bad Request: No valid session ID provided"}}',
  ],
  [
    400,
    "application/json",
    '{"jsonrpc":"2.0","id":2,"error":{"code":-32000,"message":"Session not found"}}',
  ],
])(
  "a session starts again after the server has ended it with %i, as %s %j",
  async (status, type, text) => {
    let isKnown = true
    const methods: string[] = []
    const url = await serve((_, response, body) => {
      if (body === "") return response.writeHead(405).end()
      const rpc = JSON.parse(body) as Rpc
      methods.push(rpc.method)
      if (rpc.method === "initialize") isKnown = true
      if (isKnown) return answer(body, response)
      return response.writeHead(status, { "content-type": type }).end(text)
    })
    for (const client of [bridgeClient(url), await urlClient(url)]) {
      await client.ask("initialize", INITIALIZE)
      isKnown = false

      expect(await client.ask("tools/call")).toMatchObject({ result: { method: "tools/call" } })
      expect(methods.splice(0)).toEqual(["initialize", "tools/call", "initialize", "tools/call"])
    }
  },
)

test("a request that the server rejects with 400 doesn't end the session, and isn't sent again", async () => {
  const methods: string[] = []
  const url = await serve((_, response, body) => {
    if (body === "") return response.writeHead(405).end()
    const rpc = JSON.parse(body) as Rpc
    methods.push(rpc.method)
    if (rpc.method === "initialize") return answer(body, response)
    const error = { code: -32_602, message: "no such tool" }
    return response.writeHead(400, JSON_TYPE).end(JSON.stringify({ id: rpc.id, error }))
  })
  const client = bridgeClient(url)
  await client.ask("initialize", INITIALIZE)

  expect(await client.ask("tools/call")).toMatchObject({ error: { message: "no such tool" } })
  expect(methods).toEqual(["initialize", "tools/call"])
})

test.each([301, 302, 307, 308])(
  "a message follows the server's redirect with status %i to another path",
  async (status) => {
    const url = await serve((request, response, body) => {
      if (request.url === "/mcp/") return answer(body, response)
      return response.writeHead(status, { location: "/mcp/" }).end()
    })

    for (const client of [bridgeClient(`${url}mcp`), await urlClient(`${url}mcp`)])
      expect(await client.ask("ping")).toMatchObject({ result: {} })
  },
)

test("a redirect to another server is not followed", async () => {
  const asked: unknown[] = []
  const other = await serve((request, response) => {
    asked.push(request.url)
    response.end()
  })
  const url = await serve((_, response) => response.writeHead(302, { location: other }).end())

  const { error } = await bridgeClient(url).ask("ping")

  expect(error?.message).toMatch(/redirects to a web page at .* sign in/)
  expect(asked).toEqual([])
})

test("the cookies of a load balancer come back to it until they end", async () => {
  const seen: (string | undefined)[] = []
  const set = ["lb=a=1; Path=/; HttpOnly", "other=2; Max-Age=60"]
  const url = await serve((request, response, body) => {
    seen.push(request.headers.cookie)
    answer(body, response, { ...JSON_TYPE, "set-cookie": set.splice(0) })
  })
  const client = bridgeClient(url)

  await client.ask("ping")
  set.push("other=; Expires=Thu, 01 Jan 1970 00:00:00 GMT")
  await client.ask("ping")
  await client.ask("ping")

  expect(seen).toEqual([undefined, "lb=a=1; other=2", "lb=a=1"])

  const signal = AbortSignal.timeout(60_000)
  const without = new HttpClient(
    new URL(url),
    { token: async () => null, tokenAfterRefusal: async () => null },
    [],
    false,
  )
  const ping = { method: "POST", headers: [], body: '{"id":1,"method":"ping"}', signal } as const
  set.push("lb=a=1")
  for (let sent = 0; sent < 2; sent += 1) (await without.send(ping)).resume()
  without.close()
  expect(seen.slice(3)).toEqual([undefined, undefined])
})

test("a client's `initialize` waits for a server that is just starting", async () => {
  const statuses = [502, 503]
  const url = await serve((_, response, body) => {
    const status = statuses.shift()
    if (status === undefined) return answer(body, response)
    return response.writeHead(status, { "content-type": "text/html" }).end("<html>Bad Gateway")
  })

  expect(await bridgeClient(url).ask("initialize", INITIALIZE)).toMatchObject({ result: {} })
})

test("a client's first call waits for a server that does not listen yet", async () => {
  const port = await freePort()
  const asked = bridgeClient(`http://127.0.0.1:${port}`).ask("tools/call")
  const server = createServer((request, response) => {
    request.setEncoding("utf8").once("data", (body) => answer(body, response))
  })
  onTestFinished(() => void server.close())
  await new Promise((resolve) => setTimeout(resolve, 100))
  await listening(server, port)

  expect(await asked).toMatchObject({ result: { method: "tools/call" } })
})

test.each([
  ["JSON", (text: string) => text],
  ["events", (text: string) => `event: message\ndata: ${text}\n\n`],
])("a response of %s without a content type is understood", async (_, form) => {
  const url = await serve((_request, response, body) => {
    response.end(form(JSON.stringify({ jsonrpc: "2.0", id: JSON.parse(body).id, result: {} })))
  })

  expect(await bridgeClient(url).ask("ping")).toMatchObject({ result: {} })
})

test.each([200, 403, 404])(
  "if a web page answers with status %i instead of the server, the error says so",
  async (status) => {
    const page = "<!DOCTYPE html><title>Welcome</title>"
    const url = await serve((_, response) =>
      response.writeHead(status, { "content-type": "text/html" }).end(page),
    )

    const { error } = await bridgeClient(url).ask("initialize", INITIALIZE)

    expect(error?.message).toMatch(/^the response is a web page/)
  },
)

test("a remote server is reached through the company's proxy, and a local one without it", async () => {
  const identity = selfSigned()
  const trusted = getCACertificates("default")
  setDefaultCACertificates([...trusted, identity.cert])
  const server = tlsServer(identity, (request, response) => {
    request.setEncoding("utf8").once("data", (body) => answer(body, response))
  })
  const port = await listening(server)
  const asked: (string | undefined)[] = []
  const proxy = createServer().on("connect", ({ url }, socket) => {
    asked.push(url)
    const way = connect(port, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"))
    way.pipe(socket).pipe(way)
    for (const end of [way, socket]) end.on("error", () => {})
  })
  vi.stubEnv("https_proxy", `http://127.0.0.1:${await listening(proxy)}`)
  vi.stubEnv("no_proxy", "other.example")
  vi.stubEnv("NODE_USE_ENV_PROXY", "1")
  onTestFinished(() => {
    setDefaultCACertificates(trusted)
    for (const one of [server, proxy]) one.closeAllConnections()
    for (const one of [server, proxy]) one.close()
  })

  const remote = `https://${BEHIND_PROXY}:${port}`
  const own = `https://127.0.0.1:${port}`
  for (const url of [remote, own]) {
    for (const client of [bridgeClient(url), await urlClient(url)])
      expect(await client.ask("ping")).toMatchObject({ result: {} })
  }

  expect(asked).toEqual([`${BEHIND_PROXY}:${port}`, `${BEHIND_PROXY}:${port}`])
})

async function listening(server: Server, port = 0): Promise<number> {
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve))
  return (server.address() as AddressInfo).port
}

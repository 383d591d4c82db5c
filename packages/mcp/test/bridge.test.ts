import { randomUUID } from "node:crypto"
import type { IncomingMessage, ServerResponse } from "node:http"

import { Client } from "@modelcontextprotocol/sdk/client/index.js"
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js"
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js"
import { StreamableHTTPServerTransport } from "@modelcontextprotocol/sdk/server/streamableHttp.js"
import type { Transport } from "@modelcontextprotocol/sdk/shared/transport.js"
import { ToolListChangedNotificationSchema } from "@modelcontextprotocol/sdk/types.js"
import { expect, onTestFinished, test, vi } from "vitest"

import type { TokenSource } from "../src/http-client.ts"
import { serve } from "../../adapters/test/api.ts"
import { bridgeClient, INITIALIZE, localUrl, token } from "./client.ts"

interface RealServer {
  readonly url: string
  /** Forgets all sessions, like a server that was restarted. */
  forget(): void
  readonly sessions: ReadonlyMap<string, McpServer>
  /** How often the tool ran. */
  readonly calls: { count: number }
}

/** A server of the official SDK, with sessions and one tool. */
async function realServer(enableJsonResponse: boolean): Promise<RealServer> {
  const transports = new Map<string, StreamableHTTPServerTransport>()
  const sessions = new Map<string, McpServer>()
  const calls = { count: 0 }
  const begin = async (): Promise<StreamableHTTPServerTransport> => {
    const server = new McpServer({ name: "remote", version: "1" })
    server.registerTool("greet", { description: "greets" }, () => {
      calls.count += 1
      return { content: [{ type: "text", text: `hello ${calls.count}` }] }
    })
    const transport = new StreamableHTTPServerTransport({
      enableJsonResponse,
      sessionIdGenerator: randomUUID,
      onsessioninitialized: (id) => {
        transports.set(id, transport)
        sessions.set(id, server)
      },
      onsessionclosed: (id) => void sessions.delete(id),
    })
    await server.connect(transport)
    return transport
  }
  const url = await serve(async (request, response, body) => {
    const id = request.headers["mcp-session-id"]
    const known = id === undefined ? await begin() : transports.get(String(id))
    if (known === undefined) return void response.writeHead(404).end()
    await known.handleRequest(request, response, body === "" ? undefined : JSON.parse(body))
  })
  return {
    url,
    sessions,
    calls,
    forget() {
      transports.clear()
      sessions.clear()
    },
  }
}

test.each([
  ["JSON", true],
  ["events", false],
])("the bridge passes on what a server answers as %s, and ends the session", async (_, json) => {
  const server = await realServer(json)
  const client = bridgeClient(server.url)

  const { result } = await client.ask("initialize", INITIALIZE)
  client.send({ jsonrpc: "2.0", method: "notifications/initialized" })
  const answers = await Promise.all([
    client.ask("tools/list"),
    client.ask("tools/call", { name: "greet" }),
  ])

  expect(result).toMatchObject({ serverInfo: { name: "remote" } })
  expect(answers).toMatchObject([
    { result: { tools: [{ name: "greet" }] } },
    { result: { content: [{ text: "hello 1" }] } },
  ])
  expect(server.sessions.size).toBe(1)
  await client.close()
  expect(server.sessions.size).toBe(0)
})

test("a message that a server sends by itself reaches the client", async () => {
  const server = await realServer(false)
  const client = bridgeClient(server.url)
  await client.ask("initialize", INITIALIZE)
  client.send({ jsonrpc: "2.0", method: "notifications/initialized" })
  await client.ask("tools/list")

  await vi.waitFor(() => {
    for (const one of server.sessions.values()) one.sendToolListChanged()
    expect(client.received.map(({ method }) => method)).toContain(
      "notifications/tools/list_changed",
    )
  })
})

test("after the server forgot its sessions the next call works, and runs once", async () => {
  const server = await realServer(true)
  const client = bridgeClient(server.url)
  await client.ask("initialize", INITIALIZE)
  client.send({ jsonrpc: "2.0", method: "notifications/initialized" })
  await client.ask("tools/list")

  server.forget()
  const answers = await Promise.all([
    client.ask("tools/call", { name: "greet" }),
    client.ask("tools/call", { name: "greet" }),
  ])

  expect(answers.map(({ error }) => error)).toEqual([undefined, undefined])
  expect([server.calls.count, server.sessions.size]).toEqual([2, 1])
  expect(client.received.filter(({ id }) => id === 1)).toHaveLength(1)
})

test("a client that takes a URL gets a server's own messages, and none from a session that was lost", async () => {
  const server = await realServer(false)
  const client = new Client({ name: "test", version: "1" })
  onTestFinished(() => client.close())
  const changed = vi.fn<() => void>()
  client.setNotificationHandler(ToolListChangedNotificationSchema, changed)
  const transport = new StreamableHTTPClientTransport(new URL(await localUrl(server.url)))
  await client.connect(transport as Transport)

  await vi.waitFor(() => {
    for (const one of server.sessions.values()) one.sendToolListChanged()
    expect(changed).toHaveBeenCalled()
  })
  server.forget()
  const answers = await Promise.all([1, 2].map(() => client.callTool({ name: "greet" })))

  expect(answers.map(({ isError }) => isError)).toEqual([undefined, undefined])
  expect([server.calls.count, server.sessions.size]).toEqual([2, 1])
  await transport.terminateSession()
  expect(server.sessions.size).toBe(0)
})

test("a hidden tool is neither listed nor called", async () => {
  const server = await realServer(true)
  const client = bridgeClient(server.url, undefined, { isIgnored: (tool) => tool === "greet" })
  await client.ask("initialize", INITIALIZE)

  expect(await client.ask("tools/list")).toMatchObject({ result: { tools: [] } })
  const { error } = await client.ask("tools/call", { name: "greet" })
  expect(error?.message).toContain("hidden")
  expect(server.calls.count).toBe(0)
})

/** Records what the server gets, and lets the test answer each message. */
type Params = Readonly<Record<string, unknown>>

async function mockServer(
  answer: (
    message: { readonly id?: number; readonly method: string; readonly params?: Params },
    response: ServerResponse,
    request: IncomingMessage,
  ) => void,
): Promise<string> {
  return serve((request, response, body) => {
    const message = body === "" ? { method: request.method ?? "" } : JSON.parse(body)
    answer(message, response, request)
  })
}

const JSON_TYPE = { "content-type": "application/json" }
const EVENTS_TYPE = { "content-type": "text/event-stream" }

function result(id: number | undefined, value: object = {}): string {
  return JSON.stringify({ jsonrpc: "2.0", id, result: value })
}

test("a request that is rejected with 401 is sent once more, with the next token", async () => {
  const seen: (string | undefined)[] = []
  const url = await mockServer(({ id }, response, { headers }) => {
    seen.push(headers.authorization)
    if (headers.authorization !== "Bearer second") return response.writeHead(401).end()
    return response.writeHead(200, JSON_TYPE).end(result(id))
  })
  const access: TokenSource = {
    token: async () => token("first"),
    tokenAfterRefusal: async (refused) =>
      refused?.accessToken === "first" ? token("second") : null,
  }

  expect(await bridgeClient(url, access).ask("tools/call")).toMatchObject({ result: {} })
  expect(seen).toEqual(["Bearer first", "Bearer second"])
})

test.for([
  ["adopted", ["t1", "t2", "t2", "t3", "t3"]],
  ["refresh", ["t1", "t2", "t2"]],
] as const)(
  "if every token is rejected, and each is %s, the server gets %j",
  { tags: "long" },
  async ([source, sent]) => {
    const seen: (string | undefined)[] = []
    const url = await mockServer((_, response, { headers }) => {
      seen.push(headers.authorization?.replace("Bearer ", ""))
      return response.writeHead(401).end()
    })
    let generation = 1
    const access: TokenSource = {
      token: async () => ({ ...token(`t${generation}`), source }),
      tokenAfterRefusal: async () => ({ ...token(`t${++generation}`), source }),
    }

    expect(await bridgeClient(url, access).ask("tools/call")).toHaveProperty("error")
    expect(seen).toEqual(sent)
  },
)

test("a call whose connection breaks is not sent again, and its client is told", async () => {
  const calls: string[] = []
  const url = await mockServer(({ method }, response) => {
    calls.push(method)
    response.writeHead(200, EVENTS_TYPE).write(": working\n\n")
    setImmediate(() => response.destroy())
  })

  const { error } = await bridgeClient(url).ask("tools/call", { name: "pay" })

  expect(error?.message).toMatch(/was lost before .* it may have processed the request/)
  expect(calls).toEqual(["tools/call"])
})

test.each([
  ["can't be resumed", ""],
  ["the server has forgotten", "id: 1\nretry: 1\ndata: \n\n"],
])("a client that takes a URL gets an error for a call whose stream %s", async (_, event) => {
  const url = await mockServer(({ id, method, params }, response) => {
    const session = { "mcp-session-id": "s" }
    if (method === "GET") return response.writeHead(404).end()
    if (method !== "initialize" && method !== "tools/call") return response.writeHead(202).end()
    response.writeHead(200, { ...EVENTS_TYPE, ...session })
    const about = { ...params, capabilities: {}, serverInfo: { name: "remote", version: "1" } }
    return response.end(method === "initialize" ? `data: ${result(id, about)}\n\n` : event)
  })
  const client = new Client({ name: "test", version: "1" })
  onTestFinished(() => client.close())
  await client.connect(new StreamableHTTPClientTransport(new URL(await localUrl(url))) as Transport)

  await expect(client.callTool({ name: "pay" })).rejects.toThrow(
    "it may have processed the request",
  )
})

test("a stream with event IDs is resumed where it broke", async () => {
  const seen: unknown[] = []
  const url = await mockServer(({ id, method }, response, { headers }) => {
    seen.push([method, headers["last-event-id"]])
    response.writeHead(200, EVENTS_TYPE)
    if (method === "GET") return response.end(`id: 2\ndata: ${result(1, { done: true })}\n\n`)
    response.write(`retry: 1\nid: 1\ndata: ${JSON.stringify({ method: "progress", id })}\n\n`)
    return setImmediate(() => response.destroy())
  })

  expect(await bridgeClient(url).ask("tools/call")).toMatchObject({ result: { done: true } })
  expect(seen).toEqual([
    ["tools/call", undefined],
    ["GET", "1"],
  ])
})

test("a client that names its protocol version gets the headers of 2026-07-28", async () => {
  const schema = {
    type: "object",
    properties: {
      region: { type: "string", "x-mcp-header": "Region" },
      where: {
        type: "object",
        properties: { deep: { type: "integer", "x-mcp-header": "Deep" } },
      },
    },
  }
  const seen: IncomingMessage["headers"][] = []
  const url = await mockServer(({ id, method }, response, { headers }) => {
    seen.push(headers)
    const tools = method === "tools/list" ? [{ name: "größe", inputSchema: schema }] : []
    response.writeHead(200, JSON_TYPE).end(result(id, { tools }))
  })
  const client = bridgeClient(url)
  const _meta = { "io.modelcontextprotocol/protocolVersion": "2026-07-28" }

  await client.ask("tools/list", { _meta })
  const given = { region: " eu ", where: { deep: 42 } }
  await client.ask("tools/call", { _meta, name: "größe", arguments: given })

  expect(seen[1]).toMatchObject({
    "mcp-protocol-version": "2026-07-28",
    "mcp-method": "tools/call",
    "mcp-name": "=?base64?Z3LDtsOfZQ==?=",
    "mcp-param-region": "=?base64?IGV1IA==?=",
    "mcp-param-deep": "42",
  })
})

test("a response that is too large for a client's library becomes an error that says so", async () => {
  const url = await mockServer(({ id, method }, response) => {
    const text = "é".repeat(method === "small" ? 5_000_000 : 5_300_000)
    response.writeHead(200, JSON_TYPE).end(result(id, { text }))
  })
  const client = bridgeClient(url)

  expect((await client.ask("small")).result).toHaveProperty("text")
  expect((await client.ask("large")).error?.message).toMatch(/11 MB.*connected by URL/)
})

test("a cancelled request of 2026-07-28 closes its connection", async () => {
  const steps: string[] = []
  const url = await mockServer((_message, response) => {
    response.once("close", () => steps.push("closed"))
    steps.push("taken")
  })
  const client = bridgeClient(url)
  const _meta = { "io.modelcontextprotocol/protocolVersion": "2026-07-28" }

  void client.ask("tools/call", { _meta, name: "slow" })
  await vi.waitFor(() => expect(steps).toEqual(["taken"]))
  const params = { requestId: 1 }
  client.send({ jsonrpc: "2.0", method: "notifications/cancelled", params })

  await vi.waitFor(() => expect(steps).toEqual(["taken", "closed"]))
  expect(client.received).toEqual([])
})

test.each([
  ["no JSON at all", "hello", -32_700],
  ["half a message", '{"jsonrpc":', -32_700],
])("a line with %s gets an error, and the next one works", async (_, line, code) => {
  const url = await mockServer(({ id }, response) =>
    response.writeHead(200, JSON_TYPE).end(result(id)),
  )
  const client = bridgeClient(url)
  client.send(line)

  expect(await client.ask("ping")).toMatchObject({ result: {} })
  expect(client.received[0]).toMatchObject({ id: null, error: { code } })
})

test("a client gets the server's own reason for rejecting a request, without line ends", async () => {
  const url = await mockServer((_message, response) =>
    response.writeHead(403, { "content-type": "text/plain" }).end("not\nfor you"),
  )

  const { error } = await bridgeClient(url).ask("tools/list")

  expect(error?.message).toBe("the MCP server rejected the request (HTTP 403): not for you")
})

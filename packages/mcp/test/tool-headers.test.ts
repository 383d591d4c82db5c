// @module-tag smoke

import type { IncomingMessage } from "node:http"

import { expect, test } from "vitest"

import { hasInvalidHeaders } from "../src/request-headers.ts"
import { serve } from "../../adapters/test/api.ts"
import { bridgeClient } from "./client.ts"

const _meta = { "io.modelcontextprotocol/protocolVersion": "2026-07-28" }
const text = (header: unknown, type: unknown = "string"): object => ({
  type,
  "x-mcp-header": header,
})
const withProperties = (properties: object): object => ({ type: "object", properties })

test.each([
  [
    "is on a string, an integer and a boolean",
    false,
    { a: text("A"), b: text("B", "boolean"), c: text("C", "integer") },
  ],
  ["is in an object's property", false, { a: withProperties({ b: text("B") }) }],
  ["is only the name of a property", false, { "x-mcp-header": { type: "string" } }],
  ["is in a default value", false, { a: { type: "object", default: { "x-mcp-header": "" } } }],
  ["is empty", true, { a: text("") }],
  ["has a space", true, { a: text("My Region") }],
  ["is no text", true, { a: text(7) }],
  ["is on an object", true, { a: text("A", "object") }],
  ["is on a property without a type", true, { a: { "x-mcp-header": "A" } }],
  ["is there twice, in other letters", true, { a: text("Region"), b: text("REGION") }],
  ["is in the items of a list", true, { a: { type: "array", items: text("A") } }],
  ["is in one of several schemas", true, { a: { oneOf: [text("A")] } }],
])("a tool whose `x-mcp-header` %s counts as invalid: %s", (_, isInvalid, properties) => {
  expect(hasInvalidHeaders({ name: "x", inputSchema: withProperties(properties) })).toBe(isInvalid)
})

test("a client of 2026-07-28 gets no tool with invalid headers", async () => {
  const tools = [
    { name: "good", inputSchema: withProperties({ a: text("A") }) },
    { name: "bad", inputSchema: withProperties({ a: text("") }) },
  ]
  const url = await serve((_, response, body) => {
    const { id } = JSON.parse(body)
    response.end(JSON.stringify({ jsonrpc: "2.0", id, result: { tools } }))
  })
  const client = bridgeClient(url)

  const { result } = await client.ask("tools/list", { _meta })

  expect(result).toEqual({ tools: [tools[0]] })
})

test("a call that lacks a header is repeated once the tool's description is known", async () => {
  const seen: (readonly [unknown, IncomingMessage["headers"]])[] = []
  const url = await serve(({ headers }, response, body) => {
    const { id, method, params } = JSON.parse(body)
    seen.push([method, headers])
    const say = (status: number, said: object): void =>
      void response.writeHead(status).end(JSON.stringify({ jsonrpc: "2.0", id, ...said }))
    if (method === "tools/call" && headers["mcp-param-region"] !== "eu") {
      return say(400, { error: { code: -32_020, message: "HeaderMismatch" } })
    }
    if (method === "tools/call") return say(200, { result: { content: [] } })
    // The tool is on the second page.
    const tool = { name: "work", inputSchema: withProperties({ region: text("Region") }) }
    const isSecond = params.cursor === "2"
    return say(200, { result: isSecond ? { tools: [tool] } : { tools: [], nextCursor: "2" } })
  })
  const client = bridgeClient(url)

  const call = { _meta, name: "work", arguments: { region: "eu" } }
  const answer = await client.ask("tools/call", call)

  expect(answer).toMatchObject({ result: { content: [] } })
  const methods = ["tools/call", "tools/list", "tools/list", "tools/call"]
  expect(seen.map(([method]) => method)).toEqual(methods)
  expect(client.received).toHaveLength(1)
})

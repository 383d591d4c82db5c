// Users need a minute to log in, but clients don't wait that long.

import { beforeEach, expect, test, vi } from "vitest"

import type { TokenSource } from "../src/http-client.ts"
import { loginFolderFor } from "../src/login-folder.ts"
import { serve } from "../../adapters/test/api.ts"
import { bridgeClient, INITIALIZE, token } from "./client.ts"
import { ownHome } from "./remote.ts"

beforeEach(ownHome)

/** A user who logs in when the test calls `finish`. */
function login(): { readonly access: TokenSource; readonly finish: () => void } {
  let finish = (): void => {}
  const done = new Promise<void>((resolve) => (finish = resolve))
  return {
    finish: () => finish(),
    access: { token: async () => (await done, token("at")), tokenAfterRefusal: async () => null },
  }
}

test("a client of a known server gets answers before the user has logged in, and its calls go through after the login", async () => {
  let tools = ["old"]
  const methods: string[] = []
  const url = await serve((_, response, body) => {
    if (body === "") return response.writeHead(405).end()
    const { id, method } = JSON.parse(body)
    methods.push(method)
    if (id === undefined) return response.writeHead(202).end()
    const lists = { tools: tools.map((name) => ({ name })) }
    const result = method === "initialize" ? { protocolVersion: "2025-11-25" } : lists
    return response.end(JSON.stringify({ jsonrpc: "2.0", id, result }))
  })
  const options = { folder: loginFolderFor({ url }) }
  const begin = { jsonrpc: "2.0", method: "notifications/initialized" }
  const first = bridgeClient(url, undefined, options)
  await first.ask("initialize", INITIALIZE)
  await first.ask("tools/list")
  await first.close()
  tools = ["new"]
  methods.length = 0

  const { access, finish } = login()
  const client = bridgeClient(url, access, options)
  expect(await client.ask("initialize", INITIALIZE)).toMatchObject({ result: {} })
  client.send(begin)
  expect(await client.ask("tools/list")).toMatchObject({ result: { tools: [{ name: "old" }] } })
  const call = client.ask("tools/call")
  expect(methods).toEqual([])
  finish()

  expect(await call).toMatchObject({ result: {} })
  expect(methods.slice(0, 2)).toEqual(["initialize", "notifications/initialized"])
  await vi.waitFor(() =>
    expect(client.received.map(({ method }) => method)).toContain(
      "notifications/tools/list_changed",
    ),
  )
  expect(client.received.filter(({ id }) => id === 1)).toHaveLength(1)
})

test("a client of a known server needs no restart after a login that failed", async () => {
  const url = await serve((_, response, body) => {
    if (body === "") return response.writeHead(405).end()
    const { id } = JSON.parse(body)
    return response.end(JSON.stringify({ jsonrpc: "2.0", id, result: { protocolVersion: "1" } }))
  })
  const options = { folder: loginFolderFor({ url }) }
  await bridgeClient(url, undefined, options).ask("initialize", INITIALIZE)
  let isLoggedIn = false
  const access: TokenSource = {
    tokenAfterRefusal: async () => null,
    token: async () => {
      if (isLoggedIn) return token("at")
      throw new Error("declined")
    },
  }

  const client = bridgeClient(url, access, options)
  expect(await client.ask("initialize", INITIALIZE)).toMatchObject({ result: {} })
  expect(await client.ask("tools/call")).toMatchObject({ error: {} })
  isLoggedIn = true
  expect(await client.ask("tools/call")).toMatchObject({ result: {} })
})

test("a call that its client cancelled during a login is never sent", async () => {
  const methods: string[] = []
  const url = await serve((_, response, body) => {
    if (body === "") return response.writeHead(405).end()
    const { id, method } = JSON.parse(body)
    methods.push(method)
    return response.end(JSON.stringify({ jsonrpc: "2.0", id, result: {} }))
  })
  const { access, finish } = login()
  const client = bridgeClient(url, access)
  void client.ask("tools/call")
  client.send({ method: "notifications/cancelled", params: { requestId: 1 } })
  const next = client.ask("ping")
  finish()

  await next
  expect(methods).not.toContain("tools/call")
})

import { beforeEach, expect, onTestFinished, test } from "vitest"

import { DEFAULT_CLIENT, readOrCreateClientSecret } from "../../gateway/src/clients.ts"
import { serveMcpServers } from "../../gateway/src/mcp-servers.ts"
import { HttpBridge } from "../src/http-bridge.ts"
import { HttpClient } from "../src/http-client.ts"
import { loginFolderFor } from "../src/login-folder.ts"
import { directory } from "../../../test/session/profiles.ts"
import { INITIALIZE } from "./client.ts"
import { ownHome, person, remoteServer, sharedLogin } from "./remote.ts"

beforeEach(ownHome)

test("one local address serves several remote MCP servers by name, but only to clients with the secret", async () => {
  const remote = await remoteServer()
  const options = { url: remote.url, key: "file" } as const
  const folder = loginFolderFor(options)
  const login = sharedLogin(folder, person(folder, options))
  const http = new HttpClient(new URL(remote.url), login, [])
  const clients = directory()
  const secret = readOrCreateClientSecret(clients, DEFAULT_CLIENT)
  const served = await serveMcpServers({
    clients,
    place: { type: "tcp", host: "127.0.0.1", port: 0 },
    remote: (name) => (name === "example" ? new HttpBridge(http) : null),
  })
  onTestFinished(() => served.close())
  const ask = (path: string, own: Record<string, string> = {}): Promise<Response> =>
    fetch(`${served.url}${path}`, {
      method: "POST",
      headers: { authorization: `Bearer ${secret}`, ...own },
      body: JSON.stringify({ jsonrpc: "2.0", id: 1, method: "initialize", params: INITIALIZE }),
    })

  expect((await ask("/example", { authorization: "" })).status).toBe(401)
  expect((await ask("/other")).status).toBe(404)
  expect((await ask("/.well-known/oauth-protected-resource")).status).toBe(404)
  const first = await ask("/example")
  expect(await first.json()).toMatchObject({ id: 1, result: { serverInfo: { name: "remote" } } })

  remote.refuse(
    (await login.token({ method: "POST", signal: AbortSignal.timeout(60_000) }))?.accessToken ?? "",
  )
  expect((await ask("/example")).status).toBe(200)
  remote.refusesAll = true
  expect((await ask("/example")).headers.get("www-authenticate")).toBe(null)
})

// Which secret may use which account, on each path.

import { createServer, type IncomingMessage, request } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test } from "vitest"

import { deriveReadOnlyKey, readOrCreateClientSecret } from "../src/clients.ts"
import { KeyedClients, keyedSecret } from "../src/keyed-clients.ts"
import { serveMcpServers } from "../src/mcp-servers.ts"
import type { Session } from "../../../src/index.ts"
import { HttpBridge } from "../../mcp/src/http-bridge.ts"
import { HttpClient } from "../../mcp/src/http-client.ts"
import { directory, loggedIn, server } from "../../../test/session/profiles.ts"
import { gatewayOf, inFrontOf } from "./gateways.ts"

const KEY = new Uint8Array(32).fill(1)
const LOOPBACK = { type: "tcp", host: "127.0.0.1", port: 0 } as const

const BODIES: Readonly<Record<string, string>> = {
  "POST /notes": '{"id":1,"method":"ping"}',
  "POST /v1/proof": '{"url":"https://api.example/"}',
  // This token is older than the current one, so nothing is refreshed.
  "POST /v1/refresh": '{"epoch":0,"generation":0}',
}

/** The expected status of each response, or the account whose token the response or the API got. */
type Row = readonly [path: string, ...answers: readonly (number | string)[]]

/** An API that answers with the `Authorization` header that it received. */
async function api(heard: (asked: IncomingMessage) => unknown = () => {}): Promise<URL> {
  const echo = createServer((asked, answer) => {
    heard(asked)
    answer.end(asked.headers.authorization)
  })
  await new Promise<void>((resolve) => void echo.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => (echo.closeAllConnections(), void echo.close()))
  return new URL(`http://127.0.0.1:${(echo.address() as AddressInfo).port}`)
}

/** Returns the result of `METHOD /path`, or of a WebSocket (`WS /path`), with this secret. */
async function ask(
  url: string,
  line: string,
  secret: string | null,
  tokens: Readonly<Record<string, string>>,
): Promise<number | string> {
  const [method = "", path = ""] = line.split(" ")
  const socket = { connection: "Upgrade", upgrade: "websocket", "sec-websocket-version": "13" }
  const headers = {
    ...(secret !== null && { authorization: `Bearer ${secret}` }),
    ...(method === "WS" && { ...socket, "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==" }),
  }
  return new Promise((resolve, reject) => {
    const sent = request(`${url}${path}`, { method: method === "WS" ? "GET" : method, headers })
    sent.on("response", (answer) => {
      let text = ""
      const end = (): void => {
        const account = Object.keys(tokens).find((name) => text.includes(tokens[name] ?? " "))
        resolve(account ?? answer.statusCode ?? 0)
        sent.destroy()
      }
      answer.setEncoding("utf8").on("end", end)
      answer.on("data", (more: string) => {
        text += more
        if (path.endsWith("/events") && text.includes("event: token")) end()
      })
    })
    sent.on("upgrade", (_, connection, head) => {
      let text = head.toString("latin1")
      const look = (): void => {
        const account = Object.keys(tokens).find((name) => text.includes(tokens[name] ?? " "))
        if (account === undefined) return
        resolve(account)
        connection.destroy()
      }
      connection.on("data", (more: Buffer) => ((text += more.toString("latin1")), look()))
      look()
    })
    sent.on("error", reject)
    sent.end(BODIES[line.split("?")[0] ?? ""])
  })
}

async function answers(
  url: string,
  rows: readonly Row[],
  secrets: readonly (string | null)[],
  tokens: Readonly<Record<string, string>>,
): Promise<readonly Row[]> {
  const asked = rows.map(async ([line]): Promise<Row> => {
    const each = secrets.map((secret) => ask(url, line, secret, tokens))
    return [line, ...(await Promise.all(each))]
  })
  return Promise.all(asked)
}

test("on each path, a fleet's gateway gives each kind of secret only what it allows", async () => {
  const as = await server()
  const sessions: Record<string, Session> = {}
  const tokens: Record<string, string> = {}
  for (const name of ["own", "acme", "other"]) {
    const { session } = await loggedIn(as)
    sessions[name] = session
    tokens[name] = (await session.getToken()).accessToken
  }
  const { own } = sessions as { readonly own: Session }
  const opened: string[] = []
  const open = (name: string): Promise<Session> => {
    opened.push(name)
    return Promise.resolve(sessions[name] as Session)
  }
  const gateway = await gatewayOf(own, {
    clients: new KeyedClients([KEY]),
    accounts: { own: "own", open },
    upstream: { url: await api(), silenceMs: 10_000 },
  })
  const secrets = [
    keyedSecret([KEY], "whole", null),
    keyedSecret([KEY], "one", ["acme"]),
    keyedSecret([KEY], "looks", [], "look"),
    null,
  ]
  // The columns: the full secret, the secret for the account `acme`, the secret that may only read
  // the status, and no secret.
  const rows: readonly Row[] = [
    ["GET /v1/token", "own", 403, 401, 401],
    ["POST /v1/refresh", "own", 403, 401, 401],
    ["POST /v1/proof", "own", 403, 401, 401],
    ["GET /v1/events", "own", 403, 401, 401],
    ["WS /v1/ws", "own", 403, 401, 401],
    ["GET /v1/status", 200, 403, 200, 401],
    ["GET /metrics", 200, 403, 200, 401],
    ["GET /v1/openapi.json", 200, 200, 401, 401],
    ["GET /v1/accounts/own/token", "own", 403, 401, 401],
    ["GET /v1/accounts/own/status", 200, 403, 200, 401],
    ["GET /v1/accounts/acme/token", "acme", "acme", 401, 401],
    ["GET /v1/accounts/%61cme/token", "acme", "acme", 401, 401],
    ["GET /v1/accounts/acme/events", "acme", "acme", 401, 401],
    ["GET /v1/accounts/acme/status", 200, 200, 401, 401],
    ["GET /v1/accounts/other/token", "other", 403, 401, 401],
    ["GET /v1/accounts/other/status", 200, 403, 401, 401],
    // These requests go to the API, with the token of the gateway's own account.
    ["POST /notes", "own", 403, 401, 401],
    ["POST /metrics", "own", 403, 401, 401],
    ["GET /upstream/v1/status", "own", 403, 401, 401],
    ["GET /v1/accounts/acme/notes", "own", 403, 401, 401],
    ["POST /v1/accounts/acme/token", "own", 403, 401, 401],
    ["POST /dashboard/enter", 200, 401, 200, 401],
    ["POST /dashboard/do", 401, 401, 401, 401],
    ["GET /dashboard/", 200, 200, 200, 200],
    ["GET /healthz", 200, 200, 200, 200],
    ["GET /readyz", 200, 200, 200, 200],
    ["OPTIONS /v1/token", 204, 204, 204, 204],
  ]

  expect(await answers(gateway.url, rows, secrets, tokens)).toEqual(rows)
  // The gateway always has its own account open.
  expect(new Set(opened)).toEqual(new Set(["acme", "other"]))
})

test("a profile's gateway only accepts actions with the owner's key, and that key allows nothing else", async () => {
  const { session } = await loggedIn(await server())
  const { clients, gateway, secret } = await inFrontOf(session)
  const enter = { method: "POST", headers: { authorization: `Bearer ${secret}` } }
  const entered = await fetch(`${gateway.url}/dashboard/enter`, enter)
  const { key } = (await entered.json()) as { readonly key: string }
  const editor = readOrCreateClientSecret(clients, "editor")
  const tokens = { own: (await session.getToken()).accessToken }
  await expect
    .poll(() => ask(gateway.url, "GET /v1/status", editor, tokens), { interval: 50 })
    .toBe(200)
  // The columns: the owner's secret, another client's secret, the secret that may only read the
  // status, and the owner's key.
  const secrets = [secret, editor, deriveReadOnlyKey(secret), key]
  const rows: readonly Row[] = [
    ["GET /v1/token", "own", "own", 401, 401],
    ["WS /v1/ws", "own", "own", 401, 401],
    ["GET /v1/status", 200, 200, 200, 401],
    ["GET /notes", 404, 404, 401, 401],
    ["POST /dashboard/enter", 200, 200, 200, 401],
    // The owner is allowed to do this, but the request doesn't say what to do.
    ["POST /dashboard/do", 401, 401, 401, 500],
  ]

  expect(await answers(gateway.url, rows, secrets, tokens)).toEqual(rows)
})

function remoteAt(url: URL, session: Session): HttpBridge {
  const access = { token: () => session.getToken(), tokenAfterRefusal: async () => null }
  return new HttpBridge(new HttpClient(url, access, []))
}

test("requests to a remote MCP server keep the query of its URL, and no client can change it", async () => {
  const { session } = await loggedIn(await server())
  const clients = directory()
  const asked: (string | undefined)[] = []
  const url = await api((request) => asked.push(request.url))
  url.pathname = "/mcp"
  url.search = "?read_only=true&project=a%20b"
  const remote = () => remoteAt(url, session)
  const served = await serveMcpServers({ clients, place: LOOPBACK, remote })
  onTestFinished(() => served.close())
  const secret = readOrCreateClientSecret(clients, "default")

  for (const path of ["/notes", "/notes?read_only=false&x=1?&%70roject=c"])
    await ask(served.url, `POST ${path}`, secret, {})

  const own = "/mcp?read_only=true&project=a%20b"
  expect(asked).toEqual([own, `${own}&x=1?`])
})

test("only a client with a full secret can use a remote MCP server", async () => {
  const { session } = await loggedIn(await server())
  const clients = directory()
  const secret = readOrCreateClientSecret(clients, "default")
  const url = await api()
  const remote = (name: string) => (name === "notes" ? remoteAt(url, session) : null)
  const served = await serveMcpServers({ clients, place: LOOPBACK, remote })
  onTestFinished(() => served.close())
  const tokens = { own: (await session.getToken()).accessToken }
  const rows: readonly Row[] = [
    ["POST /notes", "own", 401, 401],
    ["GET /notes", "own", 401, 401],
    ["GET /other", 404, 401, 401],
  ]

  const secrets = [secret, deriveReadOnlyKey(secret), null]
  expect(await answers(served.url, rows, secrets, tokens)).toEqual(rows)
})

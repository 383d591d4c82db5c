// Some firewalls block every request that doesn't name its sender.

import { once } from "node:events"
import { createServer, request } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test } from "vitest"

import packageJson from "../../../package.json" with { type: "json" }
import { EtcdGateway } from "../../../packages/fleet/src/stores/etcd-gateway.ts"
import { readStoreUrl, SCHEMES } from "../../../packages/fleet/src/stores/store-url.ts"
import { parseUpstream } from "../../../packages/gateway/src/proxy.ts"
import { BEHIND_PROXY } from "../../../packages/gateway/test/certificate.ts"
import { served } from "../../../packages/gateway/test/gateways.ts"
import { HttpClient } from "../../../packages/mcp/src/http-client.ts"
import { directFetch } from "../../../packages/refresh-once/src/sender/direct-fetch.ts"
import { createGatewaySender } from "../../../packages/remote/src/gateway/connection.ts"
import { waitForResponse } from "../../../src/io/http/answer.ts"
import { sendSmallRequest } from "../../../src/io/http/small-request.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import { discover } from "../../../src/io/oauth/metadata.ts"
import { sendProbe } from "../../../src/io/oauth/try-connection.ts"

type Send = (url: string, headers: [string, string][]) => Promise<unknown>

const OWN = `quorate/${packageJson.version}`
const ELSEWHERE = `https://${BEHIND_PROXY}/token`
const { signal } = new AbortController()

/** Returns the values of `User-Agent` in the first request. */
async function namesIn(send: Send, headers: [string, string][] = []): Promise<unknown> {
  const names: unknown[] = []
  const server = createServer(({ headersDistinct }, response) => {
    names.push(headersDistinct["user-agent"])
    response.end("{}")
  }).on("connect", ({ headersDistinct }, socket) => {
    names.push(headersDistinct["user-agent"])
    socket.destroy()
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => server.close().closeAllConnections())
  await send(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, headers).catch(() => {})
  return names[0]
}

const CONFIGURABLE: Readonly<Record<string, Send>> = {
  "a refresh": (url, headers) => sendExchange({ url, headers, body: "" }, { claim: () => true }),
  "a request for metadata": (url, headers) => discover(url, { format: { headers } }),
  "a probe": (url, headers) => sendProbe(url, signal, { headers }),
  "a request to a storage": (url, headers) =>
    sendSmallRequest(url, Object.fromEntries(headers), signal, { put: new Uint8Array(1) }),
  "the MCP bridge": (url, headers) => {
    const access = { token: async () => null, tokenAfterRefusal: async () => null }
    return new HttpClient(new URL(url), access, headers).send({
      method: "POST",
      headers: [],
      signal,
    })
  },
  "the gateway's proxy": async (url, headers) => {
    const one = await served({ upstream: { url: parseUpstream(url), silenceMs: 60_000 } })
    const all = { ...Object.fromEntries(headers), authorization: `Bearer ${one.secret}` }
    return waitForResponse(
      request(`${one.gateway.url}/upstream/`, { agent: false, headers: all }).end(),
    )
  },
}

const OTHERS: Readonly<Record<string, Send>> = {
  "a tunnel": (proxy) =>
    sendExchange({ url: ELSEWHERE, headers: [], body: "" }, { claim: () => true, proxy }),
  "a tunnel of refreshFile": (proxy) => directFetch(proxy)(ELSEWHERE, {}),
  "a request to etcd": (url) =>
    new EtcdGateway([readStoreUrl(url, "etcd", SCHEMES.etcd)]).call("kv/range", {}, 60_000),
  "a request to a gateway": (url) =>
    createGatewaySender({ secret: "s", url }).send(
      { method: "GET", path: "/", headers: {} },
      signal,
    ),
}

test.for(Object.entries({ ...CONFIGURABLE, ...OTHERS }))("%s names quorate", async ([, send]) => {
  expect(await namesIn(send)).toEqual([OWN])
})

test.for(Object.entries(CONFIGURABLE))("%s keeps a configured name", async ([, send]) => {
  expect(await namesIn(send, [["User-Agent", "app/2"]])).toEqual(["app/2"])
})

test("refreshFile keeps the name of Node's fetch", async () => {
  expect(await namesIn((url) => directFetch(null)(url, {}))).toEqual(["node"])
})

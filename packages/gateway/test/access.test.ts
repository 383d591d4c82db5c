// Which requests the gateway accepts. Web pages in a browser on this machine can reach it too.

import { expect, test } from "vitest"

import { deriveReadOnlyKey, revokeClient, readOrCreateClientSecret } from "../src/clients.ts"
import { listen, raw, say, served, soon } from "./gateways.ts"

test("the gateway answers only a client with a secret, except for its health check", async () => {
  const one = await served()

  for (const authorization of ["Bearer wrong", "Basic eDp5", `Bearer ${one.secret}x`, "Bearer"]) {
    const response = await one.ask("/v1/token", { headers: { authorization } })
    expect(response.status).toBe(401)
    expect(response.headers.get("www-authenticate")).toBe("Bearer")
    const text = await response.text()
    expect(JSON.parse(text)).toMatchObject({ error: { code: "UNAUTHORIZED" } })
    expect(text).not.toContain(one.secret)
  }
  expect((await raw(one, "/healthz", {})).status).toBe(200)
  expect((await raw(one, "/v1/nothing", {})).status).toBe(401)
  expect((await one.ask("/v1/nothing")).status).toBe(404)
  await expect(listen({ ...one, secret: "wrong" })).rejects.toThrow("not opened")

  // Other programs may send anything to this port.
  expect(await say(one, "\u0016\u0003\u0001 hello\r\n\r\n")).toMatch(/^HTTP\/1.1 400 /)
  expect(await say(one, "GET /v1/token HTTP/1.1\r\n\r\n")).toMatch(/^HTTP\/1.1 400 /)
  const long = `GET / HTTP/1.1\r\nHost: x\r\nA: ${"a".repeat(125_000)}\r\n\r\n`
  expect(await say(one, long)).toMatch(/431/)
  expect((await one.ask("/v1/status")).status).toBe(200)
})

test("the gateway rejects a page of another origin or host name, even with the secret", async () => {
  const one = await served({ origins: ["https://app.example"], hosts: ["gateway.example"] })
  const authorization = `Bearer ${one.secret}`
  const statusOf = async (headers: Readonly<Record<string, string>>): Promise<unknown> =>
    (await raw(one, "/v1/token", { authorization, ...headers })).status

  expect(await statusOf({ host: "rebound.example" })).toBe(403)
  expect(await statusOf({ host: "localhost.rebound.example:7867" })).toBe(403)
  expect(await statusOf({ host: "gateway.example:7867" })).toBe(200)
  expect(await statusOf({ host: "LOCALHOST" })).toBe(200)
  expect(await statusOf({ host: "[::1]:1" })).toBe(200)
  expect(await statusOf({ origin: "https://other.example" })).toBe(403)
  expect(await statusOf({ origin: "null" })).toBe(403)
  expect(await statusOf({ origin: "https://app.example" })).toBe(200)
  expect(await statusOf({ "sec-fetch-site": "cross-site" })).toBe(403)
  expect(await statusOf({ "sec-fetch-site": "none" })).toBe(200)

  // A browser first asks whether the page is allowed, without the secret. An allowed page may then
  // read the response.
  const headers = {
    origin: "https://app.example",
    "access-control-request-method": "GET",
    "access-control-request-headers": "authorization,if-none-match",
  }
  const asked = await one.ask("/v1/token", { method: "OPTIONS", headers })
  const answered = await one.ask("/v1/token", { headers: { origin: headers.origin } })
  expect(asked.status).toBe(204)
  expect(asked.headers.get("access-control-allow-headers")).toBe("authorization,if-none-match")
  for (const response of [asked, answered]) {
    expect(response.headers.get("access-control-allow-origin")).toBe(headers.origin)
  }
})

test("a running gateway accepts a new client and rejects a revoked one", async () => {
  const one = await served()
  const secret = readOrCreateClientSecret(one.clients, "editor")
  const authorization = `Bearer ${secret}`
  const statusOf = async (): Promise<unknown> =>
    (await one.ask("/v1/status", { headers: { authorization } })).status

  await soon(async () => expect(await statusOf()).toBe(200))
  const { frames, socket } = await listen({ ...one, secret })
  const closed = new Promise((resolve) => socket.addEventListener("close", resolve))
  expect(readOrCreateClientSecret(one.clients, "editor")).toBe(secret)
  expect(revokeClient(one.clients, "editor")).toBe(true)
  await soon(async () => expect(await statusOf()).toBe(401))
  const { accessToken } = await one.session.getToken({ mode: "force" })

  await closed
  expect(JSON.stringify(frames)).not.toContain(accessToken)
  expect((await one.ask("/v1/status")).status).toBe(200)
})

test("a client whose secret was replaced gets no later token, by any kind of stream", async () => {
  const one = await served()
  const { frames, socket } = await listen(one)
  const closed = new Promise((resolve) => socket.addEventListener("close", resolve))
  const stream = await one.ask("/v1/events")
  const told = stream.text().catch(() => "cut")
  const polled = one.ask("/v1/token?wait=60", { headers: { "if-none-match": '"1.1"' } })

  revokeClient(one.clients, "default")
  const authorization = `Bearer ${readOrCreateClientSecret(one.clients, "default")}`
  await soon(async () => expect((await one.ask("/v1/status")).status).toBe(401))
  const { accessToken } = await one.session.getToken({ mode: "force" })

  await closed
  expect(JSON.stringify(frames)).not.toContain(accessToken)
  expect(await told).not.toContain(accessToken)
  expect((await polled).status).toBe(401)
  expect((await one.ask("/v1/status", { headers: { authorization } })).status).toBe(200)
})

test("a read-only secret opens metrics and status, but no token and no API", async () => {
  const url = new URL("http://127.0.0.1:1")
  const one = await served({ upstream: { url, silenceMs: 1_000 } })
  const authorization = `Bearer ${deriveReadOnlyKey(one.secret)}`
  const statusOf = async (path: string, method = "GET"): Promise<unknown> =>
    (await one.ask(path, { method, headers: { authorization } })).status

  expect(await statusOf("/metrics")).toBe(200)
  expect(await statusOf("/v1/status")).toBe(200)
  expect(await statusOf("/metrics", "HEAD")).toBe(200)
  for (const path of ["/v1/token", "/v1/events", "/v1/openapi.json", "/x", "/upstream/metrics"]) {
    expect(await statusOf(path)).toBe(401)
  }
  for (const path of ["/metrics", "/v1/status", "/v1/refresh"]) {
    expect(await statusOf(path, "POST")).toBe(401)
  }
  await expect(listen({ ...one, secret: deriveReadOnlyKey(one.secret) })).rejects.toThrow(
    "not opened",
  )
  const refused = await one.ask("/v1/token", { headers: { authorization } })
  expect(await refused.json()).toMatchObject({
    error: { message: expect.stringMatching(/read-only/) },
  })
  revokeClient(one.clients, "default")
  await soon(async () => expect(await statusOf("/metrics")).toBe(401))
})

test("a gateway answers a WebSocket client that offers another protocol in its own", async () => {
  const one = await served()
  const offer = { connection: "Upgrade, HTTP2-Settings", "http2-settings": "AAEAAEAAAAIAAAAB" }
  const headers = { ...offer, upgrade: "h2c", authorization: `Bearer ${one.secret}` }

  const answered = await raw(one, "/v1/token", headers)

  expect(answered.status).toBe(200)
  expect(JSON.parse(answered.body)).toMatchObject({ generation: 1 })
  expect((await raw(one, "/dashboard/", { ...offer, upgrade: "h2c" })).status).toBe(200)
})

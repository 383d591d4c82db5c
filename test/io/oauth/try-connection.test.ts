import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

import { afterEach, expect, onTestFinished, test, vi } from "vitest"

import { providerSettings } from "../../../cluster/simulate/story/login.ts"
import { ORDER_SEND_TIMEOUT_MS } from "../../../src/core/refresh/timings.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { tryConnection } from "../../../src/io/oauth/try-connection.ts"
import { acceptingServer, rawServer, reply } from "./misbehaving.ts"
import { closeAll, closeLater, PAIR, send } from "./sending.ts"

afterEach(closeAll)

const { signal } = new AbortController()

function stopTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())
}

test("a connection is tried without sending a byte, and its failure is named", async () => {
  let bytesRead: number | null = null
  const server = await acceptingServer((socket) =>
    socket.resume().on("close", () => ({ bytesRead } = socket)),
  )

  expect(await tryConnection(server.url, signal)).toBeNull()
  await expect.poll(() => bytesRead).toBe(0)
  await server.close()
  expect(await tryConnection(server.url, signal)).toBe("ECONNREFUSED")
})

test("a handshake is given up when no refresh could be sent after it", async () => {
  stopTime()
  const server = await closeLater(
    acceptingServer(() => vi.advanceTimersByTime(ORDER_SEND_TIMEOUT_MS)),
  )

  expect(await tryConnection(server.url.replace("http:", "https:"), signal)).toBe("TIMEOUT")
})

test("that limit doesn't apply to a response", async () => {
  stopTime()
  const server = await closeLater(
    rawServer((socket) => {
      vi.advanceTimersByTime(2 * ORDER_SEND_TIMEOUT_MS)
      socket.end(reply(200, PAIR))
    }),
  )

  expect((await send(server.url, 120_000)).response?.status).toBe(200)
})

test("a probe is a HEAD request with the provider's headers, and without a secret", async () => {
  const requests: unknown[] = []
  const server = createServer(({ headers, method, url }, response) => {
    requests.push({ headers, method, url })
    response.writeHead(503, { "retry-after": "7" }).end()
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  const settings = {
    ...providerSettings({ type: "strict" }),
    tokenEndpoint: `http://127.0.0.1:${port}/token`,
    clientAuthentication: "client_secret_basic",
  } as const
  const { probe } = tokenEndpoint({ settings, clientSecret: "the-secret" })
  const headers = [
    ["x-tenant", "one"],
    ["Authorization", "Basic the-secret"],
  ] as const

  const response = await probe(signal, { headers })

  expect(response).toEqual({ status: 503, headers: expect.arrayContaining([["retry-after", "7"]]) })
  expect(requests).toMatchObject([
    { method: "HEAD", url: "/token", headers: { "x-tenant": "one" } },
  ])
  expect(JSON.stringify(requests)).not.toMatch(/secret|authorization/i)
  await once(server.close(), "close")
  expect(await probe(signal)).toBeNull()
})

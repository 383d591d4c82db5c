/**
 * A connection that is opened in advance: when it carries the request, and when a new one is used
 * instead.
 */

import { createServer, type Socket } from "node:net"
import { getCACertificates, setDefaultCACertificates } from "node:tls"
import { afterEach, expect, onTestFinished, test, vi } from "vitest"
import type { Exchange } from "../../../src/core/oauth/types.ts"
import { connectEarly, isWaitingFor } from "../../../src/io/oauth/early-connection.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import type { PreopenedConnection } from "../../../src/core/ports/token-endpoint.ts"
import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { listen, rawServer, reply, type RawServer, secureServer } from "./misbehaving.ts"
import { closeAll, PAIR, post, closeLater } from "./sending.ts"

afterEach(closeAll)

/**
 * Starts a server that answers each token request, and returns the sockets that it has accepted as
 * well.
 */
async function answering(): Promise<{ server: RawServer; accepted: Socket[] }> {
  const accepted: Socket[] = []
  const server = await closeLater(
    listen((received) =>
      createServer((socket) => {
        const index = received.push("") - 1
        accepted.push(socket)
        socket
          .on("error", () => {})
          .on("data", (chunk) => {
            received[index] += chunk.toString("latin1")
            if (received[index]?.includes("client_id=c")) socket.end(reply(200, PAIR))
          })
      }),
    ),
  )
  return { server, accepted }
}

/** Opens a connection in advance, and waits until both ends are connected. */
async function connectAhead(
  url: string,
  accepted: readonly Socket[],
): Promise<PreopenedConnection> {
  const ahead = connectEarly(url)
  await vi.waitFor(() => expect(accepted).toHaveLength(1))
  await new Promise((resolve) => void setTimeout(resolve, 20))
  return ahead
}

function send(
  url: string,
  ahead: PreopenedConnection,
  claim: () => boolean = () => true,
): Promise<Exchange> {
  return sendExchange(post(url), { claim, ahead, timeoutMs: 2_000 })
}

test("a connection opened in advance carries the request, and nothing before it", async () => {
  const { server, accepted } = await answering()
  const ahead = await connectAhead(server.url, accepted)
  let before: readonly string[] = []

  const exchange = await send(server.url, ahead, () => {
    before = [...server.received]
    return true
  })

  expect(before).toEqual([""])
  expect(server.received).toHaveLength(1)
  expect(exchange).toMatchObject({ connected: true, bodySent: true, failure: null })
  expect(exchange.response?.status).toBe(200)
})

test.each([0, 100])(
  "a connection with TLS that was opened %i ms in advance carries the request",
  async (ms) => {
    const { cert, key } = selfSigned()
    const trusted = getCACertificates("default")
    setDefaultCACertificates([...trusted, cert])
    onTestFinished(() => setDefaultCACertificates(trusted))
    const certificate = { cert: Buffer.from(cert), key: Buffer.from(key) }
    const answer = (socket: Socket): void => void socket.end(reply(200, PAIR))
    const server = await closeLater(secureServer(certificate, answer))
    const url = `https://127.0.0.1:${server.port}/token`
    const ahead = connectEarly(url)
    await new Promise((resolve) => void setTimeout(resolve, ms))

    const exchange = await send(url, ahead)

    expect(exchange).toMatchObject({ connected: true, failure: null })
    expect(server.received).toHaveLength(1)
  },
)

test("a connection opened in advance waits for any path of its origin, until it closes", async () => {
  const { server, accepted } = await answering()
  const ahead = connectEarly(new URL(server.url).origin)

  expect(isWaitingFor(ahead, server.url)).toBe(true)
  expect(isWaitingFor(ahead, "http://127.0.0.1:1/token")).toBe(false)
  await vi.waitFor(() => expect(accepted).toHaveLength(1))
  accepted[0]?.destroy()

  await expect.poll(() => isWaitingFor(ahead, server.url)).toBe(false)
})

test("a connection opened in advance is used for one request", async () => {
  const { server, accepted } = await answering()
  const ahead = await connectAhead(server.url, accepted)
  await send(server.url, ahead)

  expect((await send(server.url, ahead)).response?.status).toBe(200)

  expect(server.received).toHaveLength(2)
})

test("a connection opened in advance that the server has closed is replaced before the attempt is recorded", async () => {
  const { server, accepted } = await answering()
  const ahead = await connectAhead(server.url, accepted)
  accepted[0]?.destroy()
  await new Promise((resolve) => void setTimeout(resolve, 20))
  let connections = 0

  const exchange = await send(server.url, ahead, () => {
    connections = accepted.length
    return true
  })

  expect(connections).toBe(2)
  expect(exchange.response?.status).toBe(200)
})

test("a connection opened in advance carries no token if the server spoke first", async () => {
  const { server, accepted } = await answering()
  const ahead = await connectAhead(server.url, accepted)
  accepted[0]?.write(reply(408, ""))
  await new Promise((resolve) => void setTimeout(resolve, 20))

  const exchange = await send(server.url, ahead)

  expect(exchange.response?.status).toBe(200)
  expect(server.received[0]).toBe("")
})

test("a connection opened in advance is not used for another address", async () => {
  const { server, accepted } = await answering()
  const other = await closeLater(rawServer((socket) => socket.end(reply(200, PAIR))))
  const ahead = await connectAhead(server.url, accepted)

  await send(other.url, ahead)

  expect(other.received).toHaveLength(1)
  expect(server.received).toEqual([""])
})

test("a connection opened in advance sends nothing if the attempt may not be recorded", async () => {
  const { server, accepted } = await answering()
  const ahead = await connectAhead(server.url, accepted)

  const exchange = await send(server.url, ahead, () => false)

  expect(exchange.failure).toEqual({ phase: "claim", code: "CLAIM_REFUSED" })
  await vi.waitFor(() => expect(accepted[0]?.closed).toBe(true))
  expect(server.received).toEqual([""])
})

test(
  "a connection opened in advance is closed after two seconds without use",
  { tags: "long" },
  async () => {
    const { server, accepted } = await answering()
    await connectAhead(server.url, accepted)

    await vi.waitFor(() => expect(accepted[0]?.closed).toBe(true))

    expect(server.received).toEqual([""])
  },
)

test("a connection in advance to an unreachable or forbidden address fails without an effect", async () => {
  const { server } = await answering()
  const dead = await closeLater(rawServer(() => {}))
  await dead.close()

  for (const url of [dead.url, "http://example.com/token", "nonsense"]) {
    const ahead = connectEarly(url)
    await new Promise((resolve) => void setTimeout(resolve, 20))
    expect((await send(server.url, ahead)).response?.status).toBe(200)
  }
})

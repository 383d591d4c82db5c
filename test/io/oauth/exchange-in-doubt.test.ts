/**
 * What the sender records if a connection fails after the first byte of the request, and which
 * outcome follows from that record.
 */

import { afterEach, describe, expect, test } from "vitest"
import { classify } from "../../../src/core/oauth/answers/outcome.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import { acceptingServer, rawServer, reply } from "./misbehaving.ts"
import { closeAll, PAIR, post, send, closeLater } from "./sending.ts"

afterEach(closeAll)

describe("a request whose first byte has left", () => {
  test.each([
    ["is reset", "resetAndDestroy"],
    ["ends", "end"],
  ] as const)(
    "a connection that %s after the body is recorded with the body as sent",
    async (_, how) => {
      const server = await closeLater(rawServer((socket) => void socket[how]()))

      const exchange = await send(server.url)

      expect(exchange).toMatchObject({ connected: true, bodySent: true, response: null })
      expect(exchange.failure).toEqual({ phase: "response", code: "ECONNRESET" })
    },
  )

  test("a body that the server does not read is not recorded as sent", async () => {
    const server = await closeLater(acceptingServer((socket) => socket.pause()))

    const exchange = await sendExchange(post(server.url, "x".repeat(16_000_000)), {
      claim: () => true,
      timeoutMs: 100,
    })

    expect(exchange).toMatchObject({
      connected: true,
      bodySent: false,
      failure: { phase: "send", code: "TIMEOUT" },
    })
  })

  test("a request waits for its response until the time-out, and then looks once more for one that has arrived", async () => {
    const server = await closeLater(rawServer(() => {}))

    const exchange = await send(server.url, 60)

    expect(exchange.failure).toEqual({ phase: "response", code: "TIMEOUT" })
    expect(exchange.finishedAtMs - exchange.startedAtMs).toBeGreaterThanOrEqual(300)
  })

  test.each([
    ["reset", "resetAndDestroy"],
    ["closed", "destroySoon"],
  ] as const)(
    "a response that is cut off when the connection is %s keeps what had arrived",
    async (_, how) => {
      const cut = PAIR.slice(0, PAIR.indexOf('"RT1"') + 5)
      const server = await closeLater(
        rawServer((socket) => {
          socket.write(reply(200, cut, { "content-length": String(PAIR.length) }))
          setTimeout(() => socket[how](), 30)
        }),
      )

      const exchange = await send(server.url)

      expect(exchange.response).toMatchObject({ status: 200, complete: false })
      expect(exchange.failure).toEqual({ phase: "response", code: "ECONNRESET" })
      expect(new TextDecoder().decode(exchange.response?.body)).toBe(cut)
    },
  )

  test("a response that stalls keeps what had arrived", async () => {
    const server = await closeLater(
      rawServer((socket) => {
        socket.write(reply(200, PAIR.slice(0, 20), { "content-length": String(PAIR.length) }))
      }),
    )

    const exchange = await send(server.url, 80)

    expect(exchange.failure).toEqual({ phase: "response", code: "TIMEOUT" })
    expect(exchange.response?.body).toHaveLength(20)
  })

  test.each([
    ["text that is not HTTP", "SSH-2.0-OpenSSH\r\n\r\n"],
    ["a protocol upgrade", "HTTP/1.1 101 X\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n"],
    ["headers without end", `HTTP/1.1 200 X\r\nx: ${"y".repeat(600_000)}\r\n\r\n`],
  ])("a response of %s leaves the refresh in doubt", async (_, text) => {
    const server = await closeLater(rawServer((socket) => socket.end(text)))

    const exchange = await send(server.url)

    expect(exchange.response).toBe(null)
    expect(exchange.failure?.phase).toBe("response")
    expect(exchange.failure?.code).toMatch(/^HPE_|^UNEXPECTED_UPGRADE$/)
    expect(classify(exchange, false)).toMatchObject({ type: "in-doubt", spent: false })
  })
})

test("the record of a request contains the token only if the server's response repeats it", async () => {
  const echo = await closeLater(rawServer((socket, request) => socket.end(`${request}\r\n\r\n`)))
  const reset = await closeLater(rawServer((socket) => socket.resetAndDestroy()))

  const exchanges = [await send(echo.url), await send(reset.url), await send("canary-RT0")]

  for (const exchange of exchanges) {
    expect(JSON.stringify({ ...exchange, response: null })).not.toContain("canary")
    expect(JSON.stringify(classify(exchange, false))).not.toContain("canary")
  }
})

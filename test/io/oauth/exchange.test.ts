/**
 * What the sender records about a response, and about failures before the first byte of the
 * request.
 */

import { globalAgent } from "node:http"
import { getCACertificates, setDefaultCACertificates } from "node:tls"
import { afterEach, describe, expect, test, vi } from "vitest"
import { sendSmallRequest } from "../../../src/io/http/small-request.ts"
import { classify } from "../../../src/core/oauth/answers/outcome.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import { send as sendLogin } from "../../../src/io/oauth/login/request.ts"
import { assumeRole } from "../../../src/io/oauth/sts.ts"
import {
  acceptingServer,
  NO_NAME,
  rawServer,
  reply,
  secureServer,
  selfSigned,
  type Certificate,
  type RawServer,
} from "./misbehaving.ts"
import { BODY, closeAll, PAIR, post, send, closeLater } from "./sending.ts"

afterEach(closeAll)

describe("the response to a request", () => {
  test("a response is recorded completely, with its headers in order", async () => {
    const server = await closeLater(
      rawServer((socket) => socket.end(reply(200, PAIR, { "X-Two": "b", "X-One": "a" }))),
    )

    const exchange = await send(server.url)

    expect(exchange).toMatchObject({ connected: true, bodySent: true, failure: null })
    expect(exchange.response).toMatchObject({ status: 200, complete: true })
    expect(exchange.response?.headers).toEqual([
      ["content-type", "application/json"],
      ["content-length", String(PAIR.length)],
      ["x-two", "b"],
      ["x-one", "a"],
    ])
    expect(new TextDecoder().decode(exchange.response?.body)).toBe(PAIR)
    expect(exchange.finishedAtMs).toBeGreaterThanOrEqual(exchange.startedAtMs)
  })

  test("a request is sent once, on a connection of its own that is closed afterwards", async () => {
    const server = await closeLater(rawServer((socket) => socket.write(reply(200, PAIR))))
    await send(server.url)
    await send(server.url)

    // `received` has one entry for each connection.
    expect(server.received).toHaveLength(2)
    expect(server.received[0]).toMatch(/^POST \/token HTTP\/1\.1\r\n/)
    expect(server.received[0]).toMatch(/\r\nconnection: close\r\n/i)
    expect(server.received[0]).toContain(`\r\nhost: 127.0.0.1:${server.port}\r\n`)
    expect(server.received[0]?.endsWith(`\r\n\r\n${BODY}`)).toBe(true)
    expect(Object.keys(globalAgent.sockets)).toEqual([])
  })

  test("a request that was cancelled before its start opens no connection", async () => {
    const server = await closeLater(rawServer((socket) => socket.write(reply(200, PAIR))))
    const signal = AbortSignal.abort()

    const exchange = await sendExchange(post(server.url), { claim: () => true, signal })

    expect(exchange).toMatchObject({ connected: false, bodySent: false, response: null })
    expect(exchange.failure).toMatchObject({ code: "NOT_NEEDED" })
    expect(server.received).toEqual([])
  })

  test("a redirect is not followed", async () => {
    const server = await closeLater(
      rawServer((socket) => socket.end(reply(307, "", { location: "/elsewhere" }))),
    )

    const exchange = await send(server.url)

    expect(server.received).toHaveLength(1)
    expect(exchange.response?.status).toBe(307)
  })

  test("the final answer counts, not an informational one before it", async () => {
    const server = await closeLater(
      rawServer((socket) =>
        socket.end(`HTTP/1.1 103 Early Hints\r\nlink: x\r\n\r\n${reply(200, PAIR)}`),
      ),
    )

    expect((await send(server.url)).response?.status).toBe(200)
  })

  const head = `HTTP/1.1 200 X\r\ncontent-length: ${PAIR.length}\r\n`
  const chunk = `${PAIR.length.toString(16)}\r\n${PAIR}\r\n0\r\n\r\n`
  test.each([
    ["20,000 bytes of headers", `${head}x-policy: ${"y".repeat(20_000)}\r\n\r\n${PAIR}`],
    ["a folded header", `${head}x-policy: a\r\n b\r\n\r\n${PAIR}`],
    ["a control character in a header", `${head}x-policy: a\u0001b\r\n\r\n${PAIR}`],
    ["lines that end as on Unix", `${head}\r\n`.replaceAll("\r", "") + PAIR],
    ["two ways to tell its length", `${head}transfer-encoding: chunked\r\n\r\n${chunk}`],
  ])("a complete response with %s is accepted", async (_, text) => {
    const server = await closeLater(rawServer((socket) => socket.end(text)))

    const { response } = await send(server.url)

    expect(response).toMatchObject({ status: 200, complete: true })
    expect(new TextDecoder().decode(response?.body)).toBe(PAIR)
  })

  test("a response longer than the limit is cut off there", async () => {
    const server = await closeLater(
      rawServer((socket) => {
        socket.write("HTTP/1.1 200 X\r\ncontent-type: application/json\r\n\r\n")
        socket.write(PAIR.slice(0, -1))
        socket.write(",".padEnd(4_000_000, " "))
      }),
    )

    const exchange = await send(server.url)

    expect(exchange.response).toMatchObject({ status: 200, complete: false })
    expect(exchange.response?.body).toHaveLength(3_145_728)
    expect(exchange.failure).toEqual({ phase: "response", code: "BODY_TOO_LARGE" })
    expect(classify(exchange, false)).toMatchObject({ tokens: { refreshToken: "RT1" } })
  })
})

describe("a request before its first byte", () => {
  test.each([
    ["not a url", "INVALID_URL"],
    ["ftp://127.0.0.1/token", "INVALID_URL"],
    ["https://user:pass@as.example/token", "INVALID_URL"],
    ["http://as.example/token", "INSECURE_URL"],
    ["http://127.0.0.1.evil.example/token", "INSECURE_URL"],
  ])("a request to %s is rejected", async (url, code) => {
    const exchange = await send(url)

    expect(exchange).toMatchObject({ connected: false, failure: { phase: "prepare", code } })
  })

  test("a host name that does not exist fails in phase dns", async () => {
    const exchange = await send(`https://${NO_NAME}/token`, 10_000)

    expect(exchange).toMatchObject({ connected: false, bodySent: false, response: null })
    expect(exchange.failure?.phase).toBe("dns")
  })

  test("a rejected connection fails in phase connect", async () => {
    const server = await rawServer(() => {})
    await server.close()
    const claim = vi.fn<() => boolean>(() => true)

    const exchange = await send(server.url, 2_000, claim)

    expect(exchange.failure).toEqual({ phase: "connect", code: "ECONNREFUSED" })
    expect(claim).not.toHaveBeenCalled()
  })

  test("localhost is tried in both address families", async () => {
    const server = await closeLater(rawServer((socket) => socket.end(reply(200, PAIR))))

    const exchange = await send(`http://localhost:${server.port}/token`)

    expect(exchange.response?.status).toBe(200)
  })

  test("a server that speaks no TLS fails in phase tls", async () => {
    const server = await closeLater(
      acceptingServer((socket) => socket.end("HTTP/1.1 400 X\r\n\r\n")),
    )
    const claim = vi.fn<() => boolean>(() => true)

    const exchange = await send(server.url.replace("http:", "https:"), 2_000, claim)

    expect(exchange).toMatchObject({ connected: false, failure: { phase: "tls" } })
    expect(claim).not.toHaveBeenCalled()
  })

  test("a connection that ends in the TLS handshake fails in phase tls", async () => {
    const server = await closeLater(acceptingServer((socket) => socket.destroy()))

    const exchange = await send(server.url.replace("http:", "https:"))

    expect(exchange.failure).toEqual({ phase: "tls", code: "ECONNRESET" })
  })

  test("a TLS handshake that never ends fails at the time-out", async () => {
    const server = await closeLater(acceptingServer(() => {}))

    const exchange = await send(server.url.replace("http:", "https:"), 500)

    expect(exchange.failure).toEqual({ phase: "tls", code: "TIMEOUT" })
  })

  test("a request sends nothing if the record of its attempt is rejected or fails", async () => {
    const server = await closeLater(rawServer((socket) => socket.end(reply(200, PAIR))))

    const refused = await send(server.url, 2_000, () => false)
    const failed = await send(server.url, 2_000, () => {
      throw new Error("canary-RT0")
    })

    expect(refused).toMatchObject({
      connected: true,
      bodySent: false,
      failure: { phase: "claim", code: "CLAIM_REFUSED" },
    })
    expect(failed.failure).toEqual({ phase: "claim", code: "CLAIM_FAILED" })
    expect(classify(refused, false).type).toBe("unspent")
    expect(server.received.join("")).toBe("")
  })

  test("a request's attempt is recorded once, after connecting and before the first byte", async () => {
    const server = await closeLater(rawServer((socket) => socket.end(reply(200, PAIR))))
    const seen: string[] = []

    await send(server.url, 2_000, () => {
      // Recording the attempt takes 30 ms here. A byte that was sent before would have reached the
      // server in that time.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30)
      seen.push(server.received.join(""))
      return true
    })

    expect(seen).toEqual([""])
    expect(server.received).toHaveLength(1)
  })
})

test.each([
  ["x", "a\r\nb", "ERR_INVALID_CHAR"],
  ["x y", "a", "ERR_INVALID_HTTP_TOKEN"],
])("an invalid header (%j) fails before the connection is opened", async (name, value, code) => {
  const server = await closeLater(rawServer((socket) => socket.end(reply(200, PAIR))))
  const claim = vi.fn<() => boolean>(() => true)

  const exchange = await sendExchange({ ...post(server.url), headers: [[name, value]] }, { claim })

  expect(exchange.failure).toEqual({ phase: "prepare", code })
  expect(claim).not.toHaveBeenCalled()
  expect(server.received).toEqual([])
})

const certificate = selfSigned()

describe.runIf(certificate !== null)("a request over TLS", () => {
  const secure = (): Promise<RawServer> =>
    closeLater(secureServer(certificate as Certificate, (socket) => socket.end(reply(200, PAIR))))

  test("an untrusted certificate fails in phase tls, whatever NODE_TLS_REJECT_UNAUTHORIZED says", async () => {
    const server = await secure()
    const claim = vi.fn<() => boolean>(() => true)
    vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0")
    const warning = vi.spyOn(process, "emitWarning").mockImplementation(() => {})

    const exchange = await send(server.url.replace("http:", "https:"), 2_000, claim)

    vi.unstubAllEnvs()
    warning.mockRestore()
    expect(exchange).toMatchObject({
      connected: false,
      failure: { phase: "tls", code: "DEPTH_ZERO_SELF_SIGNED_CERT" },
    })
    expect(claim).not.toHaveBeenCalled()
    expect(server.received).toEqual([])
  })

  test.each<[string, (url: string) => Promise<unknown>]>([
    ["the server's metadata", (url) => sendSmallRequest(url, {}, AbortSignal.timeout(5_000))],
    [
      "a login's code",
      (url) => {
        const body = new URLSearchParams({ code: "canary" })
        return sendLogin(url, { body, headers: {}, method: "POST", redirect: "manual" })
      },
    ],
    ["a token for AWS", (endpoint) => assumeRole({ roleArn: "arn", endpoint }, "canary")],
  ])("NODE_TLS_REJECT_UNAUTHORIZED does not let a forged server have %s", async (_, ask) => {
    const server = await secure()
    vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0")
    const warning = vi.spyOn(process, "emitWarning").mockImplementation(() => {})

    const error: unknown = await ask(server.url.replace("http:", "https:")).catch((e) => e)

    vi.unstubAllEnvs()
    warning.mockRestore()
    expect(`${(error as { code?: string }).code} ${String(error)}`).toContain(
      "DEPTH_ZERO_SELF_SIGNED_CERT",
    )
    expect(server.received).toEqual([])
  })

  test("a request is sent to a server with a trusted certificate", async () => {
    const server = await secure()
    const trusted = getCACertificates("default")
    setDefaultCACertificates([...trusted, String(certificate?.cert)])

    const exchange = await send(server.url.replace("http:", "https:"))

    setDefaultCACertificates(trusted)
    expect(exchange).toMatchObject({ connected: true, bodySent: true, failure: null })
    expect(server.received.join("")).toContain("refresh_token=canary-RT0")
  })
})

test("the connection of a request is closed once the response is complete", async () => {
  const closed: (() => void)[] = []
  const gone = new Promise<void>((resolve) => closed.push(resolve))
  const server = await closeLater(
    rawServer((socket) => {
      socket.on("close", () => closed[0]?.())
      socket.write(reply(200, PAIR))
    }),
  )

  await send(server.url)

  await expect(gone).resolves.toBe(undefined)
})

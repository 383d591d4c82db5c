// Requests in a process whose libraries have replaced parts of `node:http` and `node:tls`. These are
// imitations; `test/process/others/libraries.test.ts` has the real libraries.

import { type EventEmitter, once } from "node:events"
import http, { type ClientRequest, type RequestOptions } from "node:http"
import https from "node:https"
import { type AddressInfo, connect, Socket } from "node:net"
import tls, { type ConnectionOptions } from "node:tls"

import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest"

import { BEHIND_PROXY, selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { directFetch } from "../../../packages/refresh-once/src/sender/direct-fetch.ts"
import { classify } from "../../../src/core/oauth/answers/outcome.ts"
import { reasonOf } from "../../../src/core/status/describe.ts"
import { sendSmallRequest } from "../../../src/io/http/small-request.ts"
import { connectEarly } from "../../../src/io/oauth/early-connection.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import { discover } from "../../../src/io/oauth/metadata.ts"
import { replaceIn, setVariables } from "../machine/imitated.ts"
import { acceptingServer, type RawServer, reply, secureServer } from "../oauth/misbehaving.ts"
import { BODY, closeAll, closeLater, PAIR, post } from "../oauth/sending.ts"

afterEach(closeAll)

function tlsServer({ isTrusted = true, response = reply(200, PAIR) } = {}): Promise<RawServer> {
  const { cert, key } = selfSigned()
  const trusted = tls.getCACertificates("default")
  if (isTrusted) tls.setDefaultCACertificates([...trusted, cert])
  onTestFinished(() => tls.setDefaultCACertificates(trusted))
  const certificate = { cert: Buffer.from(cert), key: Buffer.from(key) }
  return closeLater(secureServer(certificate, (socket) => socket.end(response)))
}

/** Returns the URL of a proxy that leads every tunnel to the server. */
async function proxyTo({ port }: RawServer): Promise<string> {
  const proxy = http.createServer().on("connect", (_, client) => {
    const way = connect(port, "127.0.0.1", () => {
      client.write("HTTP/1.1 200 OK\r\n\r\n")
      way.pipe(client).pipe(way)
    })
    for (const end of [client, way]) end.on("error", () => {})
  })
  await once(proxy.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void proxy.close())
  return `http://ada:password@127.0.0.1:${(proxy.address() as AddressInfo).port}`
}

/** A server without TLS, to which an imitated library diverts requests. */
async function elsewhere(): Promise<{ readonly heard: string[]; readonly open: () => Socket }> {
  const heard: string[] = []
  const { port } = await closeLater(
    acceptingServer((socket) =>
      socket.on("data", (bytes) => (heard.push(String(bytes)), socket.destroy())),
    ),
  )
  return { heard, open: () => connect(port, "127.0.0.1").on("error", () => {}) }
}

/** Imitates a mock that takes over every `net.Socket`. Returns the sockets that it has made. */
function pretendHandshakes(open: () => Socket): readonly Socket[] {
  const { connect: original } = tls
  const made: Socket[] = []
  replaceIn(tls, {
    connect(options: ConnectionOptions) {
      if (options.socket && !(options.socket instanceof Socket)) return original(options)
      options.socket?.destroy()
      const socket = Object.assign(open(), { authorized: false })
      made.push(socket)
      return socket.once("connect", () => socket.emit("secureConnect"))
    },
  })
  return made
}

/** Returns the response's status, or the code of a failure that is known to have sent nothing. */
type Send = (url: string, proxy: string | null) => Promise<unknown>

const SENDERS: Readonly<Record<string, Send>> = {
  async "a refresh"(url, proxy) {
    const claim = vi.fn<() => boolean>(() => true)
    const exchange = await sendExchange(post(url), { claim, proxy })
    if (exchange.response !== null) return exchange.response.status
    expect(claim).not.toHaveBeenCalled()
    expect(classify(exchange, false).type).toBe("unspent")
    return exchange.failure?.code
  },
  "a login"(url, proxy) {
    setVariables({ NODE_USE_ENV_PROXY: "1", https_proxy: proxy ?? "", no_proxy: "" })
    return sendSmallRequest(url, {}, undefined, { form: new URLSearchParams(BODY) }).then(
      ({ status }) => status,
      ({ code }: NodeJS.ErrnoException) => code,
    )
  },
  "`refreshFile`": (url, proxy) =>
    directFetch(proxy)(url, { method: "POST", body: BODY }).then(
      ({ status }) => status,
      ({ code, isUnsent }: { code: string; isUnsent?: boolean }) => isUnsent && code,
    ),
}

const CASES = Object.entries(SENDERS).flatMap(([name, send]) => [
  [name, "directly", send] as const,
  [name, "through a proxy", send] as const,
])

describe.each(CASES)("%s, sent %s,", (_, route, send) => {
  const sendTo = async (server: RawServer): Promise<unknown> =>
    route === "directly"
      ? send(`https://127.0.0.1:${server.port}/token`, null)
      : send(`https://${BEHIND_PROXY}/token`, await proxyTo(server))

  test("keeps its connection if mocks have wrapped and extended `ClientRequest`", async () => {
    const [server, other] = [await tlsServer(), await elsewhere()]
    const Wrapped = new Proxy(http.ClientRequest, {
      construct: (target, [options]: RequestOptions[]) =>
        new target({ ...options, createConnection: other.open }),
    })
    replaceIn(http, { ClientRequest: class extends Wrapped {} })

    expect(await sendTo(server)).toBe(200)
    expect(other.heard).toEqual([])
  })

  test("ignores the application's `request` and global agents", async () => {
    const server = await tlsServer()
    const refuse = (): never => expect.unreachable("the application has got the request")
    const globalAgent = { protocol: "https:", constructor: refuse, addRequest: refuse }
    for (const module of [http, https]) replaceIn(module, { request: refuse, globalAgent })

    expect(await sendTo(server)).toBe(200)
  })

  test("sends nothing over a socket that a stub of `tls.connect` returns", async () => {
    const [server, other] = [await tlsServer(), await elsewhere()]
    replaceIn(tls, {
      connect(options: ConnectionOptions) {
        options.socket?.destroy()
        const socket = other.open()
        return socket.once("connect", () => socket.emit("secureConnect"))
      },
    })

    expect(await sendTo(server)).toBe("FOREIGN_SOCKET")
    expect(other.heard).toEqual([])
  })

  test("checks the server's name although the application has turned that off", async () => {
    const server = await tlsServer()
    replaceIn(tls, { checkServerIdentity: () => undefined })

    expect(await sendTo(server)).toBe(200)
    expect(await send("https://other.example/token", await proxyTo(server))).toBe(
      "ERR_TLS_CERT_ALTNAME_INVALID",
    )
  })

  test("does its own handshake if a mock only pretends one on every socket", async () => {
    const [server, other] = [await tlsServer(), await elsewhere()]
    pretendHandshakes(other.open)

    expect(await sendTo(server)).toBe(200)
    expect(other.heard).toEqual([])
  })

  test("is not sent if the request gets another socket", async () => {
    const [server, other] = [await tlsServer(), await elsewhere()]
    const onSocket = Reflect.get(http.ClientRequest.prototype, "onSocket")
    replaceIn(http.ClientRequest.prototype, {
      onSocket(this: ClientRequest) {
        onSocket.call(this, other.open())
      },
    })

    expect(await sendTo(server)).toBe("FOREIGN_SOCKET")
    expect([...other.heard, ...server.received].join("")).toBe("")
  })

  test("is not sent if `ClientRequest` is unrelated to Node's, and names no socket", async () => {
    const server = await tlsServer()
    replaceIn(http, { ClientRequest: class extends http.OutgoingMessage {} })

    expect(await sendTo(server)).toBe("FOREIGN_SOCKET")
  })

  test("is not sent if a library has turned off the certificate check", async () => {
    const server = await tlsServer({ isTrusted: false })
    const { connect: original } = tls
    replaceIn(tls, {
      connect: (options: ConnectionOptions) => original({ ...options, rejectUnauthorized: false }),
    })

    expect(await sendTo(server)).toBe("FOREIGN_SOCKET")
    expect(server.received.join("")).toBe("")
  })
})

test("a request that a library has taken over is explained", async () => {
  const { port } = await tlsServer()
  replaceIn(http, { ClientRequest: class extends http.OutgoingMessage {} })

  await expect(discover(`https://127.0.0.1:${port}`)).rejects.toMatchObject({
    statusCause: "FOREIGN_SOCKET",
    hint: expect.stringContaining("library"),
  })
  expect(reasonOf("retrying", "FOREIGN_SOCKET")).toBe("not_sent")
})

test("a refresh stays in doubt if its socket reports `connect` after the request", async () => {
  const { port } = await tlsServer({ response: "" })
  const { connect: original } = tls
  let emitConnect = (): void => {}
  replaceIn(tls, {
    connect(options: ConnectionOptions) {
      const socket = original(options)
      // A socket that a library has made may report its events in another order.
      const { calls } = vi.spyOn(socket as EventEmitter, "once").mock
      emitConnect = () => calls.forEach(([name, call]) => name === "connect" && call())
      return socket
    },
  })
  const options = { claim: () => true, sent: () => emitConnect() }

  const exchange = await sendExchange(post(`https://127.0.0.1:${port}/token`), options)

  expect(classify(exchange, false).type).toBe("in-doubt")
})

test("a refresh doesn't wait for an early connection whose handshake was pretended", async () => {
  const url = `https://127.0.0.1:${(await tlsServer()).port}/token`
  const made = pretendHandshakes((await elsewhere()).open)
  const ahead = connectEarly(url, null)
  await once(made[0] as Socket, "secureConnect")

  const { response } = await sendExchange(post(url), { ahead, claim: () => true })

  expect(response?.status).toBe(200)
})

test("a refresh that is cancelled during its claim sends nothing", async () => {
  const server = await tlsServer()
  const cancel = new AbortController()
  const options = { claim: () => (cancel.abort(), true), signal: cancel.signal }

  const { failure } = await sendExchange(post(`https://127.0.0.1:${server.port}/token`), options)

  expect(failure).toEqual({ phase: "claim", code: "NOT_NEEDED" })
  expect(server.received.join("")).toBe("")
})

test("a small request accepts a folded header, as a refresh does", async () => {
  const { port } = await tlsServer({ response: "HTTP/1.1 405 X\r\nx-policy: a\r\n b\r\n\r\n" })

  const { status } = await sendSmallRequest(`https://127.0.0.1:${port}/token`, {}, undefined)

  expect(status).toBe(405)
})

test("a bucket or STS goes through the proxy that Node was given", async () => {
  const server = await tlsServer()
  onTestFinished(http.setGlobalProxyFromEnv({ https_proxy: await proxyTo(server) }))
  setVariables({ https_proxy: "" })

  const sent = sendSmallRequest(`https://${BEHIND_PROXY}/`, {}, undefined, { proxied: true })

  expect((await sent).status).toBe(200)
})

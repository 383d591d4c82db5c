/**
 * Sends the refresh request once and records what happened. `core/oauth/answers/outcome.ts` decides
 * what that means. Each request has a new connection of its own, without a pool, retries or
 * redirects. With any of those we couldn't know whether a byte was sent.
 */

import type { ClientRequest, IncomingMessage } from "node:http"
import type { Socket } from "node:net"
import { errorCodeOrNull } from "../../core/base/errors.ts"
import { ORDER_SEND_TIMEOUT_MS, RESPONSE_TIMEOUT_MS } from "../../core/refresh/timings.ts"
import { isCauseCode } from "../../core/oauth/cause.ts"
import type { Exchange, ExchangePhase, PreparedRequest } from "../../core/oauth/types.ts"
import type { ExchangeOptions, SendExchange } from "../../core/ports/token-endpoint.ts"
import { addSystemAuthorities } from "../http/authorities.ts"
import { isReady, takeEarlyConnection } from "./early-connection.ts"
import { type Header, headersOf } from "../http/headers.ts"
import { proxyOf } from "../http/proxy.ts"
import { dial, parseTarget, type Target } from "../http/target.ts"
import { codeThroughProxy } from "../http/tunnel.ts"

/**
 * The longest body, in bytes. This is far more than servers send, because a response that is cut
 * off here may have held the only refresh token that still works. `BODY_BYTES_MAX` and
 * `HEADER_BYTES_MAX` together fit into the refresh worker's record (`EXCHANGE_BYTES_MAX`), even
 * after encoding.
 */
const BODY_BYTES_MAX = 3_145_728
const HEADER_BYTES_MAX = 524_288
/**
 * How long to continue reading after the time-out, in ms. Timers run before sockets are read. If
 * the process was stopped for longer than the time-out, the response may be waiting in its socket,
 * and closing the socket at once would throw a token pair away.
 */
const GRACE_MS = 250
/**
 * How long to continue reading after the time-out if the machine has slept, in ms. It is longer,
 * because the server may have to send the lost packets of its response again.
 */
const GRACE_AFTER_SLEEP_MS = 20_000
/** If the timer fires this much too late (ms), the machine has slept. */
const CLOCK_JUMP_MS = 5_000

/** {@inheritDoc SendExchange} */
export const sendExchange: SendExchange = (request, options) =>
  new Promise((resolve) => new Attempt(request, options, resolve).start())

class Attempt {
  /**
   * Gets `node:http` this way because an import would read every export, among them WebSocket,
   * which loads all of undici. That takes 25 ms, and a caller waits for it if the refresh worker
   * wasn't started ahead of time. A process that has a refresh worker never loads `node:http`.
   */
  readonly #http = process.getBuiltinModule("node:http")
  readonly #request: PreparedRequest
  readonly #options: ExchangeOptions
  readonly #resolve: (exchange: Exchange) => void
  readonly #startedAtMs = Date.now()
  readonly #chunks: Buffer[] = []
  #bytes = 0
  #phase: ExchangePhase = "prepare"
  #usesProxy = false
  #connected = false
  #bodySent = false
  #done = false
  #head: { readonly status: number; readonly headers: readonly Header[] } | null = null
  #timer: NodeJS.Timeout | undefined
  #connectTimer: NodeJS.Timeout | undefined
  #socket: Socket | undefined
  #outgoing: ClientRequest | undefined

  constructor(
    request: PreparedRequest,
    options: ExchangeOptions,
    resolve: (exchange: Exchange) => void,
  ) {
    this.#request = request
    this.#options = options
    this.#resolve = resolve
  }

  start(): void {
    const target = parseTarget(this.#request.url)
    if (typeof target === "string") return this.#end(target)
    const { signal, timeoutMs = RESPONSE_TIMEOUT_MS } = this.#options
    const cancel = (): void => this.#end("NOT_NEEDED")
    if (signal?.aborted) return cancel()
    signal?.addEventListener("abort", cancel)
    this.#timer = setTimeout(() => this.#outOfTime(), timeoutMs)
    // A refresh may not be sent over a later connection, so waiting for one only keeps the lock.
    this.#connectTimer = setTimeout(() => this.#end("TIMEOUT"), ORDER_SEND_TIMEOUT_MS)
    try {
      // Check the headers before the claim, because an attempt that is claimed and then fails on a
      // header would count as sent.
      for (const [name, value] of this.#request.headers) {
        this.#http.validateHeaderName(name)
        this.#http.validateHeaderValue(name, value)
      }
      this.#phase = "connect"
      this.#socket = this.#dial(target)
    } catch (error) {
      this.#end(systemErrorCode(error))
    }
  }

  #dial(target: Target): Socket {
    const { ahead, proxy = proxyOf(this.#request.url) } = this.#options
    this.#usesProxy = proxy !== null && target.secure
    const taken = ahead === undefined ? null : takeEarlyConnection(ahead, target)
    const socket = taken ?? dial(target, proxy)
    socket.on("error", (error: NodeJS.ErrnoException) => {
      // Nothing was sent, so the same attempt continues over another connection.
      if (this.#outgoing === undefined && !this.#done && addSystemAuthorities(error)) {
        this.#phase = "connect"
        this.#socket = this.#dial(target)
        return
      }
      const isLookup = error.syscall === "getaddrinfo" || error.code === "ENOTFOUND"
      if (this.#phase === "connect" && isLookup) this.#phase = "dns"
      // Once the request has the socket, it reports the error itself, after it has read what came
      // before the error.
      if (this.#outgoing === undefined) this.#end(systemErrorCode(error))
    })
    socket.on("close", () => {
      if (this.#outgoing === undefined && socket === this.#socket) this.#end("ECONNRESET")
    })
    if (taken !== null && isReady(target, taken)) {
      // Don't send at once, because the field `#socket` is set only when this function has
      // returned.
      queueMicrotask(() => this.#claimAndSend(target))
      return socket
    }
    if (target.secure && taken !== null && !socket.connecting) this.#phase = "tls"
    else if (target.secure) {
      socket.once("connect", () => {
        this.#phase = "tls"
      })
    }
    socket.once(target.secure ? "secureConnect" : "connect", () => this.#claimAndSend(target))
    return socket
  }

  #claimAndSend(target: Target): void {
    if (this.#done) return
    clearTimeout(this.#connectTimer)
    this.#connected = true
    this.#phase = "claim"
    try {
      if (!this.#options.claim()) return this.#end("CLAIM_REFUSED")
    } catch (error) {
      return this.#end(errorCodeOrNull(error) === "STORE_FULL" ? "STORE_FULL" : "CLAIM_FAILED")
    }
    this.#phase = "send"
    try {
      this.#send(target)
    } catch (error) {
      this.#end(systemErrorCode(error))
    }
  }

  #send(target: Target): void {
    const { headers, body } = this.#request
    const bytes = Buffer.from(body, "utf8")
    // VS Code replaces `http.request` with a function that adds its own agent. That would ignore
    // this socket, and send the token over a new connection without TLS.
    const outgoing = new this.#http.ClientRequest({
      // Don't add `agent: false`: with `createConnection` it would open another connection.
      createConnection: () => this.#socket as Socket,
      method: "POST",
      host: target.hostname,
      port: target.port,
      path: target.path,
      setHost: false,
      // Node's own limit of 16 KiB is too small for some gateways, which add cookies and policies.
      maxHeaderSize: HEADER_BYTES_MAX,
      // If a proxy has folded a header, a strict parser drops the whole response, and the new
      // refresh token with it. Strict parsing guards against a second response on the same
      // connection, and here there is none.
      insecureHTTPParser: true,
      headers: {
        ...Object.fromEntries(headers),
        host: target.host,
        connection: "close",
        "content-length": bytes.length,
      },
    })
    this.#outgoing = outgoing
    outgoing.on("finish", () => {
      this.#bodySent = true
      if (this.#phase === "send") this.#phase = "response"
      this.#options.sent?.()
    })
    outgoing.on("response", (incoming) => this.#receive(incoming))
    outgoing.on("upgrade", () => this.#end("UNEXPECTED_UPGRADE"))
    outgoing.on("error", (error) => this.#end(systemErrorCode(error)))
    outgoing.on("close", () => this.#end("ECONNRESET"))
    outgoing.end(bytes)
  }

  #receive(incoming: IncomingMessage): void {
    this.#phase = "response"
    const headers = headersOf(incoming).map(([name, value]) => [name.toLowerCase(), value] as const)
    this.#head = { status: incoming.statusCode ?? 0, headers }
    incoming.on("data", (chunk: Buffer) => {
      const room = BODY_BYTES_MAX - this.#bytes
      this.#chunks.push(chunk.subarray(0, room))
      this.#bytes += Math.min(chunk.length, room)
      if (chunk.length > room) this.#end("BODY_TOO_LARGE")
    })
    incoming.on("end", () => this.#end(incoming.complete ? null : "ECONNRESET"))
    incoming.on("error", (error) => this.#end(systemErrorCode(error)))
  }

  #outOfTime(): void {
    // No byte was sent, so no response can be lost and we needn't wait longer.
    if (this.#phase !== "send" && this.#phase !== "response") return this.#end("TIMEOUT")
    const late = Date.now() - this.#startedAtMs - (this.#options.timeoutMs ?? RESPONSE_TIMEOUT_MS)
    const graceMs = late > CLOCK_JUMP_MS ? GRACE_AFTER_SLEEP_MS : GRACE_MS
    this.#timer = setTimeout(() => this.#end("TIMEOUT"), graceMs)
  }

  #end(code: string | null): void {
    if (this.#done) return
    this.#done = true
    clearTimeout(this.#timer)
    clearTimeout(this.#connectTimer)
    const isOfProxy = this.#usesProxy && !this.#connected
    const failure =
      code === null ? null : { phase: this.#phase, code: isOfProxy ? codeThroughProxy(code) : code }
    const response =
      this.#head === null
        ? null
        : {
            ...this.#head,
            body: new Uint8Array(Buffer.concat(this.#chunks)),
            complete: failure === null,
          }
    this.#resolve({
      startedAtMs: this.#startedAtMs,
      finishedAtMs: Date.now(),
      connected: this.#connected,
      bodySent: this.#bodySent,
      response,
      failure,
    })
    this.#outgoing?.destroy()
    this.#socket?.destroy()
  }
}

/**
 * Returns the short identifier of a system error. Never its message, which may quote what a server
 * sent.
 */
function systemErrorCode(error: unknown): string {
  const code = errorCodeOrNull(error)
  return code !== null && isCauseCode(code) ? code : "UNKNOWN"
}

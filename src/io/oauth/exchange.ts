/**
 * Sends the refresh request once and records what happened. `core/oauth/answers/outcome.ts` decides
 * what that means. Each request has a new connection of its own, without a pool, retries or
 * redirects. With any of those we couldn't know whether a byte was sent.
 */

import type { ClientRequest } from "node:http"
import type { Socket } from "node:net"
import { errorCodeOrNull } from "../../core/base/errors.ts"
import { ORDER_SEND_TIMEOUT_MS, RESPONSE_TIMEOUT_MS } from "../../core/refresh/timings.ts"
import { isCauseCode } from "../../core/oauth/cause.ts"
import type { Exchange, ExchangePhase, PreparedRequest } from "../../core/oauth/types.ts"
import type { ExchangeOptions, SendExchange } from "../../core/ports/token-endpoint.ts"
import { errorWithCode } from "../http/answer.ts"
import { chooseProxy, codeThroughProxy, openRequest } from "../http/connection.ts"
import { readResponse, type ReceivedResponse, TOKEN_BODY_BYTES_MAX } from "../http/read-response.ts"
import { parseTarget, type Target } from "../http/target.ts"
import { takeEarlyConnection } from "./early-connection.ts"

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
  readonly #request: PreparedRequest
  readonly #options: ExchangeOptions
  readonly #resolve: (exchange: Exchange) => void
  readonly #startedAtMs = Date.now()
  readonly #connection = new AbortController()
  #phase: ExchangePhase = "prepare"
  #usesProxy = false
  #connected = false
  #bodySent = false
  #done = false
  #timer: NodeJS.Timeout | undefined
  #connectTimer: NodeJS.Timeout | undefined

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
    const cancel = (): void => this.#stop("NOT_NEEDED")
    if (signal?.aborted) return cancel()
    signal?.addEventListener("abort", cancel)
    this.#timer = setTimeout(() => this.#outOfTime(), timeoutMs)
    // A refresh may not be sent over a later connection, so waiting for one only keeps the lock.
    this.#connectTimer = setTimeout(() => this.#end("TIMEOUT"), ORDER_SEND_TIMEOUT_MS)
    try {
      // A header that can't be sent is a wrong setting, so it must not look like a failed connection.
      const http = process.getBuiltinModule("node:http")
      for (const [name, value] of this.#request.headers) {
        http.validateHeaderName(name)
        http.validateHeaderValue(name, value)
      }
      this.#connect(target)
    } catch (error) {
      this.#end(systemErrorCode(error))
    }
  }

  #connect(target: Target): void {
    const { ahead, proxy = chooseProxy(this.#request.url) } = this.#options
    this.#phase = "connect"
    this.#usesProxy = proxy !== null && target.secure
    const early = ahead === undefined ? null : takeEarlyConnection(ahead, target)
    // These phases say that nothing was sent, so no late event of a socket may return to them.
    const enter = (phase: ExchangePhase): void => {
      if (!this.#connected) this.#phase = phase
    }
    const onSocket = (socket: Socket): void => {
      enter(target.secure && socket === early && !socket.connecting ? "tls" : "connect")
      if (target.secure) socket.once("connect", () => enter("tls"))
    }
    const headers = { ...Object.fromEntries(this.#request.headers), connection: "close" }
    const { signal } = this.#connection
    openRequest(target, { method: "POST", headers, proxy, signal, early, onSocket })
      .then((outgoing) => this.#claimAndSend(outgoing))
      .catch((error: NodeJS.ErrnoException) => {
        const isLookup = error.syscall === "getaddrinfo" || error.code === "ENOTFOUND"
        if (this.#phase === "connect" && isLookup) enter("dns")
        this.#end(systemErrorCode(error))
      })
  }

  #claimAndSend(outgoing: ClientRequest): void {
    if (this.#done) return
    clearTimeout(this.#connectTimer)
    this.#connected = true
    this.#phase = "claim"
    try {
      if (!this.#options.claim()) return this.#end("CLAIM_REFUSED")
    } catch (error) {
      return this.#end(errorCodeOrNull(error) === "STORE_FULL" ? "STORE_FULL" : "CLAIM_FAILED")
    }
    // The claim may have cancelled the exchange, which is then on record as not sent.
    if (this.#done) return
    this.#phase = "send"
    outgoing.on("finish", () => {
      this.#bodySent = true
      if (this.#phase === "send") this.#phase = "response"
      this.#options.sent?.()
    })
    outgoing.on("response", () => (this.#phase = "response"))
    const body = Buffer.from(this.#request.body, "utf8")
    outgoing.setHeader("content-length", body.length).end(body)
    readResponse(outgoing, TOKEN_BODY_BYTES_MAX, this.#connection.signal).then(
      (received) => {
        const code = received.error === null ? null : systemErrorCode(received.error)
        this.#end(code === "TOO_LARGE" ? "BODY_TOO_LARGE" : code, received)
      },
      (error: unknown) => this.#end(systemErrorCode(error)),
    )
  }

  /** Ends the exchange early, and keeps what has arrived of the response. */
  #stop(code: string): void {
    if (this.#isSending()) this.#connection.abort(errorWithCode(code))
    else this.#end(code)
  }

  #isSending(): boolean {
    return this.#phase === "send" || this.#phase === "response"
  }

  #outOfTime(): void {
    // No byte was sent, so no response can be lost and we needn't wait longer.
    if (!this.#isSending()) return this.#end("TIMEOUT")
    const late = Date.now() - this.#startedAtMs - (this.#options.timeoutMs ?? RESPONSE_TIMEOUT_MS)
    const graceMs = late > CLOCK_JUMP_MS ? GRACE_AFTER_SLEEP_MS : GRACE_MS
    this.#timer = setTimeout(() => this.#stop("TIMEOUT"), graceMs)
  }

  #end(code: string | null, received?: ReceivedResponse): void {
    if (this.#done) return
    this.#done = true
    clearTimeout(this.#timer)
    clearTimeout(this.#connectTimer)
    const isOfProxy = this.#usesProxy && !this.#connected
    const failure =
      code === null ? null : { phase: this.#phase, code: isOfProxy ? codeThroughProxy(code) : code }
    const response =
      received === undefined
        ? null
        : {
            status: received.status,
            headers: received.headers,
            body: new Uint8Array(received.body),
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
    this.#connection.abort()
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

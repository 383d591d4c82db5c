/**
 * Passes requests on to one API and adds the access token, for programs that can't fetch a token
 * themselves. Decides which headers are passed on, how long the API may be silent, and which
 * requests are sent again: after a 401, if the gateway has the whole body.
 */

import {
  type Agent,
  type ClientRequest,
  type IncomingMessage,
  request,
  type ServerResponse,
} from "node:http"
import { request as tlsRequest } from "node:https"
import type { Duplex } from "node:stream"
import { buffer } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"

import { usageError } from "#base/errors"
import { isLoopback } from "#oauth/loopback"
import { httpAgentForUrl } from "#http/connection"
import { attemptOfMessage } from "#http/answer"
import { addSystemAuthorities } from "#http/authorities"
import { requestHeaders, type TokenToSend } from "#http/authorization"
import { type Endpoint, endpointOf } from "#http/endpoint-pauses"
import { type Header, headersOf, forwardedHeaders } from "#http/headers"
import { type Attempt, RejectedTokens } from "#http/rejected-tokens"
import { defaultUserAgent } from "#http/user-agent"
import type { Session, Token } from "#api/types"
import { headerRewriter, OUTSIDE_PATH, upstreamPathPrefix } from "./api-addresses.ts"
import { problem, RequestProblem } from "./problem.ts"
import { drainRequestBody } from "./request.ts"

/** A body of up to this many bytes is kept for a second attempt. */
const KEPT_BYTES_MAX = 1_048_576
/** All requests together may keep this many bytes. */
const KEPT_BYTES_TOTAL_MAX = 33_554_432

/**
 * Requests with these methods need no length if they have no body (RFC 9110 §8.6). For other
 * methods the length 0 is sent.
 */
const WITHOUT_CONTENT = new Set(["GET", "HEAD", "DELETE", "OPTIONS", "TRACE"])
/**
 * Requests with these methods may be sent again after their connection broke (RFC 9110 §9.2.2). An
 * API may close an idle connection just when the next request arrives.
 */
const REPEATABLE = new Set(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"])
/** An API that doesn't know `Expect: 100-continue` gets the body after this time, in ms. */
const CONTINUE_MS = 1_000
/**
 * A browser would apply these headers to the gateway's host, which is 127.0.0.1 with all its ports.
 * The API's cookies would reach every other local program. Other headers would delete those
 * programs' cookies, or forbid `http:`.
 */
export const HOST_SCOPED_HEADERS: ReadonlySet<string> = new Set([
  "set-cookie",
  "clear-site-data",
  "strict-transport-security",
])

/** The gateway sets these headers itself. */
const OWN_HEADERS = ["content-length", "sec-websocket-protocol"]

export interface UpstreamOptions {
  readonly url: URL
  /** How long the API may be silent, in ms. */
  readonly silenceMs: number
}

/**
 * @throws QuorateError `USAGE` if this is not a URL, or if it would send the token in clear text.
 */
export function parseUpstream(text: string): URL {
  const url = URL.parse(text)
  const isSafe =
    url?.protocol === "https:" || (url?.protocol === "http:" && isLoopback(url.hostname))
  if (url !== null && isSafe && url.username === "" && url.search === "" && url.hash === "")
    return url
  const message =
    "--upstream must be an https: URL (http: on loopback), without user, query or fragment"
  throw usageError("USAGE", message)
}

/** The API's side of a WebSocket. */
interface JoinedSocket {
  readonly socket: Duplex
  /** The bytes that came after the response. */
  readonly head: Buffer
}

interface Signed {
  readonly token: TokenToSend
  /** The API's response to the same request, if it asked for another proof. */
  readonly refused: { readonly headers: readonly Header[] } | undefined
}

export class Upstream {
  readonly #session: Session
  readonly #options: UpstreamOptions
  readonly #base: string
  readonly #agent: Agent
  readonly #rejected: RejectedTokens<Token>
  #keptBytes = 0

  constructor(session: Session, options: UpstreamOptions) {
    const { href, pathname } = options.url
    this.#session = session
    this.#rejected = new RejectedTokens(session)
    this.#options = options
    this.#base = pathname.replace(/\/$/, "")
    this.#agent = httpAgentForUrl(href)
  }

  /**
   * Answers `incoming` with the API's response.
   *
   * @param asked the path and the query of the client's request.
   * @throws RequestProblem, QuorateError if the API didn't answer. Nothing was written to
   *   `outgoing` in that case.
   */
  async pass(incoming: IncomingMessage, outgoing: ServerResponse, asked: string): Promise<void> {
    if (asked.startsWith(OUTSIDE_PATH)) throw new RequestProblem(OUTSIDE_UPSTREAM)
    const gone = new AbortController()
    outgoing.once("close", () => gone.abort()).on("timeout", () => outgoing.destroy())
    const { signal } = gone
    const { silenceMs } = this.#options
    const bytes = contentLength(incoming)
    const isKept = bytes <= KEPT_BYTES_MAX && this.#keptBytes + bytes <= KEPT_BYTES_TOTAL_MAX
    this.#keptBytes += isKept ? bytes : 0
    try {
      outgoing.setTimeout(silenceMs)
      const body = isKept ? await buffer(incoming) : incoming
      // From here on the client may be silent. If it is still sending its body, the timeout of the
      // request to the API notices when nothing comes any more.
      outgoing.setTimeout(0)
      let isStreaming = false
      const stream = (to: ClientRequest): void => {
        isStreaming = true
        // A pipeline would end the client's connection if the API stops reading early. Then the
        // response could not be sent.
        incoming.pipe(to)
      }
      const send = (signed: Signed): Promise<IncomingMessage> =>
        this.#send(incoming, asked, signed, Buffer.isBuffer(body) ? body : stream, signal)
      const answer = await this.#signed(
        this.#endpointOf(incoming, asked),
        send,
        () => !isStreaming,
        signal,
      )
      forwardHead(answer, outgoing, headerRewriter(this.#options.url, incoming, asked))
      outgoing.setTimeout(silenceMs)
      await pipeline(answer, outgoing)
    } catch (error) {
      // If the response breaks off, the connection is cut. Otherwise the client would think that
      // the response is complete.
      if (!outgoing.headersSent && !outgoing.destroyed) throw error
      outgoing.destroy()
    } finally {
      this.#keptBytes -= isKept ? bytes : 0
      if (!incoming.complete) drainRequestBody(incoming)
    }
  }

  /**
   * Asks the API for a WebSocket.
   *
   * @param protocols the protocols that the client offers to the API.
   * @returns the API's response. Without `joined`, the API opened no WebSocket.
   * @throws as {@link pass}.
   */
  async upgrade(
    incoming: IncomingMessage,
    protocols: readonly string[],
    signal: AbortSignal,
  ): Promise<{ readonly answer: IncomingMessage; readonly joined: JoinedSocket | null }> {
    const named = protocols.length === 0 ? [] : ["sec-websocket-protocol", protocols.join(", ")]
    const own = ["connection", "upgrade", "upgrade", "websocket", ...named]
    let joined: JoinedSocket | null = null
    const asked = incoming.url ?? "/"
    const send = (signed: Signed): Promise<IncomingMessage> => {
      const sent = this.#open(incoming, asked, signed, own, signal)
      const answered = answerFromApi(sent, this.#options.silenceMs, (socket) => (joined = socket))
      sent.end()
      return answered
    }
    const answer = await this.#signed(this.#endpointOf(incoming, asked), send, () => true, signal)
    return { answer, joined }
  }

  close(): void {
    this.#agent.destroy()
  }

  /**
   * Sends a request with the token. Sends it again if the API refuses the token or its proof,
   * or has closed an idle connection.
   *
   * @param mayRepeat returns true while the request can be sent again.
   */
  async #signed(
    endpoint: Endpoint,
    sendOnce: (signed: Signed) => Promise<IncomingMessage>,
    mayRepeat: () => boolean,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    const send = (
      token: TokenToSend,
      refused?: IncomingMessage,
    ): Promise<Attempt<IncomingMessage>> =>
      sendOnce({ token, refused: refused && { headers: headersOf(refused) } }).then(
        attemptOfMessage,
        (error: NoAnswer) => {
          // Try again if the system's store may know the API's certificate authority.
          // The TLS handshake failed, so no byte of the request has been sent.
          const mayHelp = error.wasIdle === true || addSystemAuthorities(error.cause)
          if (!mayRepeat() || !mayHelp) throw error
          return send(token, refused)
        },
      )
    const wait = { signal }
    const token = await this.#session.getToken(wait)
    return this.#rejected.resend(token, await send(token), { endpoint, mayRepeat, send, wait })
  }

  /** Returns the path and the query at the API. */
  #pathOf(asked: string): string {
    return this.#base + asked.slice(upstreamPathPrefix(asked).length)
  }

  #endpointOf({ method }: IncomingMessage, asked: string): Endpoint {
    return endpointOf(method, this.#options.url.origin + this.#pathOf(asked))
  }

  async #send(
    incoming: IncomingMessage,
    asked: string,
    signed: Signed,
    body: Buffer | ((to: ClientRequest) => void),
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    const asksFirst = !Buffer.isBuffer(body) && incoming.headers.expect !== undefined
    const own = [...framingHeaders(incoming), ...(asksFirst ? ["expect", "100-continue"] : [])]
    const sent = this.#open(incoming, asked, signed, own, signal)
    const answered = answerFromApi(sent, this.#options.silenceMs)
    // An error may come while this waits for the API's wish.
    answered.catch(() => {})
    if (Buffer.isBuffer(body)) sent.end(body)
    else if (!asksFirst || (await wantsBody(sent))) body(sent)
    // The request is incomplete, so its connection can't be used again.
    else
      answered.then(
        (answer) => answer.once("end", () => sent.destroy()),
        () => {},
      )
    return answered
  }

  /**
   * Opens the request to the API, without a body.
   *
   * @param own headers that replace the ones that aren't passed on.
   */
  #open(
    incoming: IncomingMessage,
    asked: string,
    { refused, token }: Signed,
    own: readonly string[],
    signal: AbortSignal,
  ): ClientRequest {
    const { url } = this.#options
    const path = this.#pathOf(asked)
    const method = incoming.method ?? "GET"
    const target = { method, url: `${url.origin}${path}` }
    const signed = Object.entries(requestHeaders(token, target, refused)).flat()
    // A page's cookies may belong to other programs on this machine, because browsers send them to
    // every port.
    const foreign = incoming.headers.origin === undefined ? [] : ["cookie"]
    const kept = forwardedHeaders(incoming, [...OWN_HEADERS, ...foreign])
    const isNamed = kept.some(([name]) => name.toLowerCase() === "user-agent")
    const named = isNamed ? kept : [...Object.entries(defaultUserAgent()), ...kept]
    const headers = [...named.flat(), "host", url.host, ...signed, ...own]
    const open = url.protocol === "https:" ? tlsRequest : request
    return open(url, { agent: this.#agent, method, path, headers, signal })
  }
}

const OUTSIDE_UPSTREAM = problem(
  "NOT_FOUND",
  "the API linked to an address that is not below the URL of --upstream",
  "start the gateway with only the API's origin as --upstream",
)

function forwardHead(
  answer: IncomingMessage,
  outgoing: ServerResponse,
  rewrite: (name: string, value: string) => string,
): void {
  const mayCors = outgoing.hasHeader("access-control-allow-origin")
  for (const [written, value] of forwardedHeaders(answer)) {
    const name = written.toLowerCase()
    // The gateway decides which pages may read the response.
    if (mayCors && (name.startsWith("access-control-") || HOST_SCOPED_HEADERS.has(name))) continue
    outgoing.appendHeader(name, rewrite(name, value))
  }
  outgoing.writeHead(answer.statusCode ?? 502)
}

/**
 * Returns the length of the body, or infinity if the client doesn't say.
 *
 * @throws RequestProblem if the body has a coding that the API couldn't undo.
 */
function contentLength({ headers }: IncomingMessage): number {
  const coding = headers["transfer-encoding"]
  if (coding === undefined) return Number(headers["content-length"] ?? 0)
  if (coding.toLowerCase() === "chunked") return Infinity
  throw new RequestProblem(problem("INVALID_REQUEST", "Transfer-Encoding may only be chunked"))
}

/**
 * Returns the headers that tell the API where the body ends. The gateway sets them itself. An API
 * that misses the end would read the rest as the next request, on a connection that all clients
 * share.
 */
function framingHeaders(incoming: IncomingMessage): string[] {
  const { headers, method = "GET" } = incoming
  const bytes = contentLength(incoming)
  if (bytes === Infinity) return ["transfer-encoding", "chunked"]
  const isBare = headers["content-length"] === undefined && WITHOUT_CONTENT.has(method)
  return isBare ? [] : ["content-length", String(bytes)]
}

/** Returns false if the API answers before it wants the body. */
function wantsBody(sent: ClientRequest): Promise<boolean> {
  return new Promise((resolve) => {
    const late = setTimeout(resolve, CONTINUE_MS, true)
    const settle = (isWanted: boolean) => (): void => (clearTimeout(late), resolve(isWanted))
    sent.once("continue", settle(true)).once("response", settle(false)).once("close", settle(false))
  })
}

/** The API gave no response. */
interface NoAnswer extends Error {
  /** True if the request may be repeated, because its connection broke after it had been idle. */
  readonly wasIdle?: boolean
}

/**
 * @param join takes over the connection of a WebSocket. Absent if the request didn't ask for one.
 */
function answerFromApi(
  sent: ClientRequest,
  silenceMs: number,
  join?: (joined: JoinedSocket) => void,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const silent = problem("UPSTREAM_TIMEOUT", `the upstream sent no data for ${silenceMs} ms`)
    sent.setTimeout(silenceMs, () => sent.destroy(new RequestProblem(silent)))
    sent.once("response", resolve)
    if (join !== undefined)
      sent.once("upgrade", (answer, socket, head) => {
        socket.setTimeout(0)
        join({ socket, head })
        resolve(answer)
      })
    const fail = (why: string, cause?: Error): void => {
      const what = problem("UPSTREAM_UNREACHABLE", `no response from the upstream (${why})`)
      const wasIdle =
        sent.reusedSocket && REPEATABLE.has(sent.method) && /^(?:ECONNRESET|EPIPE)$/.test(why)
      reject(Object.assign(new RequestProblem(what), { cause, wasIdle }))
    }
    sent.on("error", (error: NodeJS.ErrnoException) =>
      error instanceof RequestProblem ? reject(error) : fail(error.code ?? "unknown", error),
    )
    // Without this handler, a request would end without an error if the API changes the protocol
    // although it wasn't asked to.
    sent.once("close", () => fail("closed"))
  })
}

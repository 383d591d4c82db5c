/**
 * The remote MCP server as the bridge sees it. Delivers the server's responses and its own
 * messages, and resumes a stream that breaks.
 */

import type { IncomingMessage } from "node:http"

import { longPause } from "#http/long-pause"
import {
  readEvents,
  isLegacySseStream,
  isWebPage,
  answerLostError,
  parseResponseMessages,
  refusalReason,
  StreamPosition,
} from "./answer.ts"
import { isJsonObject } from "#oauth/json"
import type { HttpClient, HttpRequest } from "./http-client.ts"
import {
  isAnswerTo,
  isRequest,
  type Message,
  declaredProtocolVersion,
  createBridgeMessage,
  RemoteError,
} from "./message.ts"
import { findAnswer, type ServerAnswer, RemoteSession } from "./remote-session.ts"
import { RequestHeaders } from "./request-headers.ts"
import { type ServerMessages, serverMessages } from "./server-messages.ts"

const BOTH_KINDS = ["accept", "application/json, text/event-stream"] as const
const JSON_BODY = ["content-type", "application/json"] as const
const EVENTS_ALONE = ["accept", "text/event-stream"] as const
/**
 * The pause before a call's stream is resumed for the first time, in ms, unless the server chooses
 * the pause.
 */
const RETRY_MS = 1_000
/** The shortest pause that the server can choose, in ms. */
const RETRY_MIN_MS = 100
/** How often a call's stream is resumed if no new event comes in between. */
const RESUMES_MAX = 5
/**
 * The error code with which a server says that it did nothing, because a header doesn't fit the
 * message (MCP 2026-07-28).
 */
const HEADER_MISMATCH = -32_020
/** The most pages of a tool list that are read to find one tool. */
const PAGES_MAX = 100
/** Statuses with which a server that only has the old SSE transport rejects a message. */
const NOT_POSTED = new Set([400, 404, 405])
const OLD_STREAM_MS = 3_000

export class RemoteServer {
  readonly #session: RemoteSession
  /** Gives a message to the client. Waits until there is room for more. */
  readonly #deliver: (message: Message) => Promise<void>
  readonly #headers = new RequestHeaders()
  readonly #ownMessages: ServerMessages

  constructor(http: HttpClient, deliver: (message: Message) => Promise<void>, startMs?: number) {
    this.#session = new RemoteSession(http, null, startMs)
    this.#deliver = deliver
    this.#ownMessages = serverMessages(this.#session, this.#open.bind(this), deliver)
  }

  /**
   * Sends one message, and delivers what comes back. Resolves when the server has answered a
   * request, or has accepted another message.
   *
   * @throws RemoteError; errors of the login; the signal's reason.
   */
  async send(message: Message, signal: AbortSignal): Promise<void> {
    let answer = await this.#post(message, signal)
    if (isHeaderMismatch(answer, message) && (await this.#learnAgain(message, signal))) {
      answer = await this.#post(message, signal)
    }
    // After this message the client sends its first call, and the server may ask a question at
    // once. So wait until the stream for the server's questions is open.
    if (message.method === "notifications/initialized") await this.#ownMessages.listen()
    else if (this.#ownMessages.hasBegun() && message.method !== "initialize")
      void this.#ownMessages.listen()
    await this.#deliverAnswer(answer, message, signal)
  }

  async close(): Promise<void> {
    this.#ownMessages.close()
    await this.#session.close(this.#versionHeader())
  }

  #post(message: Message, signal: AbortSignal): Promise<ServerAnswer> {
    const own =
      declaredProtocolVersion(message) === null && message.method !== "initialize"
        ? this.#versionHeader()
        : []
    const headers = [BOTH_KINDS, JSON_BODY, ...own, ...this.#headers.headersFor(message)]
    return this.#session.send({ method: "POST", headers, message, signal })
  }

  /**
   * Asks for the tool list again, because the client calls a tool whose current description this
   * program doesn't know.
   *
   * @returns false if the list doesn't have the tool.
   */
  async #learnAgain({ params }: Message, signal: AbortSignal): Promise<boolean> {
    const { _meta, name } = params
    let cursor: unknown
    for (let page = 0; page < PAGES_MAX; page += 1) {
      const params = { _meta, cursor }
      const request = createBridgeMessage({ id: `quorate-${page}`, method: "tools/list", params })
      const answer = await findAnswer(await this.#post(request, signal), request)
      const { nextCursor, tools } = answer?.result ?? {}
      if (!Array.isArray(tools)) return false
      this.#headers.learn(tools)
      if (tools.some((tool) => isJsonObject(tool) && tool["name"] === name)) return true
      if (typeof nextCursor !== "string") return false
      cursor = nextCursor
    }
    return false
  }

  #versionHeader(): HttpRequest["headers"] {
    const { version } = this.#session
    return version === null ? [] : [["mcp-protocol-version", version]]
  }

  /** Delivers everything that answers `message`. */
  async #deliverAnswer(
    { head, text }: ServerAnswer,
    message: Message,
    signal: AbortSignal,
  ): Promise<void> {
    const { statusCode: status = 0 } = head
    const tell = async (next: Message): Promise<boolean> => {
      const isAnswer = isRequest(message) && isAnswerTo(next, message)
      if (isAnswer) this.#learnFrom(message, next)
      await this.#deliver(next)
      return isAnswer
    }
    if (text === null) return this.#readStream(head, message, signal, tell)
    if (status >= 200 && status < 300 && !isRequest(message)) return
    const answers = parseResponseMessages(text)
    let isAnswered = false
    for (const next of answers) {
      if (next.method !== null || next.id !== null) isAnswered = (await tell(next)) || isAnswered
    }
    if (isAnswered) return
    const isFirst = message.method === "initialize" && NOT_POSTED.has(status)
    if (isFirst && (await this.#hasOldTransport(signal))) throw new RemoteError(OLD_TRANSPORT, true)
    if (isWebPage(text) && status < 500) throw new RemoteError(WEB_PAGE, true)
    if (status < 300) throw new RemoteError("the MCP server did not respond to the request")
    const reason = answers[0]?.error ?? refusalReason(text)
    throw new RemoteError(
      `the MCP server rejected the request (HTTP ${status})${reason === "" ? "" : `: ${reason}`}`,
    )
  }

  /**
   * Reads the stream that answers a request. If the stream breaks, resumes it if the server can do
   * that.
   */
  async #readStream(
    first: IncomingMessage,
    message: Message,
    signal: AbortSignal,
    tell: (next: Message) => Promise<boolean>,
  ): Promise<void> {
    const position = new StreamPosition()
    let answer = first
    for (let silent = 0; silent < RESUMES_MAX; silent += 1) {
      const before = position.lastEventId
      for await (const next of readEvents(answer, position)) {
        if (await tell(next)) return void answer.destroy()
      }
      signal.throwIfAborted()
      if (!isRequest(message)) return
      const isOver = position.lastEventId === null || declaredProtocolVersion(message) !== null
      if (isOver) break
      if (position.lastEventId !== before) silent = 0
      const waitMs = position.retryMs ?? RETRY_MS * 2 ** silent
      await longPause(Math.max(waitMs, RETRY_MIN_MS), { signal })
      const { head, text } = await this.#open(signal, position.lastEventId)
      answer = head
      if (text !== null) break
    }
    answer.destroy()
    throw answerLostError()
  }

  #open(signal: AbortSignal, lastEventId: string | null): Promise<ServerAnswer> {
    const last = lastEventId === null ? [] : [["last-event-id", lastEventId] as const]
    const headers = [EVENTS_ALONE, ...this.#versionHeader(), ...last]
    return this.#session.send({ method: "GET", headers, signal })
  }

  #learnFrom({ method }: Message, answer: Message): void {
    if (method === "initialize") this.#session.agreedOn(answer)
    const tools = answer.result?.["tools"]
    if (method === "tools/list" && Array.isArray(tools)) this.#headers.learn(tools)
  }

  /** True if the server has only the SSE transport of 2024-11-05, which begins with a GET. */
  async #hasOldTransport(signal: AbortSignal): Promise<boolean> {
    const soon = AbortSignal.any([signal, AbortSignal.timeout(OLD_STREAM_MS)])
    try {
      const { head, text } = await this.#open(soon, null)
      return text === null && (await isLegacySseStream(head))
    } catch {
      signal.throwIfAborted()
      return false
    }
  }
}

function isHeaderMismatch({ text }: ServerAnswer, message: Message): boolean {
  if (message.method !== "tools/call" || text === null) return false
  return parseResponseMessages(text).some(
    (next) => isAnswerTo(next, message) && next.errorCode === HEADER_MISMATCH,
  )
}

const OLD_TRANSPORT =
  "this MCP server has only the old SSE transport, which MCP has deprecated; ask for its newer address, which often ends in /mcp"
const WEB_PAGE =
  "the response is a web page, not from the MCP server: if this network requires you " +
  "to sign in, do that in a browser; otherwise check the server's address"

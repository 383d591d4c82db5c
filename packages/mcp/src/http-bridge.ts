/**
 * Lets clients that are configured with a URL use a remote MCP server. `bridge.ts` does this for
 * clients that start a program. Messages pass unchanged, except that hidden tools are left out.
 * This file decides which session a request belongs to. It also hides that the server wants a
 * login, because a client would begin its own.
 */

import type { IncomingMessage, ServerResponse } from "node:http"
import { pipeline } from "node:stream/promises"

import { type Header, forwardedHeaders } from "#http/headers"
import {
  answerLostError,
  lostResponseEvent,
  type PassedStream,
  passEvents,
  readText,
} from "./answer.ts"
import { errorText } from "./bridge.ts"
import { type EarlyStream, openEarly } from "./early-stream.ts"
import { type IsIgnored, rejectHiddenToolCall, readVisibleTools } from "./hidden-tools.ts"
import type { HttpClient, HttpRequest } from "./http-client.ts"
import {
  errorAnswer,
  isRequest,
  type Message,
  type MessageId,
  readMessages,
  RemoteError,
} from "./message.ts"
import { type ServerAnswer, RemoteSession, MCP_SESSION_HEADER } from "./remote-session.ts"

/**
 * Headers of clients that are not passed on. This program keeps the cookies itself, because some
 * clients keep none.
 */
const NOT_TO_SERVER = ["accept-encoding", "content-length", "cookie", MCP_SESSION_HEADER]
const NOT_TO_CLIENT = ["content-length", "set-cookie", "www-authenticate", MCP_SESSION_HEADER]
const EVENTS_TYPE = { "content-type": "text/event-stream" }
const JSON_TYPE = { "content-type": "application/json" }
const EVENTS_ALONE = ["accept", "text/event-stream"] as const
/** The early GET request gets the headers of the client's POST request, except these two. */
const isPassedOn = ([name]: Header): boolean => !/^(?:accept|content-type)$/i.test(name)
/**
 * How many sessions are remembered. When the server forgets one of them, this program begins it
 * again. For older sessions the client has to do that, as after a restart of this program.
 */
const SESSIONS_MAX = 1_000

const BATCH = "batch requests are not supported while tools are hidden"

interface ClientSession {
  readonly remote: RemoteSession
  /** The server's event stream, which is opened before the client asks for it. */
  early: EarlyStream | null
}

export class HttpBridge {
  readonly #http: HttpClient
  readonly #isIgnored: IsIgnored | undefined
  /** The sessions by the names that the clients use. */
  readonly #sessions = new Map<string, ClientSession>()
  /**
   * Requests whose stream ended without the response, by the place where their client can resume
   * the stream.
   */
  readonly #interrupted = new Map<string, MessageId>()

  /** @param isIgnored tells which tools clients neither see nor call. */
  constructor(http: HttpClient, isIgnored?: IsIgnored) {
    this.#http = http
    this.#isIgnored = isIgnored
  }

  /**
   * @param query the query of the client's request. It is passed on, except for parameters that the
   *   server's URL already has.
   */
  async answer(incoming: IncomingMessage, outgoing: ServerResponse, query: string): Promise<void> {
    const { headers, method = "" } = incoming
    if (!isMethod(method)) return void outgoing.writeHead(405).end()
    const gone = new AbortController()
    outgoing.once("close", () => gone.abort())
    const text = await readText(incoming)
    const [first, ...others] = readMessages(text) ?? []
    if (first === undefined && method === "POST") return void outgoing.writeHead(400).end()
    const message = first && { ...first, text }
    const name = headers[MCP_SESSION_HEADER]?.toString() ?? null
    const known = this.#sessions.get(name ?? "")
    const session = known?.remote ?? new RemoteSession(this.#http, name)
    const own = forwardedHeaders(incoming, NOT_TO_SERVER)
    const lastEventId = headers["last-event-id"]?.toString() ?? null
    const resumed = this.#interrupted.get(`${name} ${lastEventId}`)
    this.#interrupted.delete(`${name} ${lastEventId}`)
    try {
      if (this.#isIgnored !== undefined && others.length > 0) throw new RemoteError(BATCH)
      if (message !== undefined) rejectHiddenToolCall(message, this.#isIgnored)
      const isListening = method === "GET" && lastEventId === null
      const early = isListening ? await known?.early?.take() : null
      const request = { method, headers: own, message, query, signal: gone.signal }
      const answer = early ?? (await session.send(request))
      if (method === "DELETE") this.#forget(name ?? "")
      if (known !== undefined && message?.method === "notifications/initialized") {
        known.early ??= openEarly(session, [...own.filter(isPassedOn), EVENTS_ALONE])
        await known.early.opened
      }
      if (resumed !== undefined && answer.text !== null) throw answerLostError()
      const named = name ?? this.#remember(session)
      if (this.#isIgnored === undefined || message?.method !== "tools/list") {
        const id = resumed ?? (message?.method == null ? null : message.id)
        const interrupted = (at: string): void => this.#rememberRequest(`${named} ${at}`, id)
        const stream = id === null ? null : { id, lastEventId, interrupted }
        return await reply(answer, outgoing, named, stream)
      }
      const shown = await readVisibleTools(answer, message, this.#isIgnored)
      if (named !== null) outgoing.setHeader(MCP_SESSION_HEADER, named)
      outgoing.writeHead(answer.head.statusCode ?? 502, JSON_TYPE).end(shown)
    } catch (error) {
      if (outgoing.headersSent || gone.signal.aborted) outgoing.destroy()
      else if (resumed !== undefined)
        outgoing.writeHead(200, EVENTS_TYPE).end(lostResponseEvent(resumed))
      else replyWithError(error, message, outgoing)
    }
  }

  close(): void {
    for (const name of this.#sessions.keys()) this.#forget(name)
    this.#http.close()
  }

  #forget(name: string): void {
    this.#sessions.get(name)?.early?.close()
    this.#sessions.delete(name)
  }

  #rememberRequest(place: string, id: MessageId | null): void {
    const [oldest = ""] = this.#interrupted.keys()
    if (this.#interrupted.size >= SESSIONS_MAX) this.#interrupted.delete(oldest)
    if (id !== null) this.#interrupted.set(place, id)
  }

  #remember(remote: RemoteSession): string | null {
    const { name } = remote
    if (name === null) return null
    const [oldest = ""] = this.#sessions.keys()
    if (this.#sessions.size >= SESSIONS_MAX) this.#forget(oldest)
    this.#sessions.set(name, { remote, early: null })
    return name
  }
}

async function reply(
  { head, text }: ServerAnswer,
  outgoing: ServerResponse,
  session: string | null,
  stream: PassedStream | null,
): Promise<void> {
  for (const [name, value] of forwardedHeaders(head, NOT_TO_CLIENT))
    outgoing.appendHeader(name, value)
  if (session !== null) outgoing.setHeader(MCP_SESSION_HEADER, session)
  outgoing.writeHead(head.statusCode ?? 502)
  if (text !== null) return void outgoing.end(text)
  outgoing.flushHeaders()
  await pipeline(stream === null ? head : passEvents(head, stream), outgoing)
}

/**
 * Answers with an error in the client's own protocol, as `bridge.ts` does. The client shows such an
 * error to the user.
 */
function replyWithError(
  error: unknown,
  message: Message | undefined,
  outgoing: ServerResponse,
): void {
  if (message === undefined || !isRequest(message)) return void outgoing.writeHead(502).end()
  outgoing.writeHead(200, JSON_TYPE)
  outgoing.end(errorAnswer(message.id, errorText(error)))
}

function isMethod(method: string): method is HttpRequest["method"] {
  return ["DELETE", "GET", "POST"].includes(method)
}

/**
 * A client's session with the remote MCP server (Streamable HTTP, protocols 2025-03-26 to
 * 2026-07-28). This file decides what happens if the server is just starting or has forgotten the
 * session. A request that the server may have accepted is never sent again, because a tool may have
 * run.
 */

import type { IncomingMessage } from "node:http"
import { setTimeout as pause } from "node:timers/promises"

import { readEvents, isEventStream, parseResponseMessages, readText } from "./answer.ts"
import type { HttpClient, HttpRequest } from "./http-client.ts"
import { isAnswerTo, type Message, RemoteError } from "./message.ts"

interface SessionRequest extends Omit<HttpRequest, "body"> {
  /** The body of a POST. */
  readonly message?: Message | undefined
}

/** A request with a message, which the server may answer. */
type Post = SessionRequest & { readonly message: Message }

export interface ServerAnswer {
  readonly head: IncomingMessage
  /** Null for a stream of events, which was not read yet. */
  readonly text: string | null
}

/** Returns the response to `request`, and reads no further. Undefined if there is none. */
export async function findAnswer(
  { head, text }: ServerAnswer,
  request: Message,
): Promise<Message | undefined> {
  for await (const next of text === null ? readEvents(head) : parseResponseMessages(text))
    if (isAnswerTo(next, request)) return next
  return undefined
}

export const MCP_SESSION_HEADER = "mcp-session-id"
const RETRY_MS = 500
const RETRY_MAX_MS = 4_000
/** How long the server may take to end the session after the client has gone, in ms. */
const GOODBYE_MS = 1_000
/**
 * How long a server may take to start, in ms. Clients don't ask again by themselves after an error.
 */
const START_MS = 25_000
/**
 * How long a call waits for a server that is just starting, in ms. The user waits for its result,
 * and can repeat it.
 */
const CALL_MS = 5_000
const STARTING_STATUSES = new Set([429, 502, 503, 504])
/**
 * Errors after which a request that changes nothing is sent again. After some of them the server
 * may have received the request.
 */
const CONNECTION_ERRORS =
  /^(?:ECONNREFUSED|ECONNRESET|EPIPE|EAI_AGAIN|ENETUNREACH|EHOSTUNREACH|ETIMEDOUT)$/
/** Requests that clients send by themselves when they start. */
const STARTUP_METHODS = /^(?:initialize|ping|server\/discover|.+\/list)$/
/** Requests that change nothing at the server. */
const READ_ONLY_METHODS = /^(?:initialize|ping|server\/discover|.+\/(?:list|read|get))$/

export class RemoteSession {
  readonly #http: HttpClient
  readonly #startMs: number
  readonly #closed = new AbortController()
  /** The server's name for the session. Null if it has none, or if there is no session yet. */
  name: string | null
  /** How the session began. Another session can begin in the same way. */
  #greeting: readonly Post[] = []
  #hasBegun = false
  #beginning: Promise<void> | null = null
  /** When each call came that waits until the session has begun. */
  readonly #waitingSince = new Map<Message, number>()
  /** Resolves when the greeting is over. The server must have it before the first call. */
  #greetingOver: Promise<unknown> = Promise.resolve()
  /**
   * The protocol version that the server agreed on when the session began. Null if the client names
   * the version in each request.
   */
  version: string | null = null

  /** @param name the name of a session that the client already has. */
  constructor(http: HttpClient, name: string | null = null, startMs: number = START_MS) {
    this.#http = http
    this.name = name
    this.#startMs = startMs
  }

  /** @throws RemoteError; errors of the login; the signal's reason. */
  send(request: SessionRequest): Promise<ServerAnswer> {
    const { message } = request
    if (message === undefined) return this.#send(request)
    const kept = { ...request, message, signal: this.#closed.signal }
    const isFirst = message.method === "initialize"
    const answer = isFirst ? this.#greet(request) : this.#sendForUser({ ...request, message })
    if (!isFirst && message.method !== "notifications/initialized") return answer
    const keep = (): void =>
      void (this.#greeting = isFirst ? [kept] : [...this.#greeting.slice(0, 1), kept])
    this.#greetingOver = answer.then(keep, keep)
    return answer
  }

  /** Remembers the protocol's version in the server's response to the greeting. */
  agreedOn(answer: Message | undefined): void {
    const version = answer?.result?.["protocolVersion"]
    this.version = typeof version === "string" ? version : null
  }

  /** Ends the session, so that the server doesn't have to keep it until it expires. */
  async close(headers: HttpRequest["headers"]): Promise<void> {
    this.#closed.abort()
    if (this.name !== null) {
      const signal = AbortSignal.timeout(GOODBYE_MS)
      await this.#send({ method: "DELETE", headers, signal }).catch(() => {})
    }
    this.#http.close()
  }

  async #greet(request: SessionRequest): Promise<ServerAnswer> {
    this.#hasBegun = false
    const answer = await this.#send(request)
    this.#hasBegun = answer.head.statusCode === 200
    if (this.#hasBegun) this.name = sessionIdIn(answer.head)
    return answer
  }

  /** Marks the message as one that a user waits for, unless the client asks for it by itself. */
  async #sendForUser(request: Post): Promise<ServerAnswer> {
    const { message } = request
    const isCall = message.id !== null && !STARTUP_METHODS.test(message.method ?? "")
    if (isCall && !this.#hasBegun) this.#waitingSince.set(message, performance.now())
    try {
      return await this.#sendInSession(request)
    } finally {
      this.#waitingSince.delete(message)
    }
  }

  async #sendInSession(request: Post): Promise<ServerAnswer> {
    await this.#greetingOver
    request.signal.throwIfAborted()
    await (this.#hasBegun ? this.#beginning : this.#beginAgain())
    const used = this.name
    const answer = await this.#send(request)
    const mayRepeat = used !== null && this.#greeting.length > 0
    if (!mayRepeat || !isForgotten(answer, request.message)) return answer
    await (this.name === used ? this.#beginAgain() : this.#beginning)
    return this.#send(request)
  }

  /**
   * Begins a session in place of one that the server has forgotten or never began. The client
   * doesn't notice.
   */
  #beginAgain(): Promise<void> {
    this.#beginning ??= this.#repeatGreeting().finally(() => void (this.#beginning = null))
    return this.#beginning
  }

  async #repeatGreeting(): Promise<void> {
    const [first, initialized] = this.#greeting
    if (first === undefined) return
    const greeted = await this.#greet(first)
    if (!this.#hasBegun) return
    this.agreedOn(await findAnswer(greeted, first.message))
    if (initialized !== undefined) await this.#send(initialized)
  }

  async #send({ message, ...request }: SessionRequest): Promise<ServerAnswer> {
    const { method = "" } = message ?? {}
    const isRead = READ_ONLY_METHODS.test(method ?? "")
    const own =
      this.name === null || method === "initialize"
        ? []
        : [[MCP_SESSION_HEADER, this.name] as const]
    const sent = { ...request, headers: [...request.headers, ...own], body: message?.text }
    const endsAt = message === undefined ? 0 : performance.now() + this.#startMs
    for (let waitMs = RETRY_MS; ; waitMs = Math.min(waitMs * 2, RETRY_MAX_MS)) {
      const callsEndAt = [...this.#waitingSince.values()].map((since) => since + CALL_MS)
      const mayWait = performance.now() + waitMs < Math.min(endsAt, ...callsEndAt)
      const head = await this.#request(sent).catch((error: unknown) => {
        const { code = "" } = error as { readonly code?: string }
        if (mayWait && (isRead ? CONNECTION_ERRORS.test(code) : code === "ECONNREFUSED"))
          return null
        throw error
      })
      const isStarting = isRead && mayWait && STARTING_STATUSES.has(head?.statusCode ?? 0)
      if (head !== null && !isStarting) {
        const { statusCode: status = 0 } = head
        if (isEventStream(head) && status === 200) return { head, text: null }
        const text = await readText(head)
        return { head, text: status < 300 ? text : this.#http.withoutOwnSecrets(text) }
      }
      head?.destroy()
      await pause(waitMs, undefined, { signal: request.signal })
    }
  }

  async #request(request: HttpRequest): Promise<IncomingMessage> {
    try {
      return await this.#http.send(request)
    } catch (error) {
      request.signal.throwIfAborted()
      const { code } = error as NodeJS.ErrnoException
      if (typeof code !== "string" || "kind" in (error as object)) throw error
      const message = `the MCP server cannot be reached (${code})`
      throw Object.assign(new RemoteError(message, true), { code })
    }
  }
}

function sessionIdIn({ headers }: IncomingMessage): string | null {
  const id = headers[MCP_SESSION_HEADER]
  return typeof id === "string" && /^[\x21-\x7e]+$/.test(id) ? id : null
}

/**
 * True if the server doesn't know the session. It should answer 404 then. After a 400 it has done
 * nothing either, unless it rejects this very request for another reason.
 */
function isForgotten({ head: { statusCode }, text }: ServerAnswer, message: Message): boolean {
  if (statusCode === 404 || statusCode === 410) return true
  if (statusCode !== 400) return false
  const own = parseResponseMessages(text ?? "").find((reply) => isAnswerTo(reply, message))
  return own === undefined || /\bsession\b/i.test(own.error ?? "")
}

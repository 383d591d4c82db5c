/**
 * Connects a client that starts its MCP servers as programs with a remote server. The messages are
 * lines on stdin and stdout. Every request of the client gets a response, if necessary an error.
 */

import { EventEmitter, once } from "node:events"
import type { Readable, Writable } from "node:stream"

import { isQuorateError } from "#base/errors"
import { type IsIgnored, nameOfTool, rejectHiddenToolCall, withoutTools } from "./hidden-tools.ts"
import type { HttpClient } from "./http-client.ts"
import {
  errorAnswer,
  isRequest,
  type Message,
  MESSAGE_MAX,
  type MessageId,
  declaredProtocolVersion,
  readMessages,
  RemoteError,
} from "./message.ts"
import { ServerWithCache } from "./kept-answers.ts"
import type { LoginFolder } from "./login-folder.ts"
import { hasInvalidHeaders } from "./request-headers.ts"

/** Error codes of JSON-RPC. */
const NO_JSON = -32_700
const INVALID_REQUEST = -32_600
/**
 * How long requests in progress may take after the client has gone, in ms. Clients wait only a
 * short time for their programs to end.
 */
const LAST_ANSWERS_MS = 1_000

/**
 * The longest response that a client gets from its program, in bytes. The MCP SDK for TypeScript
 * closes the connection at 10 MB, which includes the beginning of the next message.
 */
const ANSWER_BYTES_MAX = 10 * 1_048_576 - 65_536

export interface BridgeOptions {
  readonly input: Readable
  readonly output: Writable
  readonly http: HttpClient
  /** Tells which tools the client neither sees nor calls. */
  readonly isIgnored?: IsIgnored | undefined
  /**
   * Where the server's last answers are cached, for clients that don't wait until the user has
   * logged in.
   */
  readonly folder?: LoginFolder | undefined
  /** Tells the user what no response can say. */
  readonly tellUser: (text: string) => void
}

interface Pending {
  readonly message: Message
  readonly cancel: AbortController
}

/** Works until the client closes `input` or stops reading `output`. */
export async function bridge(options: BridgeOptions): Promise<void> {
  const { input, output } = options
  // If writing fails, the client no longer reads, so it has gone.
  output.on("error", () => input.destroy())
  const client = new Client(options)
  try {
    for await (const line of linesOf(input)) await client.receiveLine(line)
  } catch (error) {
    if (!input.destroyed) throw error
  } finally {
    await client.close()
  }
}

class Client {
  readonly #options: BridgeOptions
  readonly #server: ServerWithCache
  readonly #pending = new Map<MessageId, Pending>()
  readonly #closed = new AbortController()
  /** The total length of the messages in progress, in characters. */
  #charactersInProgress = 0
  readonly #events = new EventEmitter<{ answered: [] }>()
  /**
   * Resolves when the last notification was sent. The server must have `initialized` before the
   * first call.
   */
  #lastNotification: Promise<void> = Promise.resolve()

  constructor(options: BridgeOptions) {
    this.#options = options
    const { http, folder = null } = options
    this.#server = new ServerWithCache(http, (message) => this.#deliver(message), folder)
  }

  /** Resolves when there is room for the next line. */
  async receiveLine(line: string | null): Promise<void> {
    if (line === null) return this.#write(errorAnswer(null, TOO_LONG, INVALID_REQUEST))
    if (line === "") return
    const messages = readMessages(line)
    if (messages === null) return this.#write(errorAnswer(null, "this line is not JSON", NO_JSON))
    for (const message of messages) {
      while (this.#charactersInProgress > MESSAGE_MAX) await once(this.#events, "answered")
      void this.#forward(message)
    }
  }

  /**
   * Called when the client has gone, or has sent everything. Requests in progress get a moment to
   * finish.
   */
  async close(): Promise<void> {
    const signal = AbortSignal.timeout(LAST_ANSWERS_MS)
    while (this.#pending.size > 0 && !signal.aborted) {
      await once(this.#events, "answered", { signal }).catch(() => {})
    }
    this.#closed.abort()
    await this.#server.close()
  }

  async #forward(message: Message): Promise<void> {
    const { method, params, text } = message
    if (method === "notifications/cancelled" && this.#cancelRequest(params["requestId"])) return
    const cancel = new AbortController()
    const signal = AbortSignal.any([cancel.signal, this.#closed.signal])
    const before = this.#lastNotification
    if (isRequest(message)) this.#pending.set(message.id, { message, cancel })
    this.#charactersInProgress += text.length
    const sent = before.then(() => this.#send(message, signal))
    if (!isRequest(message)) this.#lastNotification = sent
    await sent
    if (isRequest(message)) this.#pending.delete(message.id)
    this.#charactersInProgress -= text.length
    this.#events.emit("answered")
  }

  /** Never fails. The client gets the error as a response, or the user reads it. */
  async #send(message: Message, signal: AbortSignal): Promise<void> {
    try {
      rejectHiddenToolCall(message, this.#options.isIgnored)
      await this.#server.send(message, signal)
    } catch (error) {
      if (signal.aborted) return
      const text = errorText(error)
      if (isRequest(message)) await this.#write(errorAnswer(message.id, text))
      else this.#options.tellUser(text)
    }
  }

  /**
   * Cancels a request by closing its connection, as the protocol has it since 2026-07-28. Returns
   * false if the request uses an older protocol, because the server then also needs the client's
   * own message. A call that still waits for a login is never sent.
   */
  #cancelRequest(id: unknown): boolean {
    const pending = this.#pending.get(id as MessageId)
    pending?.cancel.abort()
    return pending !== undefined && declaredProtocolVersion(pending.message) !== null
  }

  async #deliver(message: Message): Promise<void> {
    const request = message.id === null ? undefined : this.#pending.get(message.id)?.message
    const bytes = Buffer.byteLength(message.text)
    if (message.method === null && bytes > ANSWER_BYTES_MAX)
      return this.#write(errorAnswer(message.id, tooLongFor(bytes)))
    if (request?.method !== "tools/list") return this.#write(message.text)
    return this.#write(withoutTools(message, (tool) => this.#isHidden(tool, request)))
  }

  #isHidden(tool: unknown, request: Message): boolean {
    return (
      this.#options.isIgnored?.(nameOfTool(tool)) === true ||
      // Older protocols know no such headers.
      (declaredProtocolVersion(request) !== null && hasInvalidHeaders(tool))
    )
  }

  async #write(text: string): Promise<void> {
    const { output } = this.#options
    if (output.write(`${text}\n`) || output.destroyed) return
    await once(output, "drain", { signal: this.#closed.signal }).catch(() => {})
  }
}

/**
 * Puts an error into words. If an error is unexpected, only its kind is named, because its text may
 * contain a secret.
 */
export function errorText(error: unknown): string {
  if (isQuorateError(error)) {
    return error.hint === undefined ? error.message : `${error.message}; ${error.hint}`
  }
  return error instanceof RemoteError ? error.message : `internal error (${(error as Error).name})`
}

const tooLongFor = (bytes: number): string =>
  `the response is ${Math.ceil(bytes / 1e6)} MB, but clients accept at most 10 MB ` +
  "over stdio. A client that is connected by URL gets the whole response"

const TOO_LONG = `a message must not exceed ${MESSAGE_MAX / 1_048_576} MB`

/**
 * The lines of a stream without their line ends. A line that is too long is dropped, and null is
 * returned in its place.
 */
async function* linesOf(input: Readable): AsyncGenerator<string | null> {
  let parts: string[] = []
  let length = 0
  for await (const chunk of input.setEncoding("utf8") as AsyncIterable<string>) {
    const [first = "", ...others] = chunk.split("\n")
    const add = (part: string): void => {
      length += part.length
      if (length <= MESSAGE_MAX) parts.push(part)
      else parts = []
    }
    add(first)
    for (const part of others) {
      yield length > MESSAGE_MAX ? null : parts.join("").trim()
      parts = []
      length = 0
      add(part)
    }
  }
  if (length > 0 && length <= MESSAGE_MAX) yield parts.join("").trim()
}

/**
 * Reads the responses of an MCP server over HTTP, which are either one JSON text or a stream of
 * events. Limits the length of each message.
 */

import type { IncomingMessage } from "node:http"

import { createParser } from "eventsource-parser"

import { tryOrNull } from "#base/errors"
import {
  errorAnswer,
  type Message,
  MESSAGE_MAX,
  type MessageId,
  readMessages,
  RemoteError,
} from "./message.ts"

/** The longest reason for a rejected request that is kept, in characters. The rest is dropped. */
const REASON_MAX = 300

/** Where a stream can be resumed. A new one is the beginning. */
export class StreamPosition {
  /** Null if the server gave its events no ids. Events that were lost then stay lost. */
  lastEventId: string | null = null
  /** How long the server asks clients to wait before they resume, in ms. */
  retryMs: number | null = null
}

export function isEventStream({ headers }: IncomingMessage): boolean {
  return (headers["content-type"] ?? "").startsWith("text/event-stream")
}

/**
 * @throws RemoteError if the response is too long or the connection broke; the signal's reason if
 *   the request was aborted.
 */
export async function readText(answer: IncomingMessage): Promise<string> {
  const parts: string[] = []
  let length = 0
  try {
    for await (const part of answer.setEncoding("utf8") as AsyncIterable<string>) {
      length += part.length
      if (length > MESSAGE_MAX) throw tooLargeError()
      parts.push(part)
    }
  } catch (error) {
    throw isBroken(error) ? answerLostError() : error
  }
  return parts.join("")
}

/**
 * Yields the messages of a stream as they come. Ends with the connection, even if the connection
 * broke. `position` then says where to resume the stream.
 *
 * @throws RemoteError if a message is too long; the signal's reason if the request was aborted.
 */
export async function* readEvents(
  answer: IncomingMessage,
  position: StreamPosition = new StreamPosition(),
): AsyncGenerator<Message> {
  const read = eventReader(position)
  try {
    for await (const part of answer.setEncoding("utf8") as AsyncIterable<string>) yield* read(part)
  } catch (error) {
    if (!isBroken(error)) throw error
  }
}

/** A stream that a client reads by itself. */
export interface PassedStream {
  /** The request that the server has to answer in the stream. */
  readonly id: MessageId
  /** Where the client resumes the stream. Null if it begins here. */
  readonly lastEventId: string | null
  /** Called if the stream ends without the response, but can be resumed after this event. */
  readonly interrupted: (lastEventId: string) => void
}

/**
 * Yields a stream as it comes. If it ends without the response, and the client can't resume it, an
 * error follows. Without that, the client would wait until its own time limit.
 */
export async function* passEvents(
  answer: IncomingMessage,
  { id, interrupted, lastEventId }: PassedStream,
): AsyncGenerator<string> {
  const position = Object.assign(new StreamPosition(), { lastEventId })
  const read = eventReader(position)
  const hasAnswer = (part: string): boolean =>
    read(part).some((next) => next.method === null && next.id === id)
  let isAnswered = false
  try {
    for await (const part of answer.setEncoding("utf8") as AsyncIterable<string>) {
      yield part
      // A message that is too long for quorate may be the response. The client can still read it.
      isAnswered ||= tryOrNull(() => hasAnswer(part)) ?? true
    }
  } catch (error) {
    if (!isBroken(error)) throw error
  }
  if (isAnswered) return
  if (position.lastEventId === null) yield lostResponseEvent(id)
  else interrupted(position.lastEventId)
}

/** Tells a client in an event stream that the response to its request is lost. */
export function lostResponseEvent(id: MessageId): string {
  // The empty line ends an event that broke off.
  return `\n\ndata: ${errorAnswer(id, answerLostError().message)}\n\n`
}

/**
 * @returns a function that takes the next part of a stream, and returns the messages that this part
 *   completes.
 */
function eventReader(position: StreamPosition): (part: string) => readonly Message[] {
  const ready: Message[] = []
  /** The parts of an incomplete line. The parser would copy all of them each time. */
  let line: string[] = []
  let length = 0
  let isTooLarge = false
  const parser = createParser({
    maxBufferSize: MESSAGE_MAX,
    onEvent({ data, event = "message", id }) {
      if (id !== undefined) position.lastEventId = id
      if (event === "message") ready.push(...(readMessages(data) ?? []))
    },
    onRetry: (ms) => void (position.retryMs = ms),
    onError: ({ type }) => void (isTooLarge ||= type === "max-buffer-size-exceeded"),
  })
  return (part) => {
    const end = Math.max(part.lastIndexOf("\n"), part.lastIndexOf("\r")) + 1
    line.push(end > 0 ? part.slice(0, end) : part)
    length += part.length
    if (end > 0) {
      parser.feed(line.join(""))
      line = [part.slice(end)]
      length = 0
    }
    if (isTooLarge || length > MESSAGE_MAX) throw tooLargeError()
    return ready.splice(0)
  }
}

/**
 * True if a stream begins like one of the old SSE transport. Its first event says where to send
 * messages.
 */
export async function isLegacySseStream(answer: IncomingMessage): Promise<boolean> {
  let first: string | undefined
  const parser = createParser({
    maxBufferSize: REASON_MAX,
    onEvent: ({ event = "message" }) => void (first ??= event),
  })
  for await (const part of answer.setEncoding("utf8") as AsyncIterable<string>) {
    parser.feed(part)
    if (first !== undefined) break
  }
  return first === "endpoint"
}

/**
 * Returns the messages of a whole response, whatever its type, because some servers don't name one.
 */
export function parseResponseMessages(text: string): readonly Message[] {
  return readMessages(text) ?? eventReader(new StreamPosition())(`${text}\n\n`)
}

export function isWebPage(text: string): boolean {
  return /^\s*<(?:!doctype\s+html|html|head|body)\b/i.test(text)
}

/** Why the server rejected a request, as one line for users. */
export function refusalReason(text: string): string {
  const line = text.trimStart().startsWith("<") ? "" : text.replaceAll(/[\p{Cc}\s]+/gu, " ").trim()
  return line.length > REASON_MAX ? `${line.slice(0, REASON_MAX)}...` : line
}

/**
 * True if the connection broke. False if the request was aborted, or if the error is one of ours.
 */
function isBroken(error: unknown): boolean {
  return !(error instanceof RemoteError) && (error as Error).name !== "AbortError"
}

export function answerLostError(): RemoteError {
  return new RemoteError(
    "the connection was lost before the MCP server responded; it may have processed the request",
  )
}

function tooLargeError(): RemoteError {
  return new RemoteError(`the MCP server sent more than ${MESSAGE_MAX / 1_048_576} MB at once`)
}

/**
 * JSON-RPC messages, as a bridge sees them. The bridge reads only what it needs to pass a message
 * on. The text stays unchanged, so that parts of a newer protocol are not lost.
 */

import { isJsonObject, type JsonObject, parseJson } from "#oauth/json"

/** The longest message in either direction, in characters. */
export const MESSAGE_MAX: number = 64 * 1_024 * 1_024

/** The server did not accept a message, or its response was lost. The text is written for users. */
export class RemoteError extends Error {
  /** True if no MCP server answered, but something else or nothing at all. */
  readonly isNoServer: boolean

  constructor(message: string, isNoServer = false) {
    super(message)
    this.isNoServer = isNoServer
  }
}

export type MessageId = string | number

export interface Message {
  /** One line of JSON. */
  readonly text: string
  /** Null in a response. */
  readonly method: string | null
  /** Null in a notification, which gets no response. */
  readonly id: MessageId | null
  readonly params: JsonObject
  /** The result in a response. Null in errors and in messages that are not answers. */
  readonly result: JsonObject | null
  /**
   * Why the other side did not do what it was asked to do. Null unless the message is such an
   * error.
   */
  readonly error: string | null
  /** The error's code (JSON-RPC), or null if there is no error. */
  readonly errorCode: number | null
}

/**
 * The field of `params._meta` with the protocol's version. It exists since the protocol of
 * 2026-07-28, which has no `initialize`.
 */
const VERSION = "io.modelcontextprotocol/protocolVersion"

/**
 * Returns the messages in a text: a single one, or several in the protocol of 2025-03-26. Returns
 * null if the text is not JSON-RPC.
 */
export function readMessages(text: string): readonly Message[] | null {
  const value = parseJson(text)
  if (!Array.isArray(value)) return isJsonObject(value) ? [messageOf(value, inOneLine(text))] : null
  return value.every(isJsonObject) ? value.map((one) => messageOf(one, JSON.stringify(one))) : null
}

/** Makes a message that neither the client nor the server has written. */
export function createBridgeMessage(fields: JsonObject): Message {
  const value = { jsonrpc: "2.0", ...fields }
  return messageOf(value, JSON.stringify(value))
}

/**
 * Line ends can only be between the tokens of a JSON text, because they are escaped within strings.
 */
function inOneLine(text: string): string {
  return text.replaceAll(/[\r\n]+/g, " ").trim()
}

function messageOf(value: JsonObject, text: string): Message {
  const { error, id, method, params, result } = value
  return {
    text,
    method: typeof method === "string" ? method : null,
    id: typeof id === "string" || typeof id === "number" ? id : null,
    params: isJsonObject(params) ? params : {},
    result: isJsonObject(result) ? result : null,
    error: isJsonObject(error) ? textIn(error["message"]) : null,
    errorCode: isJsonObject(error) && typeof error["code"] === "number" ? error["code"] : null,
  }
}

/**
 * Returns the protocol version that a request names itself. Returns null for an older protocol,
 * which agrees on the version with `initialize`.
 */
export function declaredProtocolVersion({ params }: Message): string | null {
  const meta = params["_meta"]
  const version = isJsonObject(meta) ? meta[VERSION] : undefined
  return typeof version === "string" ? version : null
}

export function isRequest(message: Message): message is Message & { readonly id: MessageId } {
  return message.id !== null && message.method !== null
}

/** True if `answer` belongs to `request`. */
export function isAnswerTo(answer: Message, request: Message): boolean {
  return answer.method === null && answer.id === request.id
}

function textIn(message: unknown): string {
  return typeof message === "string" ? message : "unknown error"
}

/** An error of the bridge itself. JSON-RPC reserves the codes -32000 to -32099 for this. */
export function errorAnswer(id: MessageId | null, message: string, code = -32_000): string {
  return createBridgeMessage({ id, error: { code, message } }).text
}

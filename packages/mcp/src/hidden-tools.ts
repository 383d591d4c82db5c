/**
 * Hides tools from a client. Hidden tools are left out of the response to `tools/list`, and calls
 * to them are rejected.
 */

import { isJsonObject } from "#oauth/json"
import { answerLostError, parseResponseMessages } from "./answer.ts"
import { type Message, createBridgeMessage, RemoteError } from "./message.ts"
import { findAnswer, type ServerAnswer } from "./remote-session.ts"

export type IsIgnored = (tool: string) => boolean

/** @throws RemoteError if the message calls a hidden tool. */
export function rejectHiddenToolCall({ method, params }: Message, isIgnored?: IsIgnored): void {
  const tool = String(params["name"])
  if (method !== "tools/call" || isIgnored?.(tool) !== true) return
  throw new RemoteError(`the tool ${tool} is hidden from this client`)
}

/** Returns the text of a response to `tools/list` without the hidden tools. */
export function withoutTools(
  { id, result, text }: Message,
  isHidden: (tool: unknown) => boolean,
): string {
  const tools = result?.["tools"]
  if (!Array.isArray(tools) || !tools.some(isHidden)) return text
  const shown = tools.filter((tool) => !isHidden(tool))
  return createBridgeMessage({ id, result: { ...result, tools: shown } }).text
}

export const nameOfTool = (tool: unknown): string =>
  isJsonObject(tool) ? String(tool["name"]) : ""

/**
 * Reads the whole response to a `tools/list` over HTTP. @returns its text without ignored tools.
 */
export async function readVisibleTools(
  served: ServerAnswer,
  request: Message,
  isIgnored: IsIgnored,
): Promise<string> {
  const { text } = served
  const answer =
    text === null ? await findAnswer(served, request) : parseResponseMessages(text).at(-1)
  if (answer === undefined) throw answerLostError()
  return withoutTools(answer, (tool) => isIgnored(nameOfTool(tool)))
}

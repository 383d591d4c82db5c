/** Reads a ticket or a code that the user pastes. A mail program may have wrapped it. */

import { isWholeCode } from "#internal/io/crypto/short-code"
import { isWholeTicket } from "#internal/io/crypto/ticket"
import { readLine } from "../../input.ts"
import { askSecret } from "../../terminal/confirm.ts"

const isWhole = (text: string): boolean => isWholeCode(text) || isWholeTicket(text)

/** @param option names the source in messages. */
export function readTicket(option: string, signal: AbortSignal): Promise<string> {
  return readLine(option, signal, isWhole)
}

/** @returns "" if the user only presses Enter. */
export function askTicket(question: string, signal: AbortSignal): Promise<string> {
  return askSecret(question, signal, process, (text) => text === "" || isWhole(text))
}

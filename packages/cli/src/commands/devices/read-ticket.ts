/** Reads a ticket or a code that the user pastes. A mail program may have wrapped it. */

import { isWholeCode, looksLikeCode } from "#internal/io/crypto/short-code"
import { isWholeTicket } from "#internal/io/crypto/ticket"
import { readLine } from "../../input.ts"
import { askSecret } from "../../terminal/confirm.ts"

/** @param option names the source in messages. */
export function readTicket(option: string, signal: AbortSignal): Promise<string> {
  return readLine(option, signal, (text) => isWholeCode(text) || isWholeTicket(text))
}

/** @returns "" if the user only presses Enter. */
export function askTicket(question: string, signal: AbortSignal): Promise<string> {
  // A code is typed on one line, so a wrong one is reported at once.
  const isWhole = (text: string): boolean =>
    text.trim() === "" || looksLikeCode(text) || isWholeTicket(text)
  return askSecret(question, signal, process, isWhole)
}

/**
 * The diagnostic log, to which all components of a process write. This file only defines its
 * interface. `io/machine/log.ts` formats the records as lines.
 *
 * Without a log the object is null, and a level that isn't written is absent. In both cases
 * `log?.debug?.("...", { ... })` doesn't evaluate its arguments, so a log that is off costs
 * nothing.
 */

import { publicKeyFromMemberId } from "../refresh/state/member-id.ts"
import type { MemberId } from "../refresh/types.ts"

/** `info` is what a user would notice or ask about. `debug` is every step that led there. */
export type LogLevel = "info" | "debug"

/** An option of `openSession`. It is called with each line, without the line feed. */
export type WriteLog = (line: string, level: LogLevel) => void

/**
 * Ids, numbers, codes and times. Never a token, key, ticket or other secret, and no text that a
 * server, a peer or a user has written, except a device's name and address. An error is logged by
 * its code, and a QuorateError or a StorageError also by its message.
 */
export type LogFields = Readonly<Record<string, unknown>>

export type LogEvent = (event: string, fields?: LogFields) => void

export interface Log {
  readonly info: LogEvent
  readonly debug?: LogEvent | undefined
}

/** Returns a handler for the error of work whose result no caller waits for. */
export function logFailure(log: Log | null | undefined, event: string): (error: unknown) => void {
  return (error) => log?.debug?.(event, { error })
}

/**
 * How many characters of a key identify its device in the log. Enough to find the device in
 * `quorate devices`.
 */
const KEY_CHARACTERS_SHOWN = 12

/** `z6MkhaXgBZDv.1` for a member whose key has 48 characters. */
export function shortId(id: MemberId): string {
  const key = publicKeyFromMemberId(id)
  return `${key.slice(0, KEY_CHARACTERS_SHOWN)}${id.slice(key.length)}`
}

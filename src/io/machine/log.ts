/**
 * Writes the log for support. It goes to stderr if the variable QUORATE_LOG asks for it, and to the
 * application's own function. This file decides the format of a line, and makes sure that no value
 * in it can begin another line.
 */

import { InvariantError } from "../../core/base/assert.ts"
import { errorCodeOrNull, isQuorateError, quote } from "../../core/base/errors.ts"
import type { Log, LogEvent, LogFields, LogLevel, WriteLog } from "../../core/ports/log.ts"

const VARIABLE = "QUORATE_LOG"
/** Values that users write when they don't want a log. */
const OFF: readonly string[] = ["", "0", "off", "false", "no", "none"]

/**
 * Makes the log of this process.
 *
 * @param write the application's function. It gets both levels.
 * @returns null if neither the application nor the variable wants a log.
 */
export function openLog(write: WriteLog | undefined): Log | null {
  const level = logLevelNamed(process.env[VARIABLE] ?? "")
  if (write === undefined && level === null) return null
  const at =
    (of: LogLevel, isOnStderr: boolean): LogEvent =>
    (event, fields) => {
      const line = logLine(of, event, fields)
      if (isOnStderr) toStderr(line)
      try {
        write?.(line, of)
      } catch (error) {
        // A bug in the application's function must not stop the member in the middle of its work.
        process.emitWarning(error instanceof Error ? error : String(error))
      }
    }
  const isDebug = level === "debug"
  return {
    info: at("info", level !== null),
    debug: isDebug || write !== undefined ? at("debug", isDebug) : undefined,
  }
}

/**
 * Logs an error that no caller gets, in code that belongs to no session. Only QUORATE_LOG shows
 * these lines.
 */
export function logDiscarded(event: string, error: unknown): void {
  openLog(undefined)?.debug?.(event, { error })
}

/** Like `tryOrNull`, for work that isn't expected to fail. See {@link logDiscarded}. */
export function tryOrLog<T>(event: string, work: () => T): T | null {
  try {
    return work()
  } catch (error) {
    logDiscarded(event, error)
    return null
  }
}

/** The same log, with these fields at the beginning of each line. */
export function withFields({ debug, info }: Log, always: LogFields): Log {
  const at =
    (tell: LogEvent): LogEvent =>
    (event, fields) =>
      tell(event, { ...always, ...fields })
  return { info: at(info), debug: debug && at(debug) }
}

/** Unlike `process.stderr.write`, this doesn't fail after the reader of stderr has gone. */
function toStderr(line: string): void {
  // oxlint-disable-next-line no-console
  console.error(line)
}

/** Unknown values that were already reported. */
const reportedValues = new Set<string>()

/** A misspelled level must not stop a program. It is reported on stderr once. */
function logLevelNamed(asked: string): LogLevel | null {
  const value = asked.toLowerCase()
  if (value === "info" || value === "debug") return value
  if (!OFF.includes(value) && !reportedValues.has(value)) {
    reportedValues.add(value)
    toStderr(
      `quorate: ${VARIABLE} must be info or debug, not ${quote(asked, 20)}: nothing is logged`,
    )
  }
  return null
}

/**
 * Returns a line such as
 * `2026-12-20T05:10:00.123Z quorate[4711] info refresh granted: epoch=1 generation=7 ms=212`.
 * Fields that are null are left out.
 */
export function logLine(level: LogLevel, event: string, fields: LogFields = {}): string {
  const entries = Object.entries(fields).flatMap(([name, value]) =>
    value === undefined || value === null ? [] : [`${name}=${valueText(value)}`],
  )
  const details = entries.length === 0 ? "" : `: ${entries.join(" ")}`
  return `${new Date().toISOString()} quorate[${process.pid}] ${level} ${event}${details}`
}

function valueText(value: unknown): string {
  if (value instanceof Date) return value.toISOString()
  if (value instanceof Error) return quote(errorText(value), 400)
  // Quorate's own words are short and have no special characters. Any other text is quoted.
  if (typeof value === "string") return /^[\w.,:/@+-]{1,64}$/.test(value) ? value : quote(value, 64)
  // Any other value could contain anything, so only its type is shown.
  return typeof value === "number" || typeof value === "boolean" ? String(value) : typeof value
}

/**
 * Shows only the name, the code and the place of an unexpected error. Its message could contain a
 * secret, because some errors quote the text that could not be read.
 */
function errorText(error: Error): string {
  if (isQuorateError(error)) return `${error.code}: ${error.message}`
  if (error instanceof InvariantError) return `${error.name}: ${error.message}`
  if (error.name === "StorageError" && "problem" in error) return error.message
  if ("syscall" in error) return `${String(error.syscall)} ${errorCodeOrNull(error)}`
  const place = /^[ \t]+at .*$/m.exec(error.stack ?? "")?.[0].trim()
  return [error.name, errorCodeOrNull(error), place].filter(Boolean).join(" ")
}

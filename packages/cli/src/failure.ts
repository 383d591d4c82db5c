/**
 * What the command prints about an error. quorate's own errors contain no secrets and are printed
 * completely. Of any other error only the type is printed, because its text may quote the input.
 */

import { realpathSync } from "node:fs"
import { isAbsolute, relative } from "node:path"

import {
  tryOrNull,
  errorCodeOrNull,
  isQuorateError,
  quote,
  QuorateError,
  usageError,
} from "#base/errors"
import { shellWord } from "#base/typed"
import { rewriteHintForCli } from "#gateway/hints"
import { Interrupted } from "./exit.ts"
import { findProfileSubfolder } from "./nearby-login.ts"

/** With `--json`, the last line of stdout has this object as `error`. */
interface PrintedFailure {
  readonly code: string
  readonly message: string
  readonly hint: string | null
  /** The error's `statusCause`, if it has one. */
  readonly cause?: string
}

/** Returns what is printed of an error. */
export function describeFailure(thrown: unknown): PrintedFailure {
  const error = asTooManyFilesError(thrown) ?? thrown
  if (isQuorateError(error)) {
    const { code, message, statusCause } = error
    const near = error.problem === "no_profile" ? findProfileSubfolder(currentFolder()) : null
    const hint =
      near === null
        ? error.hint
        : `an application keeps its login in the folder ${quote(near)} here: quorate status --profile ${shellWord(`./${near}`)}`
    return {
      code,
      message,
      hint: hint === undefined ? null : hintWithInstallPlace(rewriteHintForCli(hint)),
      ...(statusCause !== undefined && { cause: statusCause }),
    }
  }
  if (error instanceof Interrupted) {
    return { code: "INTERRUPTED", message: error.message, hint: null }
  }
  const isError = error instanceof Error
  const systemCode = isError ? errorCodeOrNull(error) : null
  return {
    code: "INTERNAL",
    message: `internal error: ${isError ? error.name : typeof error}${systemCode === null ? "" : ` (${systemCode})`}`,
    hint: "this is a bug, please report it; QUORATE_DEBUG=1 prints the stack trace",
  }
}

/** Returns the root if the current folder was removed, because Node throws an error then. */
const currentFolder = (): string => tryOrNull(() => process.cwd()) ?? "/"

/**
 * A package that the command needs has to be installed next to the command. Plain `npm install`
 * does that only in the command's own project. Anywhere else, the hint gets `--global`.
 */
function hintWithInstallPlace(hint: string): string {
  const [, typed = ""] = process.argv
  // The file may have been replaced while the command was running.
  const program = tryOrNull(() => realpathSync(typed)) ?? typed
  const place = /^(.*)[/\\]node_modules[/\\]quorate[/\\]/.exec(program)?.[1]
  const path = place === undefined ? "" : relative(place, currentFolder())
  // On Windows, the path to another drive is absolute.
  const isGlobal = path.startsWith("..") || isAbsolute(path)
  return isGlobal ? hint.replace("npm install", "npm install --global") : hint
}

/**
 * Returns a clear error if the process has too many open files, whatever it was doing, otherwise
 * null.
 */
export function asTooManyFilesError(error: unknown): QuorateError | null {
  for (let at = error; at instanceof Error; at = at.cause) {
    if (!("code" in at) || (at.code !== "EMFILE" && at.code !== "ENFILE")) continue
    return new QuorateError("STORE_UNUSABLE", "store", `too many files are open (${at.code})`, {
      hint: "raise the limit where this command is started: ulimit -n 1024",
      cause: error,
    })
  }
  return null
}

/** Returns where an unexpected error was thrown, without its text. */
export function stackFramesText(error: unknown): string {
  const stack = error instanceof Error ? (error.stack ?? "") : ""
  return stack
    .split("\n")
    .filter((line) => /^\s+at /.test(line))
    .join("\n")
}

/** An error for wrong use of the command line. Its exit code is 2. */
export function cliUsageError(message: string, hint?: string): QuorateError {
  return usageError("USAGE", message, hint)
}
